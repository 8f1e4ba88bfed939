/** The parallel reader, with a real S3 server, both versions of restic, and QEMU's NBD client. */
import { execFile } from 'node:child_process'
import { hash } from 'node:crypto'
import { mkdtempDisposable, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest'
import { runReader } from '../../agent/src/storage/backups/reader/index.ts'
import {
  createFileHarness,
  mountTestFilesystem,
  type TestFilesystem,
} from '../../agent/src/storage/pools/file/testing.ts'
import { createClient, FAST_KEYS, REPOSITORY, seedTarget, tasks } from './client.ts'
import { startDistantServer } from './distant-server.ts'
import { agentCommand } from './job-runner.ts'
import { createTestNode, SOURCE, type TestNode } from './node.ts'
import { programPath } from './programs.ts'
import { type S3Server, startSeaweedFs } from './seaweedfs.ts'
import { expectSeededRunToRestore } from './seeded-run.ts'

const MiB = 2 ** 20
const SIZE = 48 * MiB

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
afterEach(async () => {
  vi.unstubAllEnvs()
  await node.close()
})

async function createTarget(prefix: string) {
  await seedTarget((path, data) => s3.put(`${prefix}/${path}`, data), FAST_KEYS)
  return s3.target(prefix)
}

/** Two layers, of which the second hides 32 of the first one's 40 MiB. */
async function withHiddenData(prefix: string) {
  const target = await createTarget(prefix)
  const client = createClient(node, target)
  await node.ensureVolume(SOURCE, SIZE)
  await node.write(0, 40 * MiB, 'old')

  const first = await client.backUp('first', SIZE)
  await node.discard(4 * MiB, 31 * MiB)
  await node.write(35 * MiB, MiB, 'new')
  expect((await client.backUp('second', SIZE, first)).layers).toHaveLength(2)

  return { target, checksum: await node.checksum(SOURCE, SIZE) }
}

it('restores every backup that restic 0.18 has written', async () => {
  vi.stubEnv('PATH', `${dirname(await programPath('restic'))}:${process.env.PATH}`)
  const options = { rounds: 5, victims: ['restic'], resticMs: 50 } as const
  await expectSeededRunToRestore(node, await createTarget('current'), options)
})

it('downloads only the data that no newer layer hides', async () => {
  const { checksum, target } = await withHiddenData('hidden')
  using distant = await startDistantServer(target, 1)

  expect(await createClient(node, distant.target).restore('second', SIZE)).toBe(checksum)

  // A blob at the edge of the visible data is fetched whole, and has up to 8 MiB.
  expect(distant.downloadedBytes()).toBeLessThan(25 * MiB)
})

it('repeats the downloads that break off', async () => {
  const { checksum, target } = await withHiddenData('broken')
  using distant = await startDistantServer(target, 1)
  distant.breakDownloads(3)

  expect(await createClient(node, distant.target).restore('second', SIZE)).toBe(checksum)
})

it('names the cause when the server refuses its keys', async () => {
  const { target } = await withHiddenData('refused')
  await node.ensureVolume('new', SIZE)

  const client = createClient(node, { ...target, secretAccessKey: 'wrong' })
  expect(await client.run(tasks.restore('second', 'new'))).toMatchObject({
    phase: 'Failed',
    status: { failure: 'Denied' },
  })
})

it('serves the same bytes to QEMU over NBD, and accepts no write', async () => {
  const { checksum, target } = await withHiddenData('served')
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-nbd-'))
  const socket = join(directory.path, 'disks.nbd')
  const copy = join(directory.path, 'copy.raw')
  const url = `nbd+unix:///0?socket=${socket}`
  const run = promisify(execFile)

  const events = runReader(
    { target, repository: REPOSITORY, backup: 'second', work: { type: 'Serve', socket } },
    { agentCommand: agentCommand(), signal: new AbortController().signal },
  )

  try {
    expect((await events.next()).value).toEqual({ type: 'Serving', disks: ['data'] })
    await run('qemu-img', ['convert', '-f', 'raw', url, copy])
    expect(hash('sha256', await readFile(copy))).toBe(checksum)
    await expect(run('qemu-io', ['-f', 'raw', '-c', 'write 0 512', url])).rejects.toThrow(
      /read-only|Permission denied/i,
    )
  } finally {
    await events.return(undefined)
  }
})
