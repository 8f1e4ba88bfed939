/** Backup jobs with real restic and a directory target, when something goes wrong. */
import { globSync, statSync } from 'node:fs'
import { cp, mkdir, mkdtemp, readdir, readFile, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MAX_LAYERS } from '@keelson/shared/backup-format'
import type { BackupTask } from '@keelson/shared/node-items'
import { openRepository } from '@keelson/shared/restic'
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  onTestFinished,
  vi,
} from 'vitest'
import {
  createFileHarness,
  type FileHarness,
  mountTestFilesystem,
  runTool,
  type TestFilesystem,
} from '../../agent/src/storage/pools/file/testing.ts'
import {
  type BackupClient,
  createClient,
  FAST_KEYS,
  REPOSITORY,
  seedDirectory,
  type TestBackup,
  tasks,
} from './client.ts'
import { startJobRunner } from './job-runner.ts'
import { createTestNode, SOURCE, type TestNode } from './node.ts'

const MiB = 2 ** 20
const SIZE = 4 * MiB

let xfs: TestFilesystem
let harness: FileHarness
let node: TestNode
let location: string
let client: BackupClient
let first: TestBackup
let checksum: string

beforeAll(async () => {
  xfs = await mountTestFilesystem('xfs')
})
afterAll(() => xfs?.unmount())

beforeEach(async () => {
  location = await mkdtemp(join(tmpdir(), 'keelson-target-'))
  await runTool('mount', '-t', 'tmpfs', '-o', 'size=16m', 'tmpfs', location)
  await seedDirectory(location, FAST_KEYS)
  harness = await createFileHarness(xfs.directory, 'FILE')
  node = await createTestNode(harness)
  client = createClient(node, { location })
  await node.write(MiB, MiB, 'first')
  checksum = await node.checksum(SOURCE, SIZE)
  first = await client.backUp('first', SIZE)
})
afterEach(async () => {
  await node.close()
  await runTool('umount', location)
  await rm(location, { recursive: true })
})

function files(pattern: string): string[] {
  return globSync(join(location, REPOSITORY.name, pattern))
}

async function flipBit(path: string): Promise<void> {
  const data = await readFile(path)
  data[100]! ^= 1
  await writeFile(path, data)
}

