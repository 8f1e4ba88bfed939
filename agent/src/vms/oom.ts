/** Whom the kernel kills when memory is short, and whether it has, which libvirt cannot tell. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'

/** The kernel kills the highest; a step of 1,000 outweighs all the memory that a process has. */
const LEAST_SCORE = 100
const MOST_SCORE = 1_000

/**
 * Scores for the kernel by priority, evenly apart and all above those of the host's own programs:
 * a guest can be started again by them, and not the other way round.
 */
export function scoresOf(priorities: readonly number[]): ReadonlyMap<number, number> {
  const levels = [...new Set(priorities)].sort((a, b) => b - a)
  const step = (MOST_SCORE - LEAST_SCORE) / Math.max(1, levels.length - 1)
  return new Map(levels.map((level, rank) => [level, Math.round(LEAST_SCORE + rank * step)]))
}

/** Tells the kernel the score of a process; one that has ended needs none. */
export async function setScore(pid: number, score: number, sysroot: string): Promise<void> {
  const file = join(sysroot, 'proc', String(pid), 'oom_score_adj')
  await writeFile(file, String(score), { flag: 'r+' }).catch(() => undefined)
}

/** Whether the kernel says so of this process. */
export async function wasKilledForMemory(pid: number, runner: CommandRunner): Promise<boolean> {
  const command = { file: 'dmesg', args: [], timeoutMs: 5_000, maxOutputBytes: 64 * 2 ** 20 }
  const log = await runner.run(command).catch(() => undefined)
  return log !== undefined && tellsOfKill(log.stdout, pid)
}

/** Whether a log of the kernel has the end of this process in it. */
export function tellsOfKill(log: string, pid: number): boolean {
  return new RegExp(`out of memory: Killed process ${pid} \\(qemu`, 'i').test(log)
}
