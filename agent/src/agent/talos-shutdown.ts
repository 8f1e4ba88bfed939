/**
 * Takes idle DRBD resources down when Talos shuts down, because they keep it from exporting ZFS
 * pools. The kubelet stops a pod in the same way for a restart, when replication must continue, so
 * the agent looks for Talos' shutdown sequence in the kernel log.
 */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Logger } from '@keelson/shared/logging'
import type { ResourceState } from '../storage/drbd/index.ts'

const SEQUENCE = /\[talos\] (?:reboot|shutdown|reset|upgrade|stageUpgrade) sequence: (.*)/g
/** The kubelet gives critical pods 10 s. */
const TIMEOUT_MS = 5_000
const CONCURRENCY = 16

/** Does nothing unless the node is shutting down. Failures are only logged. */
export async function releaseDrbdAtShutdown(
  runner: CommandRunner,
  resources: readonly Pick<ResourceState, 'name' | 'role'>[],
  log: Pick<Logger, 'warn'>,
): Promise<void> {
  const warn = (err: unknown): void => log.warn({ err }, 'cannot release DRBD for the shutdown')
  const idle = resources.filter(({ role }) => role === 'Secondary')
  if (idle.length === 0 || !(await isShuttingDown(runner).catch(warn))) return

  while (idle.length > 0) {
    await Promise.all(
      idle
        .splice(0, CONCURRENCY)
        .map(({ name }) =>
          runner
            .run({ file: 'drbdsetup', args: ['down', name], timeoutMs: TIMEOUT_MS })
            .catch(warn),
        ),
    )
  }
}

async function isShuttingDown(runner: CommandRunner): Promise<boolean> {
  const limits = { timeoutMs: TIMEOUT_MS, maxOutputBytes: 64 * 2 ** 20 }
  const { stdout } = await runner.run({ file: 'dmesg', args: [], ...limits })
  return announcesShutdown(stdout)
}

/** Whether a kernel log ends within one of Talos' shutdown sequences. */
export function announcesShutdown(kernelLog: string): boolean {
  return /^\d+ phase/.test([...kernelLog.matchAll(SEQUENCE)].at(-1)?.[1] ?? '')
}
