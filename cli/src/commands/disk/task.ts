/** Waits for a node to finish a disk task, such as a wipe. */
import { DiskServiceService, DiskTaskPhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { Session } from '../../verb/index.ts'

const INTERVAL_MS = 500

/** Resolves when the task is done. Throws ABORTED with the node's reason, or DEADLINE_EXCEEDED. */
export async function waitForTask(
  session: Session,
  node: string,
  task: string,
  what: string,
): Promise<void> {
  const { progress, terminal, timeoutMs } = session
  const { clock, signal } = terminal
  const client = await session.client()
  const giveUpAt = clock.now() + timeoutMs
  try {
    for (;;) {
      const { message, phase } = await client.call(DiskServiceService.getDiskTask, { node, task })
      if (phase === DiskTaskPhase.DISK_TASK_PHASE_DONE) return

      if (phase === DiskTaskPhase.DISK_TASK_PHASE_FAILED) {
        throw new KeelsonError('ABORTED', `${what} failed on ${node}: ${message}`)
      }

      if (clock.now() >= giveUpAt) {
        throw new KeelsonError('DEADLINE_EXCEEDED', `timed out waiting for node ${node}: ${what}`)
      }

      progress.show(`waiting for ${node}: ${what}`)
      await sleep(clock, INTERVAL_MS, signal)
    }
  } finally {
    progress.clear()
  }
}
