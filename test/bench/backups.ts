/** Backups of a file pool on XFS to a directory, compared with restic over the whole device. */
import { randomFillSync, randomUUID } from 'node:crypto'
import { cp, mkdtemp, mkdtempDisposable, open, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type { BackupTask } from '@keelson/shared/node-items'
import { openRepository } from '@keelson/shared/restic'
import {
  createFileHarness,
  mountTestFilesystem,
  runTool,
} from '../../agent/src/storage/pools/file/testing.ts'
import { REPOSITORY, seedDirectory, type TestBackup, tasks } from '../backups/client.ts'
import type { JobOutcome } from '../backups/job-main.ts'
import { createTestNode, SOURCE, spawnJob, type TestNode } from '../backups/node.ts'
import { startUsage, type Usage } from '../backups/usage.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'

const GiB = 2 ** 30
const EXTENTS = 64
const PIECE_BYTES = 65_536
/** The rest of a volume compresses away, which keeps the repositories small. */
const RANDOM_BYTES = GiB / 2
/** As in the packaged agent. */
const NODE_OPTIONS = [
  '--max-semi-space-size=1',
  '--single-threaded-gc',
  '--optimize-for-size',
  '--no-maglev',
  '--no-turbofan',
]

const PLAIN_BACKUP = 'dd if="$0" iflag=direct bs=2M | restic --no-cache backup --stdin'

interface Bench {
  readonly sizeBytes: number
  readonly location: string
  readonly note: Note
}

/** An empty volume on a file system of its own. */
interface Volume extends AsyncDisposable {
  readonly node: TestNode
  readonly device: string
  /** What the kernel has read from the disk below the pool. */
  readBytes(): Promise<number>
}

/** Needs free disk space of the largest volume size plus 3 GiB. */
export async function benchBackups(note: Note): Promise<void> {
  installTools(['test/bench/backups'])

  for (const gib of (process.env.BENCH_GIB ?? '1,10').split(',').map(Number)) {
    const bench: Bench = {
      sizeBytes: gib * GiB,
      location: await mkdtemp(join(tmpdir(), 'keelson-bench-backups-')),
      note: (measured) => note({ ...measured, name: `backups, ${gib} GiB: ${measured.name}` }),
    }

    try {
      await measureBackups(bench)
    } finally {
      await rm(bench.location, { recursive: true })
    }
  }
}

/** Both volumes hold 1 GiB, in 64 evenly spaced extents. */
export async function benchSparseRestore(note: Note): Promise<void> {
  installTools(['test/bench/backups'])

  async function restore(sizeBytes: number): Promise<Usage> {
    await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-bench-backups-'))
    const bench: Bench = { sizeBytes, location: directory.path, note }
    await seedDirectory(bench.location)

    await using volume = await createVolume(bench)
    await writeExtents(bench, volume)
    await backUp(bench, volume, 'full')
    await volume.node.ensureVolume('new', sizeBytes)
    return await runJob(bench, volume, { ...tasks.restore('full', 'new'), isZeroed: true })
  }

  const full = await restore(GiB)
  const sparse = await restore(1024 * GiB)
  const name = 'backups: restore of 1 GiB in a 1 TiB volume'
  const time = { unit: 's', better: 'lower' } as const
  note({ ...time, name: `${name}, time`, value: sparse.seconds, peer: full.seconds, goal: 2 })
  note({ ...time, name: `${name}, CPU time`, value: sparse.cpuSeconds, peer: full.cpuSeconds })
}

async function writeExtents({ sizeBytes }: Bench, { device }: Volume): Promise<void> {
  const extent = Buffer.alloc(GiB / EXTENTS, 'x')
  await using file = await open(device, 'r+')

  for (let offset = 0; offset < sizeBytes; offset += sizeBytes / EXTENTS) {
    await file.write(randomFillSync(extent, 0, extent.length / 2), 0, extent.length, offset)
  }

  await file.sync()
}

async function measureBackups(bench: Bench): Promise<void> {
  const { location, note, sizeBytes } = bench
  await using volume = await createVolume(bench)
  await runJob(bench, volume, tasks.check())
  await openRepository({ location }, REPOSITORY).ensure()

  // Both sides get the same scrypt cost and chunk boundaries.
  await cp(join(location, REPOSITORY.name), join(location, 'plain'), { recursive: true })

  const startup = await runPlain(bench, volume, 'restic --no-cache snapshots')
  note({ name: 'restic startup, CPU time', value: startup.cpuSeconds, unit: 's', better: 'lower' })

  await writePieces(bench, volume, 1)

  const full = await backUp(bench, volume, 'full')
  compare(bench, 'full backup', full, await runPlain(bench, volume, PLAIN_BACKUP))

  await writePieces(bench, volume, 100)

  const before = await volume.readBytes()
  const { cpuSeconds } = await backUp(bench, volume, 'incremental', full.backup)
  const percent = (100 * ((await volume.readBytes()) - before)) / sizeBytes
  const { cpuSeconds: peer } = await runPlain(bench, volume, PLAIN_BACKUP)
  note({ name: '1% changed, read', value: percent, unit: '%', better: 'lower', goal: 2 })
  note({
    name: '1% changed, CPU time',
    value: cpuSeconds,
    unit: 's',
    better: 'lower',
    peer,
    goal: 0.1,
  })
}

function compare({ note }: Bench, name: string, own: JobOutcome, plain: Usage): void {
  const time = { unit: 's', better: 'lower' } as const
  note({
    ...time,
    name: `${name}, time`,
    value: own.seconds,
    peer: plain.seconds,
    goal: 1.3,
  })
  note({ ...time, name: `${name}, CPU time`, value: own.cpuSeconds, peer: plain.cpuSeconds })
  note({
    name: `${name}, memory growth`,
    value: own.memoryGrowthBytes / 2 ** 20,
    unit: 'MiB',
    better: 'lower',
    goal: 64,
  })
}

async function backUp(
  bench: Bench,
  volume: Volume,
  uid: string,
  base?: TestBackup,
): Promise<JobOutcome & { readonly backup: TestBackup }> {
  await volume.node.snapshot(uid)
  const upload = await runJob(bench, volume, tasks.upload(uid, bench.sizeBytes, base))
  const backup = {
    snapshotUid: uid,
    sizeBytes: bench.sizeBytes,
    layers: upload.report.status.layers!,
  }

  const commit = await runJob(bench, volume, tasks.commit(backup))
  return {
    ...upload,
    backup,
    seconds: upload.seconds + commit.seconds,
    cpuSeconds: upload.cpuSeconds + commit.cpuSeconds,
  }
}

async function runJob(
  { location }: Bench,
  { node }: Volume,
  task: BackupTask,
): Promise<JobOutcome> {
  const request = { paths: node.paths, uid: randomUUID(), spec: { target: { location }, task } }
  const outcome = await spawnJob(request, NODE_OPTIONS).outcome
  if (outcome?.report.phase === 'Ready') return outcome
  throw new Error(`${task.type} failed: ${outcome?.report.message}`)
}

async function runPlain({ location }: Bench, { device }: Volume, script: string): Promise<Usage> {
  const env = { RESTIC_REPOSITORY: join(location, 'plain'), RESTIC_PASSWORD: REPOSITORY.password }
  const args = ['-o', 'pipefail', '-c', script, device]
  const usage = startUsage()
  await createLocalRunner().run({ file: 'bash', args, env, timeoutMs: 3_600_000 })
  return usage()
}

/** Writes every `stride`th piece. No two pieces are equal, and no block is zero. */
async function writePieces(
  { sizeBytes }: Bench,
  { device }: Volume,
  stride: number,
): Promise<void> {
  const piece = Buffer.alloc(PIECE_BYTES, 'x')
  const randomLength = Math.floor(PIECE_BYTES * Math.min(0.5, RANDOM_BYTES / sizeBytes))
  await using file = await open(device, 'r+')

  for (let offset = 0; offset < sizeBytes; offset += stride * PIECE_BYTES) {
    await file.write(randomFillSync(piece, 0, randomLength), 0, PIECE_BYTES, offset)
  }

  await file.sync()
}

async function createVolume({ sizeBytes }: Bench): Promise<Volume> {
  const xfs = await mountTestFilesystem('xfs', 512, sizeBytes + 2 * GiB)
  const disk = basename(await runTool('findmnt', '--noheadings', '--output=SOURCE', xfs.directory))
  const node = await createTestNode(await createFileHarness(xfs.directory, 'FILE_THIN'))
  await node.ensureVolume(SOURCE, sizeBytes)
  return {
    node,
    device: join(node.paths.deviceDirectory, SOURCE),
    async readBytes() {
      const [, , sectors] = (await readFile(`/sys/block/${disk}/stat`, 'utf8')).trim().split(/ +/)
      return 512 * Number(sectors)
    },
    async [Symbol.asyncDispose]() {
      await node.close()
      await xfs.unmount()
    },
  }
}
