/** Sets the OOM scores of VMs and detects OOM kills, which libvirt does not report. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'

/** The OOM killer picks the highest score. An adjustment of 1,000 outweighs any memory usage. */
const MIN_SCORE = 100
const MAX_SCORE = 1_000

/**
 * Maps each VM priority to an oom_score_adj, evenly spaced so that the kernel kills the lowest
 * priority first. All scores are above those of the node's daemons, which must survive to restart
 * the VM.
 */
export function oomScoresByPriority(priorities: readonly number[]): ReadonlyMap<number, number> {
  const levels = [...new Set(priorities)].sort((a, b) => b - a)
  const step = (MAX_SCORE - MIN_SCORE) / Math.max(1, levels.length - 1)
  return new Map(levels.map((level, rank) => [level, Math.round(MIN_SCORE + rank * step)]))
}

/** Sets a process's score, unless it has exited. */
export async function setOomScore(pid: number, score: number, sysroot: string): Promise<void> {
  const file = join(sysroot, 'proc', String(pid), 'oom_score_adj')
  await writeFile(file, String(score), { flag: 'r+' }).catch(() => undefined)
}

/** Whether the kernel log shows that the OOM killer ended this QEMU process. */
export async function wasOomKilled(pid: number, runner: CommandRunner): Promise<boolean> {
  const command = { file: 'dmesg', args: [], timeoutMs: 5_000, maxOutputBytes: 64 * 2 ** 20 }
  const log = await runner.run(command).catch(() => undefined)
  return log !== undefined && logShowsOomKill(log.stdout, pid)
}

/** Whether a kernel log records the kill of this process. */
export function logShowsOomKill(log: string, pid: number): boolean {
  return new RegExp(`out of memory: Killed process ${pid} \\(qemu`, 'i').test(log)
}
