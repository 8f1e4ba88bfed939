/** Backups of reflink file pools to a real S3 server. */
import { listFiles, listTarget } from '@keelson/shared/restic'
import { freePort } from '@keelson/shared/testing'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  createFileHarness,
  mountTestFilesystem,
  type TestFilesystem,
} from '../../agent/src/storage/pools/file/testing.ts'
import { createClient, REPOSITORY, seedTarget, tasks } from './client.ts'
import { createTestNode, type TestNode } from './node.ts'
import { type S3Server, startSeaweedFs } from './seaweedfs.ts'
import { expectSeededRunToRestore } from './seeded-run.ts'

let s3: S3Server
let xfs: TestFilesystem
let node: TestNode

beforeAll(async () => {
  s3 = await startSeaweedFs()
  xfs = await mountTestFilesystem('xfs')
})
afterAll(async () => {
  await s3?.[Symbol.asyncDispose]()
  await xfs?.unmount()
})
beforeEach(async () => {
  node = await createTestNode(await createFileHarness(xfs.directory, 'FILE_THIN'))
})
afterEach(() => node.close())

it('restores every listed backup after random changes, deletions and kills', async () => {
  const target = s3.target('seeded/run')
  await seedTarget((path, data) => s3.put(`seeded/run/${path}`, data))
  await expectSeededRunToRestore(node, target, {
    rounds: 9,
    victims: ['restic', 'agent'],
    resticMs: 500,
  })
  expect(await listTarget(target, `${REPOSITORY.name}/snapshots`)).toEqual([])
  expect((await node.history()).warnings).toEqual([])
})

it('an S3 backup target can be initialized again after its initialization was interrupted', async () => {
  const target = s3.target('new')
  const leftover = 'a'.repeat(64)
  await s3.put(`new/keelson/keys/${leftover}`, Buffer.from('{}'))
  expect(await createClient(node, target).ok(tasks.check())).toEqual({
    repositories: 0,
    isLocal: false,
  })
  expect(await listTarget(target, 'keelson/keys')).not.toContain(leftover)
})

it('an S3 target records which cluster writes to it, and a corrupt pack file is set aside before the next backup', async () => {
  const target = { ...s3.target('repair'), writer: 'one' }
  await seedTarget((path, data) => s3.put(`repair/${path}`, data))

  const client = createClient(node, target)
  expect(await client.ok(tasks.check())).toEqual({ repositories: 1, isLocal: false })
  expect(await listTarget(target, 'keelson')).toContain('writer-one')
  await node.write(0, 2 ** 20, 'data')
  await node.snapshot('partial')
  await client.ok(tasks.upload('partial', 2 ** 20))

  const packs = await listFiles(target, `${REPOSITORY.name}/data`)
  const [id, sizeBytes] = [...packs].sort((a, b) => b[1] - a[1])[0]!
  await s3.put(`repair/${REPOSITORY.name}/data/${id.slice(0, 2)}/${id}`, Buffer.alloc(sizeBytes))
  await client.backUp('next', 2 ** 20)
  await client.ok(tasks.verify('next'))
  expect(await listTarget(target, REPOSITORY.name)).toContain(`corrupt-${id}`)
})

it('lists all objects when their names do not fit in one S3 response', async () => {
  const names = Array.from({ length: 1_005 }, (_, index) => `volume-${index}`).sort()
  for (const name of names) await s3.put(`many/${name}/config`, Buffer.alloc(0))
  expect((await listTarget(s3.target('many'), '')).sort()).toEqual(names)
})

it.each(['accessKeyId', 'secretAccessKey'])(
  'reports a wrong %s without showing it',
  async (field) => {
    const report = await node.run({
      target: { ...s3.target('new'), [field]: 'mistyped' },
      task: tasks.check(),
    })

    expect(report).toMatchObject({ phase: 'Failed', status: { failure: 'Denied' } })
    expect(report.message).not.toContain('mistyped')
  },
)

it('an S3 backup target reports that its server is down', async () => {
  const target = { ...s3.target(''), location: `http://127.0.0.1:${await freePort()}/backups` }
  expect(await node.run({ target, task: tasks.verify('any') })).toMatchObject({
    message: expect.stringContaining('ECONNREFUSED'),
    status: { failure: 'Unreachable' },
  })
})
