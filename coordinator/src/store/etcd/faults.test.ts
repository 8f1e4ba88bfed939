/** What etcd can do to a coordinator besides failing altogether, and how that ends. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { KVService } from '@keelson/shared/etcd-api'
import { sleep, systemClock, systemRng } from '@keelson/shared/runtime'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import type { Store, Transaction } from '../store.ts'
import { createEtcdClient, type EtcdClient } from './client.ts'
import { openEtcdStore } from './etcd.ts'
import { startEtcd, type TestEtcd } from './fixture.ts'
import { createSharedStore } from './leader-store.ts'
import { readMembership } from './members.ts'
import { rangeRequest } from './transactions.ts'

const parts = { clock: systemClock, rng: systemRng }
const put = (key: string, value = 'x'): Transaction => ({
  guards: [],
  operations: [{ type: 'put', key, value }],
})

let etcd: TestEtcd
let clients: EtcdClient[]
beforeEach(() => {
  clients = []
})
afterEach(async () => {
  for (const client of clients) client.close()
  await etcd[Symbol.asyncDispose]()
})

async function connect(options: Partial<Parameters<typeof createEtcdClient>[0]> = {}) {
  const client = await createEtcdClient({ endpoints: [etcd.endpoint], ...options })
  clients.push(client)
  return client
}

describe('an etcd with user authentication', () => {
  let directory: string
  beforeEach(async () => {
    directory = await mkdtemp(join(tmpdir(), 'keelson-etcd-users-'))
    etcd = await startEtcd()
    const range = (text: string) => Buffer.from(text).toString('base64')
    const perm = { permType: 'READWRITE', key: range('/keelson/'), range_end: range('/keelson0') }
    for (const [path, body] of [
      ['user/add', { name: 'root', password: 'admin' }],
      ['user/grant', { user: 'root', role: 'root' }],
      ['user/add', { name: 'keelson', password: 'secret' }],
      ['role/add', { name: 'keelson' }],
      ['role/grant', { name: 'keelson', perm }],
      ['user/grant', { user: 'keelson', role: 'keelson' }],
      ['enable', {}],
    ] as const) {
      const url = `http://${etcd.endpoint}/v3/auth/${path}`
      const answer = await fetch(url, { method: 'POST', body: JSON.stringify(body) })
      expect([path, answer.status]).toEqual([path, 200])
    }
  })
  afterEach(() => rm(directory, { recursive: true }))

  const userWith = async (password: string) => {
    const passwordFile = join(directory, password)
    await writeFile(passwordFile, `${password}\n`)
    return { user: { name: 'keelson', passwordFile } }
  }

  it('serves a user whose permissions cover only the key prefix', async () => {
    const client = await connect(await userWith('secret'))
    const shared = createSharedStore(client, { ...parts, name: 'one', version: '' })
    const { store } = await shared.lead(new AbortController().signal)
    const revision = await store.commit(put('a'))
    await store.commit(put('a'))
    await (await openEtcdStore(client, parts)).compact(revision)
    expect(await store.status()).toMatchObject({ keys: 1 })
    await store.close()
  })
  it.each([
    ['a wrong password', () => userWith('guess')],
    ['no user', async () => ({})],
  ])('immediately refuses %s', async (_, user) => {
    const client = await connect(await user())
    await expect(openEtcdStore(client, parts)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  })
})

describe('when etcd runs out of space', () => {
  /** What `etcdctl` does by the same call. */
  async function administer(path: string, body: object): Promise<void> {
    const url = `http://${etcd.endpoint}/v3/${path}`
    const answer = await fetch(url, { method: 'POST', body: JSON.stringify(body) })
    expect([path, answer.status]).toEqual([path, 200])
  }

  /** On a busy machine a probe can time out, which is a problem too, but says nothing of space. */
  async function problem({ status }: Store): Promise<string> {
    for (;;) {
      const member = (await status()).members![0]!
      if (member.quotaBytes !== undefined) return member.problem

      await sleep(systemClock, 100)
    }
  }

  it("the store reads etcd's space quota again after a probe has timed out", async () => {
    etcd = await startEtcd('--quota-backend-bytes', '60000000')
    const client = await connect()
    const store = await openEtcdStore(client, parts)

    await etcd.freeze()

    const [facts, { members }] = await Promise.all([
      client.factsOf(etcd.endpoint),
      readMembership(client),
    ])

    etcd.signal('SIGCONT')

    expect(facts.quotaBytes).toBeUndefined()
    expect(members[0]!.problem).not.toBe('')
    await expect.poll(() => client.factsOf(etcd.endpoint)).toMatchObject({ quotaBytes: 60_000_000 })
    expect(await problem(store)).toBe('')
    await store.close()
  })

  it('the store warns in advance, then refuses writes, and recovers when space is freed', async () => {
    etcd = await startEtcd('--quota-backend-bytes', '60000000')
    const client = await connect()
    const store = await openEtcdStore(client, parts)
    expect(await problem(store)).toBe('')

    const fill = async (done: () => Promise<boolean>) => {
      while (!(await done())) await store.commit(put('a', 'x'.repeat(1_000_000)))
    }

    await fill(async () => (await problem(store)) !== '')
    expect(await problem(store)).toMatch(
      /^its database uses \d+(\.\d)? MiB of 57\.2 MiB: etcdctl defrag would reclaim/,
    )
    await expect(fill(async () => false)).rejects.toMatchObject({
      code: 'RESOURCE_EXHAUSTED',
      message: 'etcd has reached its space quota and rejects writes',
    })
    await expect(store.commit(put('b'))).rejects.toMatchObject({ code: 'RESOURCE_EXHAUSTED' })
    expect(await problem(store)).toContain('NOSPACE')
    await store.close()

    const { header } = await client.call(KVService.range, rangeRequest('a'))
    await administer('kv/compaction', { revision: String(header?.revision), physical: true })
    await administer('maintenance/defragment', {})

    const memberID = String(header?.memberId)
    await administer('maintenance/alarm', { action: 'DEACTIVATE', alarm: 'NOSPACE', memberID })

    const again = await openEtcdStore(client, parts)
    await again.commit(put('b'))
    expect(await problem(again)).toBe('')
    await again.close()
  })
})

describe('losing the leader lease during a commit', () => {
  it('stops further writes, and the commit happens at most once', async () => {
    etcd = await startEtcd()
    const shared = createSharedStore(await connect(), { ...parts, name: 'one', version: '' })
    const { signal } = new AbortController()
    const first = await shared.lead(signal)
    await first.store.commit(put('a', 'before'))
    await etcd.freeze()

    const outcome = first.store.commit(put('a', 'during')).then(
      () => 'done',
      (error) => error.code,
    )

    await new Promise((resolve) => first.lost.addEventListener('abort', resolve, { once: true }))
    expect(first.isHeld()).toBe(false)
    etcd.signal('SIGCONT')

    const second = await createSharedStore(await connect(), {
      ...parts,
      name: 'two',
      version: '',
    }).lead(signal)

    const value = (await second.store.get('a'))?.value
    const revision = second.store.revision
    expect(['done', 'UNAVAILABLE']).toContain(await outcome)

    if ((await outcome) === 'done') {
      expect({ value, revision }).toEqual({ value: 'during', revision: 2 })
    }

    await expect(first.store.commit(put('a', 'after'))).rejects.toMatchObject({
      code: 'UNAVAILABLE',
    })
    expect((await second.store.get('a'))?.value).toBe(value)
    await first.store.close()
    await second.store.close()
  })
})
