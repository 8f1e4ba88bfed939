/**
 * Batches concurrent single-item calls into one expensive call, such as activating all volumes
 * after a boot.
 */
import { type Clock, sleep } from '@keelson/shared/runtime'

/** The batched and the single-key form of one operation. */
export interface BatchedCall {
  readonly clock: Clock
  /**
   * Runs the operation for a whole batch. Must call `take` once, as late as possible, to get the
   * keys and close the batch. Later callers join the next batch.
   */
  runBatch(take: () => readonly string[]): Promise<void>
  /** Retries a single key after its batch failed, because another key may have been the cause. */
  runSingle(key: string): Promise<void>
}

/** A batch starts once no new key has arrived for this long. */
const GATHER_MS = 10
/** Limits how often new keys can postpone a batch. */
const MAX_WAITS = 20

/**
 * Returns a function that processes one key. Concurrent calls of that function are collected and
 * run as a single `runBatch`. If a batch of several keys fails, each key is retried alone with
 * `runSingle`, so that one faulty key does not fail the other callers.
 */
export function batchCalls({
  runSingle,
  clock,
  runBatch,
}: BatchedCall): (key: string) => Promise<void> {
  // The batch that still accepts keys. `done` settles when that batch has run.
  let openBatch: { readonly keys: string[]; readonly done: Promise<void> } | undefined

  const startBatch = () => {
    const keys: string[] = []

    // `runBatch` calls this to get the keys. Callers that arrive afterwards start a new batch.
    const closeBatch = () => {
      openBatch = undefined
      return keys
    }

    openBatch = { keys, done: waitForMoreKeys(clock, keys).then(() => runBatch(closeBatch)) }
    return openBatch
  }

  return async (key) => {
    const { done, keys } = openBatch ?? startBatch()
    keys.push(key)
    await done.catch((error) => {
      if (keys.length === 1) throw error
      return runSingle(key)
    })
  }
}

/** Waits until no more keys are added to `keys`, or for at most `MAX_WAITS` intervals. */
async function waitForMoreKeys(clock: Clock, keys: readonly string[]): Promise<void> {
  // The caller that opened the batch adds its key during the first wait.
  let previousCount = 1
  for (let waits = 0; waits < MAX_WAITS; waits++) {
    await sleep(clock, GATHER_MS)
    if (keys.length === previousCount) return

    previousCount = keys.length
  }
}
