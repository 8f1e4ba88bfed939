/** Restores from S3 with 20 ms of latency, compared with restic's ways to read the same data. */
import { execFileSync } from 'node:child_process'
import { randomFillSync } from 'node:crypto'
import { globSync, readFileSync } from 'node:fs'
import { mkdtempDisposable, open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type { BackupTargetAccess } from '@keelson/shared/node-items'
import {
  createFileHarness,
  mountTestFilesystem,
} from '../../agent/src/storage/pools/file/testing.ts'
import { createClient, REPOSITORY, seedTarget, tasks } from '../backups/client.ts'
import { startDistantServer } from '../backups/distant-server.ts'
import { createTestNode, SOURCE } from '../backups/node.ts'
import { programPath } from '../backups/programs.ts'
import { startSeaweedFs } from '../backups/seaweedfs.ts'
import { startUsage, type Usage } from '../backups/usage.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'

const GiB = 2 ** 30
const LATENCY_MS = 20
const PIECE_BYTES = 65_536

/** Needs free disk space of four times the largest size. */
export async function benchRestores(note: Note): Promise<void> {
  installTools(['test/bench/backups'])

  const pack = join(import.meta.dirname, '../../deploy/pack-agent')
  process.env.BACKUP_AGENT = execFileSync(pack, { encoding: 'utf8' }).trim()

  for (const gib of (process.env.BENCH_GIB ?? '1,4').split(',').map(Number)) {
    await measure(gib * GiB, (measured) =>
      note({ ...measured, name: `restore of ${gib} GiB from S3: ${measured.name}` }),
    )
  }
}

async function measure(sizeBytes: number, note: Note): Promise<void> {
  await using cleanup = new AsyncDisposableStack()
  const s3 = cleanup.use(await startSeaweedFs())
  const xfs = await mountTestFilesystem('xfs', 512, 3 * sizeBytes + 2 * GiB)
  cleanup.defer(() => xfs.unmount())

  const node = await createTestNode(await createFileHarness(xfs.directory, 'FILE_THIN'))
  cleanup.defer(() => node.close())

  await seedTarget((path, data) => s3.put(`bench/${path}`, data))
  await node.ensureVolume(SOURCE, sizeBytes)
  await fill(join(node.paths.deviceDirectory, SOURCE), sizeBytes)

  const { layers } = await createClient(node, s3.target('bench')).backUp('full', sizeBytes)
  const { target } = cleanup.use(await startDistantServer(s3.target('bench'), LATENCY_MS))
  const layer = layers[0]!.id

  await node.ensureVolume('new', sizeBytes)

  const restore = { ...tasks.restore('full', 'new'), isZeroed: true }
  const own = await withReaderMemory(() => createClient(node, target).ok(restore))
  if ((await node.checksum('new', sizeBytes)) !== (await node.checksum(SOURCE, sizeBytes))) {
    throw new Error('the restored volume differs')
  }

  // Neither of these writes a volume: both would need a second pass for that.
  await using scratch = await mkdtempDisposable(join(xfs.directory, 'scratch-'))
  const dump = await runRestic(target, 'restic', `dump ${layer} / >/dev/null`)
  const script = `restore ${layer} --target ${scratch.path} && sync -f ${scratch.path}`
  const files = await runRestic(target, await programPath('restic'), script)

  const time = { unit: 's', better: 'lower', value: own.seconds } as const
  note({ ...time, name: "time, beside Debian's restic dump", peer: dump.seconds, goal: 0.2 })
  note({ ...time, name: 'time, beside restic restore 0.18', peer: files.seconds, goal: 1.25 })
  note({ ...time, name: 'CPU time', value: own.cpuSeconds, peer: files.cpuSeconds })
  note({ name: 'memory', value: own.peakBytes / 2 ** 20, unit: 'MiB', better: 'lower', goal: 1024 })
}

/** Half of each piece is random, and the rest compresses away. */
async function fill(device: string, sizeBytes: number): Promise<void> {
  const piece = Buffer.alloc(PIECE_BYTES, 'x')
  await using file = await open(device, 'r+')

  for (let offset = 0; offset < sizeBytes; offset += PIECE_BYTES) {
    await file.write(randomFillSync(piece, 0, PIECE_BYTES / 2), 0, PIECE_BYTES, offset)
  }

  await file.sync()
}

/** Samples the peak resident size of the reader, which is a child of this process. */
async function withReaderMemory(
  restore: () => Promise<unknown>,
): Promise<Usage & { readonly peakBytes: number }> {
  let peakBytes = 0

  function sample(): void {
    const children = globSync('/proc/self/task/*/children').map((path) => readFileSync(path))
    for (const pid of children.join(' ').match(/\d+/g) ?? []) {
      try {
        if (!readFileSync(`/proc/${pid}/cmdline`).includes('read-backup')) continue

        const [, kib = 0] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8')) ?? []
        peakBytes = Math.max(peakBytes, 1024 * Number(kib))
      } catch {
        // It has exited.
      }
    }
  }

  using _ = setInterval(sample, 100)
  const usage = startUsage()
  await restore()
  return { ...usage(), peakBytes }
}

async function runRestic(
  { accessKeyId = '', location, secretAccessKey = '' }: BackupTargetAccess,
  program: string,
  script: string,
): Promise<Usage> {
  const env = {
    RESTIC_REPOSITORY: `s3:${location}/${REPOSITORY.name}`,
    RESTIC_PASSWORD: REPOSITORY.password,
    AWS_ACCESS_KEY_ID: accessKeyId,
    AWS_SECRET_ACCESS_KEY: secretAccessKey,
    AWS_DEFAULT_REGION: 'us-east-1',
    TMPDIR: tmpdir(),
  }

  const usage = startUsage()
  const args = ['-c', `"$0" --no-cache --no-lock ${script}`, program]
  await createLocalRunner().run({ file: 'sh', args, env, timeoutMs: 3_600_000 })
  return usage()
}