describe('a backup target', () => {
  it('fails a new backup when it is full, but still allows restores and deletions', async () => {
    await runTool('mount', '-o', 'remount,size=2m', location)
    await node.write(0, SIZE, 'second')
    await node.snapshot('second')

    const report = await client.run(tasks.upload('second', SIZE, first))
    expect(report).toMatchObject({ phase: 'Failed', status: { failure: 'Full' } })
    expect(report.message).not.toContain(location)
    expect(await client.list()).toEqual(['first'])
    expect(await client.restore('first', SIZE)).toBe(checksum)
    await client.ok(tasks.delete('first', 'second'))
    expect(files('data/*/*')).toEqual([])
  })

  it('that is completely full can still delete a backup, but only at the request of the cluster that writes to it', async () => {
    const writer = createClient(node, { location, writer: 'one' })
    await writer.ok(tasks.check())
    await expect(writeFile(join(location, 'other'), Buffer.alloc(16 * MiB))).rejects.toThrow(
      'ENOSPC',
    )
    expect((await writer.ok(tasks.check())).writeError).toContain('is full')

    const { status } = await createClient(node, { location, writer: 'two' }).run(
      tasks.delete('first'),
    )

    expect(status).toEqual({ failure: 'Denied', otherWriter: 'one' })
    await writer.ok(tasks.delete('first'))
    expect(files('data/*/*')).toEqual([])
  })

  it("is neither created nor written if its path is inside the agent's container", async () => {
    vi.stubEnv('KEELSON_CONTAINER', '1')
    onTestFinished(() => void vi.unstubAllEnvs())
    const created = await createClient(node, { location: join(location, 'new') }).run(tasks.check())
    for (const { message } of [created, await client.run(tasks.upload('first', SIZE))]) {
      expect(message).toContain("inside the agent's container")
    }
  })

  it('allows restores when it is read-only', async () => {
    await runTool('mount', '-o', 'remount,ro', location)
    expect(await client.restore('first', SIZE)).toBe(checksum)
  })

  it('is neither written nor reported as damaged while it is not mounted', async () => {
    const empty = join(location, 'mount-point')
    await mkdir(empty)

    for (const task of [
      tasks.upload('first', SIZE),
      tasks.verify('first'),
      tasks.delete('first'),
      tasks.check(undefined, false),
    ]) {
      const { status } = await node.run({ target: { location: empty }, task })
      expect(status.failure).toBe('Unreachable')
    }

    expect(await readdir(empty)).toEqual([])
  })

  it('is told from a copy of itself by the token of the last scan', async () => {
    const check = tasks.check() as BackupTask<'Check'>
    const original = createClient(node, { location, writer: 'one' })
    const copy = createClient(node, { location: join(location, 'copy'), writer: 'one' })
    await original.ok({ ...check, newToken: 'old' })
    await cp(join(location, 'keelson'), join(location, 'copy/keelson'), { recursive: true })
    expect(await original.ok({ ...check, token: 'old', newToken: 'new' })).toMatchObject({
      token: 'new',
    })

    await original.ok({ ...check, token: 'new' })
    expect((await copy.run({ ...check, token: 'new' })).status).toEqual({
      failure: 'Unreachable',
      isSeparate: true,
    })

    await original.ok({ ...check, token: 'new', newToken: 'newest' })
    expect(globSync('token-*', { cwd: join(location, 'keelson') }).sort()).toEqual([
      'token-one-new',
      'token-one-newest',
    ])
  })

  it('refuses a wrong key', async () => {
    expect((await client.run(tasks.check('f'.repeat(64)))).status.failure).toBe('WrongKey')
    expect(await client.ok({ ...tasks.scan(), dataKey: 'wrong' })).toEqual({
      found: [],
      health: [expect.objectContaining({ intact: [], error: expect.any(String) })],
      problems: [expect.stringContaining('recovery key does not open')],
    })
    expect(await client.ok(tasks.check())).toEqual({ repositories: 1, isLocal: true })
  })

  it('allows restores but no deletions while another process has locked it', async () => {
    const release = Promise.withResolvers<Buffer>()

    async function* slowInput(): AsyncGenerator<Buffer> {
      yield await release.promise
    }

    const other = openRepository({ location }, REPOSITORY).store('foreign', slowInput())
    await expect.poll(() => files(`locks/${'?'.repeat(64)}`)).toHaveLength(1)

    const report = await client.run(tasks.delete('first'))
    const restored = await client.restore('first', SIZE)
    release.resolve(Buffer.from('data'))

    const id = await other
    expect(report).toMatchObject({ status: { failure: 'Locked' } })
    expect(restored).toBe(checksum)
    await client.ok(tasks.delete('first'))
    expect(files('snapshots/*')).toEqual([expect.stringContaining(id)])
  })

  it('lists its backups in pages, and omits those that the caller already knows', async () => {
    await client.ok(
      tasks.commit({ ...first, snapshotUid: 'big' }, { userData: 'x'.repeat(300_000) }),
    )

    const { found, next } = await client.ok(tasks.scan())
    expect(found).toMatchObject([{ manifest: { uid: 'big' } }])

    for (const task of [tasks.scan(next), { ...tasks.scan(), known: ['big'] }]) {
      expect((await client.ok(task)).found).toMatchObject([{ manifest: { uid: 'first' } }])
    }
  })
})

