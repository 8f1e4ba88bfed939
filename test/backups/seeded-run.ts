/** Random writes, discards, growth, rollbacks, backups, deletions and kills on one volume. */
import type { BackupTargetAccess, BackupTask } from '@keelson/shared/node-items'
import { seededRng } from '@keelson/shared/runtime'
import { expect } from 'vitest'
import { createClient, type TestBackup, tasks } from './client.ts'
import type { JobReport } from './job-runner.ts'
import { type Kill, SOURCE, type TestNode } from './node.ts'

/** The variables SEED and ROUNDS override the defaults. */
export interface SeededRunOptions {
  readonly rounds: number
  readonly victims: readonly Kill['victim'][]
  /** About how long a restic run takes. */
  readonly resticMs: number
}

const MiB = 2 ** 20
const BLOCK_BYTES = 4096

/** Asserts that exactly the completed backups are listed, and that each restores bit for bit. */
export async function expectSeededRunToRestore(
  node: TestNode,
  target: BackupTargetAccess,
  options: SeededRunOptions,
): Promise<void> {
  const rng = seededRng(Number(process.env.SEED || 1))
  const below = (limit: number): number => Math.floor(rng.next() * limit)
  const client = createClient(node, target)
  const expected = new Map<string, { sizeBytes: number; checksum: string }>()
  let sizeBytes = 8 * MiB
  let base: TestBackup | undefined

  async function changeVolume(): Promise<void> {
    for (let count = 0; count < 6; count++) {
      const lengthBytes = (1 + below(count % 2 === 0 ? 4 : 80)) * BLOCK_BYTES
      const offsetBytes = below((sizeBytes - lengthBytes) / BLOCK_BYTES + 1) * BLOCK_BYTES
      if (rng.next() < 0.35) await node.discard(offsetBytes, lengthBytes)
      else await node.write(offsetBytes, lengthBytes, rng.hex(8))
    }
  }

  /** Like DRBD, keeps metadata after the end of the volume, which later growth exposes. */
  async function resize(): Promise<void> {
    await node.ensureVolume(SOURCE, sizeBytes + MiB)
    await node.write(sizeBytes, 32 * BLOCK_BYTES, rng.hex(8))
  }

  async function runWithKills(task: BackupTask, runs: number): Promise<JobReport['status']> {
    if (rng.next() < 0.6) return client.ok(task)

    const victim = options.victims[below(options.victims.length)]!
    const afterMs = rng.next() < 0.2 ? 0 : below(options.resticMs)
    const report = await client.run(task, { victim, run: 1 + below(runs), afterMs })
    if (report.phase === 'Ready') return report.status

    expect(report).toMatchObject({
      message: expect.stringContaining('SIGKILL'),
      status: { failure: 'Other' },
    })

    return client.ok(task)
  }

  async function backUp(uid: string, isIncremental: boolean): Promise<void> {
    const checksum = await node.checksum(SOURCE, sizeBytes)
    await node.snapshot(uid)
    await node.write(0, BLOCK_BYTES, `after ${uid}`)

    const { layers = [] } = await runWithKills(tasks.upload(uid, sizeBytes, base), 1)
    if (isIncremental) {
      expect(layers.slice(0, -1), String((await node.history()).warnings)).toEqual(base?.layers)
      expect(layers.at(-1)!.lengthBytes).toBeLessThan(3 * MiB)
    }

    if (base) await node.removeSnapshot(base.snapshotUid)

    base = { snapshotUid: uid, sizeBytes, layers }
    await runWithKills(tasks.commit(base), 1)
    expected.set(uid, { sizeBytes, checksum })
  }

  await resize()
  await node.write(0, 6 * MiB, rng.hex(8))

  for (let round = 0; round < Number(process.env.ROUNDS || options.rounds); round++) {
    const rollsBack = round % 8 === 5
    const losesBase = round % 8 === 7
    if (round % 8 === 3) await node.snapshot(`rollback-${round + 2}`)

    if (rollsBack) {
      await node.removeVolume(SOURCE)
      await node.ensureVolume(SOURCE, sizeBytes + MiB, `rollback-${round}`)
    }

    if (losesBase) await node.removeSnapshot(base!.snapshotUid)

    if (round % 4 === 2) {
      sizeBytes += (1 + below(500)) * BLOCK_BYTES
      await resize()
    }

    await changeVolume()

    const hasBase = base !== undefined && expected.has(base.snapshotUid)
    await backUp(`backup-${round}`, hasBase && !rollsBack && !losesBase)
    if (round % 3 !== 2) continue

    const uid = [...expected.keys()][below(expected.size)]!
    await runWithKills(tasks.delete(uid), 4)
    expected.delete(uid)
  }

  await node.snapshot('partial')
  await client.ok(tasks.upload('partial', sizeBytes, base))
  expect(await client.list()).toEqual([...expected.keys()].sort())

  for (const [uid, backup] of expected) {
    await node.ensureVolume(uid, backup.sizeBytes)
    await runWithKills(tasks.restore(uid, uid), 1)
    expect(await node.checksum(uid, backup.sizeBytes), uid).toBe(backup.checksum)
    await node.removeVolume(uid)
  }

  expect((await node.history()).kills).toBeGreaterThan(0)
  await runWithKills(tasks.delete('partial', ...expected.keys()), 4)
}
