/**
 * Batches concurrent single-item calls into one expensive call, such as activating all volumes
 * after a boot.
 */
import { type Clock, sleep } from '@keelson/shared/runtime'

/** How calls are made. */
export interface BatchedCall {
  readonly clock: Clock
  /**
   * Makes one call for all waiting callers. It takes their keys once, as late as possible; later
   * callers join the next call.
   */
  together(take: () => readonly string[]): Promise<void>
  /** Tried for each when a call for several fails: another one may be to blame. */
  alone(key: string): Promise<void>
}

/** Those who come at once follow each other within this time. */
const GATHER_MS = 10
/** A call is put off for latecomers at most this often. */
const MOST_WAITS = 20

/** A call for one thing that is made together with others. */
export function batchCalls({
  alone,
  clock,
  together,
}: BatchedCall): (key: string) => Promise<void> {
  let open: { readonly keys: string[]; readonly done: Promise<void> } | undefined

  const begin = () => {
    const keys: string[] = []

    const take = () => {
      open = undefined
      return keys
    }

    open = { keys, done: lull(clock, keys).then(() => together(take)) }
    return open
  }

  return async (key) => {
    const { done, keys } = open ?? begin()
    keys.push(key)
    await done.catch((error) => {
      if (keys.length === 1) throw error
      return alone(key)
    })
  }
}

/** Waits until no more keys come after the first. */
async function lull(clock: Clock, keys: readonly string[]): Promise<void> {
  for (let [waits, seen] = [0, 1]; waits < MOST_WAITS; waits++, seen = keys.length) {
    await sleep(clock, GATHER_MS)
    if (keys.length === seen) return
  }
}