describe('in a damaged backup repository', () => {
  it('a corrupt pack file fails only the backups that need it, and the next backup repairs it', async () => {
    await node.write(0, 2 * MiB, 'second')
    await client.backUp('second', SIZE, first)

    const pack = files('data/*/*').sort((a, b) => statSync(b).size - statSync(a).size)[0]!
    await flipBit(pack)
    await node.ensureVolume('new', SIZE)

    for (const task of [tasks.verify('second'), tasks.restore('second', 'new')]) {
      expect(await client.run(task)).toMatchObject({ status: { failure: 'Damaged' } })
    }

    expect(await client.restore('first', SIZE)).toBe(checksum)

    await client.backUp('third', SIZE)
    expect(files('corrupt-*')).toHaveLength(1)
    await client.ok(tasks.delete('second'))
    expect(await client.restore('third', SIZE)).toBe(await node.checksum(SOURCE, SIZE))
  })

  it('a full backup does not reuse a corrupt chunk that the sample has missed', async () => {
    const pack = files('data/*/*').sort((a, b) => statSync(b).size - statSync(a).size)[0]!
    const data = await readFile(pack)

    // Every chunk is hit, and the pack is too large for the sample at this bandwidth.
    for (let offset = 1_000; offset < data.length - 1_000; offset += 50_000) data[offset]! ^= 1
    await writeFile(pack, data)

    const bandwidthBytesPerSecond = Math.floor(data.length / 11)
    await createClient(node, { location, bandwidthBytesPerSecond }).backUp('second', SIZE)
    expect((await node.history()).warnings).toEqual([
      expect.stringContaining('does not return the data'),
    ])
    expect(await client.restore('second', SIZE)).toBe(checksum)
  })

  it('a pack file with a damaged header is repaired without losing any of its data', async () => {
    const pack = files('data/*/*').sort((a, b) => statSync(b).size - statSync(a).size)[0]!
    await truncate(pack, statSync(pack).size - 8)
    await client.backUp('second', SIZE, first)
    expect(files('corrupt-*')).toHaveLength(1)
    expect(await client.restore('first', SIZE)).toBe(checksum)
  })

  it('a backup that has lost a layer is no longer listed, and the next backup is a full one', async () => {
    await rm(files(`snapshots/${first.layers[0]!.id}`)[0]!)

    for (const task of [tasks.verify('first'), tasks.commit(first)]) {
      expect((await client.run(task)).status.failure).toBe('Damaged')
    }

    expect((await client.backUp('second', SIZE, first)).layers).toHaveLength(1)
    expect(await client.list()).toEqual(['second'])
  })

  it("the checksum in the backup's manifest reveals the damage", async () => {
    await client.ok(
      tasks.commit({ ...first, layers: [{ ...first.layers[0]!, sha256: '0'.repeat(64) }] }),
    )
    expect(await client.run(tasks.verify('first'))).toMatchObject({
      message: 'layer 0 of disk "data" has a wrong checksum',
      status: { failure: 'Damaged' },
    })
  })

  it('a truncated manifest is not listed as a backup, and does not hide an intact backup', async () => {
    for (const uid of ['first', 'partial']) {
      await openRepository({ location }, REPOSITORY).store(
        'manifest.json',
        [Buffer.from('{"ver')],
        [`backup=${uid}`],
      )
    }

    expect(await client.list()).toEqual(['first'])
  })
})

