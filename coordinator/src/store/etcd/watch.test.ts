import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import { type Change, type Operation, readAll } from '../store.ts'
import { createEtcdClient, type EtcdClient } from './client.ts'
import { type EtcdStore, openEtcdStore } from './etcd.ts'
import { startEtcd, type TestEtcd, watchChanges } from './fixture.ts'

const parts = { clock: systemClock, rng: systemRng }
let etcd: TestEtcd
let client: EtcdClient
let store: EtcdStore
let abort: AbortController
let stores = 0

beforeAll(async () => {
  etcd = await startEtcd()
})
afterAll(() => etcd[Symbol.asyncDispose]())

beforeEach(async () => {
  client = await createEtcdClient({ endpoints: [etcd.endpoint], prefix: `/watch-${++stores}` })
  store = await openEtcdStore(client, parts)
  abort = new AbortController()

  return async () => {
    abort.abort()
    await store.close()
    client.close()
  }
})

const put = (key: string, value: string): Operation => ({ type: 'put', key, value })
const remove = (key: string): Operation => ({ type: 'delete', key })
const writes = (...operations: Operation[]) => ({ guards: [], operations })
const watch = (from: number) => watchChanges(client, from, abort.signal)

/** The next batches of a watch, flattened, until `count` changes came. */
async function take(watch: AsyncIterable<readonly Change[]>, count: number): Promise<Change[]> {
  const changes: Change[] = []
  for await (const batch of watch) {
    changes.push(...batch)
    if (changes.length >= count) break
  }

  return changes
}

it('a watch delivers every change from its start revision on, both past changes and those committed later', async () => {
  const base = await store.commit(writes(put('v/a', '0')))
  const commit = (...operations: Operation[]) => store.commit(writes(...operations))
  const first = await commit(put('v/a', '1'), put('v/b', '1'))
  const changes = take(watch(base + 1), 5)

  const third = await commit(remove('v/a'), remove('v/none'))
  const fourth = await commit(put('v/b', '4'), put('v/c', '4'))
  expect(await changes).toEqual([
    { revision: first, key: 'v/a', value: '1' },
    { revision: first, key: 'v/b', value: '1' },
    { revision: third, key: 'v/a', value: undefined },
    { revision: fourth, key: 'v/b', value: '4' },
    { revision: fourth, key: 'v/c', value: '4' },
  ])
})

it('a watch that starts at a future revision waits for that revision', async () => {
  const future = store.revision + 2
  const changes = take(watch(future), 1)
  await store.commit(writes(put('a', '1')))
  await store.commit(writes(put('a', '2')))
  expect(await changes).toEqual([{ revision: future, key: 'a', value: '2' }])
})

it("a watch that starts after a snapshot's revision neither misses nor repeats a change", async () => {
  const commits: Promise<number>[] = []
  for (let index = 0; index < 40; index++) {
    commits.push(store.commit(writes(put(`k${index % 7}`, String(index)))))
  }

  await commits[5]

  const { revision, records } = await readAll(store, '')
  const revisions = await Promise.all(commits)
  const state = new Map(records.map(({ key, value }) => [key, value]))
  const rest = revisions.filter((committed) => committed > revision)
  rest.push(await store.commit(writes(put('end', 'x'))))

  const seen: number[] = []
  for await (const batch of watch(revision + 1)) {
    for (const { key, value } of batch) state.set(key, value as string)
    seen.push(...batch.map((change) => change.revision))
    if (state.has('end')) break
  }

  expect(seen).toEqual(rest.filter((committed) => seen.includes(committed)))

  const now = await readAll(store, '')
  expect([...state].sort()).toEqual(now.records.map(({ key, value }) => [key, value]))
})

it('a watch always delivers the changes of one revision together', async () => {
  const from = store.revision + 1
  for (let index = 0; index < 60; index++) {
    await store.commit(
      writes(...Array.from({ length: 100 }, (_, i) => put(`k${i}`, String(index)))),
    )
  }

  let revisions = 0
  for await (const batch of watch(from)) {
    expect(batch.length % 100).toBe(0)
    revisions += batch.length / 100
    if (revisions === 60) break
  }
})

it('when two commits delete the same key, a watch reports only the first deletion', async () => {
  const from = (await store.commit(writes(put('a', '1')))) + 1
  const [first = 0] = await Promise.all([
    store.commit(writes(remove('a'), put('b', '1'))),
    store.commit(writes(remove('a'), put('c', '1'))),
  ])

  const changes = await take(watch(from), 3)
  expect(changes.filter(({ key }) => key === 'a')).toEqual([
    { revision: first, key: 'a', value: undefined },
  ])
})

it('a watch ends when its abort signal fires', async () => {
  const changes = take(watch(store.revision + 1), 1)
  abort.abort()
  expect(await changes).toEqual([])
})

it('a watch is refused if it starts at a compacted revision, but works from a later revision', async () => {
  const revisions: number[] = []
  for (const value of ['1', '2', '3', '4']) {
    revisions.push(await store.commit(writes(put('a', value))))
  }

  const [first = 0, , third = 0, fourth = 0] = revisions
  await store.compact(third)
  await store.compact(first)

  const refused = take(watch(first), 1)
  await expect(refused).rejects.toMatchObject({ code: 'OUT_OF_RANGE', reason: 'compacted' })
  expect(await take(watch(fourth), 1)).toHaveLength(1)
  await expect(store.compact(fourth + 1)).rejects.toMatchObject({ code: 'OUT_OF_RANGE' })
  expect((await store.get('a'))?.value).toBe('4')
})

it('watching still works after the store was reopened', async () => {
  const revision = await store.commit(writes(put('a', '1')))
  await store.close()
  const reopened = await openEtcdStore(client, parts)
  const changes = take(watch(revision + 1), 1)
  const next = await reopened.commit(writes(put('a', '2')))
  expect(await changes).toEqual([{ revision: next, key: 'a', value: '2' }])
})

it('a watch still delivers changes after a restore has skipped revision numbers', async () => {
  const restored = await store.commit({ ...writes(put('a', '1')), minRevision: 2 ** 41 })
  await store.commit(writes(put('b', '1')))

  expect(await take(watch(restored + 1), 1)).toMatchObject([{ key: 'b', revision: 2 ** 41 + 1 }])
})
