/** Stores and reads the encrypted files of a state backup for the coordinator. */
import type { BackupTargetAccess } from '@keelson/shared/node-items'
import { serveFileRequest } from '@keelson/shared/restic'
import { sleep } from '@keelson/shared/runtime'
import type { RelayedFileMessage } from '../../reconcile/index.ts'
import type { JobContext, JobResult } from './context.ts'

/** restic makes as many requests at a time. */
const WORKERS = 5
const RETRY_MS = 1_000

/** Answers the coordinator's requests until it cancels the job. */
export async function relayFiles(
  target: BackupTargetAccess,
  context: JobContext,
): Promise<JobResult> {
  const { clock, log, pollFiles, signal } = context

  async function work(): Promise<void> {
    let answer: RelayedFileMessage | undefined
    while (!signal.aborted) {
      try {
        const request = await pollFiles(answer, signal)
        answer = request && {
          id: request.id,
          ...(await serveFileRequest({ target, signal }, request)),
        }
      } catch (error) {
        // The answer is sent again. The coordinator ignores one that it no longer waits for.
        log.debug({ err: error }, 'cannot poll for the files of a state backup')
        await sleep(clock, RETRY_MS, signal).catch(() => undefined)
      }
    }
  }

  await Promise.all(Array.from({ length: WORKERS }, work))
  return {}
}
