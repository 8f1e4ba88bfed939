/** Waits for a node to finish a disk task, such as a wipe. */
import { DiskServiceService, DiskTaskPhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { attempts } from '@keelson/shared/runtime'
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
  const client = await session.client()
  try {
    for await (const _ of attempts(terminal, timeoutMs, INTERVAL_MS)) {
      const { message, phase } = await client.call(DiskServiceService.getDiskTask, { node, task })
      if (phase === DiskTaskPhase.DISK_TASK_PHASE_DONE) return

      if (phase === DiskTaskPhase.DISK_TASK_PHASE_FAILED) {
        throw new KeelsonError('ABORTED', `${what} failed on ${node}: ${message}`)
      }

      progress.show(`waiting for ${node}: ${what}`)
    }

    throw new KeelsonError('DEADLINE_EXCEEDED', `timed out waiting for node ${node}: ${what}`)
  } finally {
    progress.clear()
  }
}
