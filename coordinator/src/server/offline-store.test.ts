import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFeed } from '../store/commit/feed.ts'
import { startEtcd, type TestEtcd } from '../store/etcd/fixture.ts'
import {
  createEtcdClient,
  createMemoryStore,
  createSharedStore,
  openLmdbStore,
  readAll,
  type Store,
  writeBackup,
} from '../store/index.ts'
import { migrateClusterStore, restoreClusterStore } from './offline-store.ts'

let root: string
let etcd: TestEtcd
beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'keelson-migrate-'))
  etcd = await startEtcd()
})
afterAll(async () => {
  await etcd[Symbol.asyncDispose]()
  await rm(root, { recursive: true })
})

const records = async (store: Store) =>
  (await readAll(store, '')).records.map(({ key, value }) => [key, value])

const put = (store: Store, key: string, value = `value of ${key}`) =>
  store.commit({ guards: [], operations: [{ type: 'put', key, value }] })

it('restoring a backup that a newer version wrote is refused, and leaves the existing store in place', async () => {
  const [dataDirectory, file] = [join(root, 'kept'), join(root, 'newer.backup')]
  const own = await openLmdbStore({ directory: join(dataDirectory, 'store') })
  await own.close()

  const newer = createMemoryStore()
  await put(newer, 'cluster/info', '{"v":99,"r":{}}')
  await writeBackup(newer, file, systemClock)

  const restoring = restoreClusterStore(
    { command: 'restore', dataDirectory, file },
    () => undefined,
  )

  await expect(restoring).rejects.toMatchObject({ reason: 'newer-records' })
  expect(await readdir(dataDirectory)).toEqual(['store'])
})

it('restoring a backup forces watch clients to list again, even if the same backup is restored a second time', async () => {
  const [dataDirectory, file] = [join(root, 'restored'), join(root, 'old.backup')]
  const lost = createMemoryStore()
  await put(lost, 'volume/a')
  await writeBackup(lost, file, systemClock)
  for (const name of 'bcde') await put(lost, `volume/${name}`)
  let seen = lost.revision
  for (let round = 0; round < 2; round++) {
    await restoreClusterStore({ command: 'restore', dataDirectory, file }, () => undefined)
    const store = await openLmdbStore({ directory: join(dataDirectory, 'store'), create: false })
    const feed = createFeed(store.revision, 10)
    feed.publish({ revision: seen + 1, changes: [] })

    const resumed = feed.follow(seen, new AbortController().signal)
    await expect(resumed.next()).rejects.toMatchObject({ code: 'OUT_OF_RANGE' })
    seen = store.revision
    await store.close()
  }
})

it('the cluster state can be moved from the local store into etcd and back, leaving no usable copy at the source', async () => {
  const dataDirectory = join(root, 'data')
  const own = await openLmdbStore({ directory: join(dataDirectory, 'store') })
  await put(own, 'volume/a')
  await own.close()

  const said: string[] = []
  const order = { command: 'migrate', dataDirectory, etcd: { endpoints: [etcd.endpoint] } } as const
  const move = (back: boolean) =>
    migrateClusterStore({ ...order, back }, (sentence) => said.push(sentence))

  await move(false)
  expect(said[0]).toBe('restored 1 records of revision 1')
  expect(said[1]).toMatch(/^the previous store is kept at .*\/store\.before-restore-/)
  await expect(
    openLmdbStore({ directory: join(dataDirectory, 'store'), create: false }),
  ).rejects.toThrow()

  const client = await createEtcdClient(order.etcd)
  const parts = { clock: systemClock, rng: systemRng, name: 'test', version: '' }
  const lead = () => createSharedStore(client, parts).lead(new AbortController().signal)
  const { store: shared } = await lead()
  await expect(move(true)).rejects.toThrow('the coordinator at test is running')
  await put(shared, 'volume/b')
  await shared.close()

  await writeFile(join(dataDirectory, 'migrating.backup'), 'of a move that was interrupted')
  await move(true)
  await expect(lead()).rejects.toThrow(`this cluster was moved to ${dataDirectory}`)
  await expect(move(true)).rejects.toThrow(`${dataDirectory} holds a cluster already`)

  const again = await openLmdbStore({ directory: join(dataDirectory, 'store'), create: false })
  expect(await records(again)).toEqual([
    ['volume/a', 'value of volume/a'],
    ['volume/b', 'value of volume/b'],
  ])
  await again.close()

  const elsewhere = migrateClusterStore(
    { ...order, dataDirectory: join(root, 'other'), back: true },
    () => {},
  )

  await expect(elsewhere).rejects.toThrow(`this cluster was moved to ${dataDirectory}`)
  client.close()
})
