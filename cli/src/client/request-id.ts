/** Gives a rollback or reinstall a request ID, and tells the user how to repeat it safely. */
import { randomUUID } from 'node:crypto'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import type { Progress } from '../output/index.ts'

const OUTCOME_UNKNOWN: readonly Code[] = ['CANCELLED', 'DEADLINE_EXCEEDED', 'UNAVAILABLE']

/** Runs a command with the ID of `--request-id`, or else a new one. */
export async function withRequestId(
  flags: { readonly dryRun: boolean; readonly requestId?: string | undefined },
  progress: Progress,
  run: (requestId: string) => Promise<void>,
  noun: string = 'rollback',
): Promise<void> {
  if (flags.requestId || flags.dryRun) return run(flags.requestId ?? '')

  const requestId = randomUUID()
  try {
    await run(requestId)
  } catch (error) {
    const { code, reason } = KeelsonError.from(error)
    // Only a request without an ID joins a running rollback to the same snapshot.
    if (reason === 'in-use' && noun === 'rollback') return run('')

    if (OUTCOME_UNKNOWN.includes(code)) {
      progress.warn(`the ${noun} may have started; to retry safely, add --request-id ${requestId}`)
    }

    throw error
  }
}
