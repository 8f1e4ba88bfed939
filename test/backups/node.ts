/** A node with a real pool for the backup tests. In the lab, it runs inside the VM. */
import { type ChildProcess, spawn } from 'node:child_process'
import { createHash, randomUUID } from 'node:crypto'
import { existsSync } from 'node:fs'
import { open, readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import type { StorageHarness } from '../../agent/src/storage/pools/conformance/index.ts'
import { runTool } from '../../agent/src/storage/pools/file/testing.ts'
import type { JobOutcome, JobRequest } from './job-main.ts'
import { type JobReport, type JobSpec, type NodePaths, startJobRunner } from './job-runner.ts'

/** A SIGKILL during a job's run of restic or of the reader. It misses if the job ends first. */
export interface Kill {
  /** The agent is restarted afterward. It can be killed only with a file pool. */
  readonly victim: 'restic' | 'agent'
  /** Counted from 1. */
  readonly run: number
  readonly afterMs: number
}

/** The UID of the volume that is backed up. */
export const SOURCE = 'source'

/** Methods without a volume act on SOURCE. */
export interface TestNode {
  readonly paths: NodePaths
  ensureVolume(uid: string, sizeBytes: number, sourceSnapshotUid?: string): Promise<void>
  removeVolume(uid: string): Promise<void>
  /** Writes incompressible data that depends only on the seed. */
  write(offsetBytes: number, lengthBytes: number, seed: string): Promise<void>
  discard(offsetBytes: number, lengthBytes: number): Promise<void>
  snapshot(uid: string): Promise<void>
  removeSnapshot(uid: string): Promise<void>
  /** SHA-256 of the start of a volume. */
  checksum(uid: string, sizeBytes: number): Promise<string>
  run(spec: JobSpec, kill?: Kill): Promise<JobReport>
  /** How many kills hit, and what the agent warned of. */
  history(): Promise<{ readonly kills: number; readonly warnings: readonly string[] }>
  close(): Promise<void>
}

/** Prepares the harness's pool, with a SOURCE volume of 4 MiB. */
export async function createTestNode(harness: StorageHarness): Promise<TestNode> {
  const { pool } = harness
  const driver = harness.createDriver()
  await driver.preparePool(pool)

  const { devicePath } = await driver.ensureVolume(pool, {
    uid: SOURCE,
    name: SOURCE,
    sizeBytes: 4 * 2 ** 20,
  })

  const deviceDirectory = dirname(devicePath)
  const paths = { pool, deviceDirectory, stateDirectory: join(deviceDirectory, '../state') }
  const warnings: string[] = []
  let kills = 0
  return {
    paths,
    async ensureVolume(uid, sizeBytes, sourceSnapshotUid) {
      await driver.ensureVolume(pool, {
        uid,
        name: uid,
        sizeBytes,
        ...(sourceSnapshotUid && { sourceSnapshotUid }),
      })
    },
    async removeVolume(uid) {
      await driver.removeVolume(pool, uid)
      harness.advance(harness.trashHoldMs)
      await driver.reclaim(pool)
    },
    async write(offsetBytes, lengthBytes, seed) {
      const data = createHash('shake128', { outputLength: lengthBytes }).update(seed).digest()
      await using device = await open(devicePath, 'r+')
      await device.write(data, 0, lengthBytes, offsetBytes)
      await device.sync()
    },
    async discard(offsetBytes, lengthBytes) {
      await runTool(
        'blkdiscard',
        '--force',
        `--offset=${offsetBytes}`,
        `--length=${lengthBytes}`,
        devicePath,
      )
    },
    async snapshot(uid) {
      await driver.createSnapshot(pool, { uid, name: uid, volumeUid: SOURCE })
    },
    removeSnapshot: (uid) => driver.removeSnapshot(pool, uid),
    async checksum(uid, sizeBytes) {
      const script = 'dd if="$0" iflag=direct,count_bytes bs=1M count="$1" | sha256sum'
      const output = await runTool(
        'bash',
        '-o',
        'pipefail',
        '-c',
        script,
        join(deviceDirectory, uid),
        `${sizeBytes}`,
      )

      return output.slice(0, 64)
    },
    async run(spec, kill) {
      const uid = randomUUID()
      if (kill?.victim === 'agent' && (await killAgent({ paths, uid, spec }, kill))) kills++

      await using runner = startJobRunner(driver, paths)
      runner.offer({ [uid]: spec })

      const ended = runner.until(uid)
      if (kill?.victim === 'restic' && (await killRestic(kill, ended))) kills++

      const report = await ended
      warnings.push(...runner.warnings)
      return report
    },
    history: async () => ({ kills, warnings }),
    close: () => harness.close(),
  }
}

/** Runs a job in its own process. The outcome is undefined if the process was killed. */
export function spawnJob(
  request: JobRequest,
  nodeOptions: readonly string[] = [],
): { readonly child: ChildProcess; readonly outcome: Promise<JobOutcome | undefined> } {
  const args = [...nodeOptions, join(import.meta.dirname, 'job-main.ts')]
  const child = spawn(process.execPath, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  child.stdin.end(JSON.stringify(request))
  return {
    child,
    outcome: text(child.stdout).then((output) => (output ? JSON.parse(output) : undefined)),
  }
}

async function killAgent(request: JobRequest, kill: Kill): Promise<boolean> {
  const { child, outcome } = spawnJob(request)
  const restic = await waitForRestic(child.pid!, kill, outcome)
  child.kill('SIGKILL')
  await outcome
  while (restic && existsSync(`/proc/${restic}`)) await delay(10)
  return restic !== undefined
}

async function killRestic(kill: Kill, ended: Promise<unknown>): Promise<boolean> {
  const restic = await waitForRestic(process.pid, kill, ended)
  return restic !== undefined && existsSync(`/proc/${restic}`) && process.kill(restic, 'SIGKILL')
}

/** The PID of the restic process that `parent` runs when the kill is due. */
async function waitForRestic(
  parent: number,
  { afterMs, run }: Kill,
  ended: Promise<unknown>,
): Promise<number | undefined> {
  const read = (path: string): Promise<string> => readFile(path, 'utf8').catch(() => '')
  const seen = new Set<string>()
  let dueAt: number | undefined

  do {
    for (const pid of (await read(`/proc/${parent}/task/${parent}/children`)).split(' ')) {
      const isRestic = (await read(`/proc/${pid}/comm`)) === 'restic\n'
      if (!isRestic && !(await read(`/proc/${pid}/cmdline`)).endsWith('read-backup\0')) continue
      if (seen.add(pid).size >= run) dueAt ??= Date.now() + afterMs
      if (dueAt !== undefined && Date.now() >= dueAt) return Number(pid)
    }
  } while (await Promise.race([delay(10, true), ended.then(() => false)]))

  return undefined
}
