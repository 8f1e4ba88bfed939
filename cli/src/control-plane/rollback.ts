/** Rolls back a failed upgrade of a service, and reports both outcomes. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'

/** An upgrade of one service. Both steps wait until the service works. */
export interface ReversibleUpgrade {
  /** Continues "the upgrade of". */
  readonly subject: string
  apply(): Promise<void>
  rollBack(): Promise<void>
}

/** Raises ABORTED after a rollback. An interrupted upgrade is left for the next run. */
export async function applyOrRollBack(
  signal: AbortSignal,
  { apply, rollBack, subject }: ReversibleUpgrade,
): Promise<void> {
  try {
    await apply()
  } catch (error) {
    if (signal.aborted) throw error
    const outcome = await rollBack().then(
      () => 'and was rolled back',
      (failure) => `and so did the rollback (${errorChain(failure)})`,
    )
    throw new KeelsonError('ABORTED', `the upgrade of ${subject} failed, ${outcome}`, {
      details: [
        errorChain(error),
        ...KeelsonError.from(error).details,
        'the remaining servers were not upgraded',
      ],
    })
  }
}