describe('an upload', () => {
  it('skips preallocated space, and falls back to a full backup if the incremental chain is too long or the volume has shrunk', async () => {
    expect(first.layers[0]!.lengthBytes).toBeLessThan(1.5 * MiB)
    const long = { ...first, layers: Array(MAX_LAYERS).fill(first.layers[0]) }
    for (const task of [
      tasks.upload('first', SIZE, long),
      tasks.upload('first', SIZE / 2, first),
    ]) {
      expect((await client.ok(task)).layers).toHaveLength(1)
    }
  })

  it('is never incremental in a pool without reflinks', async () => {
    const ext4 = await mountTestFilesystem('ext4')
    onTestFinished(() => ext4.unmount())

    const plain = await createTestNode(await createFileHarness(ext4.directory, 'FILE_THIN'))
    onTestFinished(() => plain.close())

    const other = createClient(plain, { location })
    await other.ok(tasks.restore('first', SOURCE))
    await plain.snapshot('first')
    expect(await other.ok(tasks.upload('first', SIZE, first))).toMatchObject({
      canBeBase: false,
      layers: [{ sha256: first.layers[0]!.sha256 }],
    })
  })

  it('stores nothing if reading fails', async () => {
    async function* failing(): AsyncGenerator<Buffer> {
      yield Buffer.alloc(SIZE)
      throw new Error('disk failed')
    }

    await expect(openRepository({ location }, REPOSITORY).store('cut', failing())).rejects.toThrow(
      'disk failed',
    )
    expect(files('snapshots/*')).toHaveLength(2)
  })

  it('that is slowed by a bandwidth limit makes a queued backup job wait until the upload is cancelled', async () => {
    await node.write(0, SIZE, 'slow')
    await node.snapshot('slow')

    const slow = {
      target: { location, bandwidthBytesPerSecond: 4096 },
      task: tasks.upload('slow', SIZE),
    }

    const queued = { target: { location, maxJobs: 1 }, task: tasks.verify('first') }
    await using runner = startJobRunner(harness.createDriver(), node.paths)
    runner.offer({ slow, queued })

    const { status } = await runner.until('slow', ({ message }) => message === 'uploading')
    expect(status.totalBytes).toBeGreaterThan(SIZE)
    await expect.poll(() => files('data/*/*-tmp-*')).not.toEqual([])
    await runner.until('queued', ({ message }) => message.includes('other backup jobs'))
    runner.offer({ slow: undefined, queued })
    expect((await runner.until('slow')).phase).toBe('Absent')
    expect((await runner.until('queued')).phase).toBe('Ready')
    await client.ok({ ...tasks.delete('slow', 'first'), partialOnly: true })
    expect(files('snapshots/*')).toHaveLength(2)
    expect(files('data/*/*-tmp-*')).toEqual([])
  })
})

describe('a restore', () => {
  it('erases old data in the volume, and is not repeated by a restarted agent', async () => {
    async function runAgent(): Promise<void> {
      await using runner = startJobRunner(harness.createDriver(), node.paths)
      runner.offer({ job: { target: { location }, task: tasks.restore('first', SOURCE) } })
      expect((await runner.until('job')).phase).toBe('Ready')
    }

    await node.write(0, SIZE, 'old data')
    await runAgent()
    expect(await node.checksum(SOURCE, SIZE)).toBe(checksum)
    await node.write(0, SIZE, 'in use')

    const inUse = await node.checksum(SOURCE, SIZE)
    await runAgent()
    expect(await node.checksum(SOURCE, SIZE)).toBe(inUse)
  })

  it('over a used volume leaves only the data of the backup', async () => {
    await node.write(0, SIZE, 'newer data')
    await client.ok({ ...tasks.restore('first', SOURCE), erasesFirst: true })
    expect(await node.checksum(SOURCE, SIZE)).toBe(checksum)
  })

  it('to a zeroed volume verifies only the ranges that it wrote', async () => {
    await node.ensureVolume('new', SIZE)
    const { totalBytes } = await client.ok({ ...tasks.restore('first', 'new'), isZeroed: true })
    expect([totalBytes, await node.checksum('new', SIZE)]).toEqual([MiB, checksum])
  })

  it('refuses a volume that is too small or in use', async () => {
    const volume = await harness
      .createDriver()
      .ensureVolume(harness.pool, { uid: 'small', name: 'small', sizeBytes: MiB })

    const task = tasks.restore('first', 'small')
    expect((await client.run(task)).message).toBe('the new volume is smaller than disk "data"')

    const release = await harness.hold(volume)
    const report = await client.run(task)
    await release()
    expect(report).toMatchObject({
      message: expect.stringContaining('EBUSY'),
      status: { failure: 'Other' },
    })
  })
})
