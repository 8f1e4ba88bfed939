/** Splits a controller's work into batches, so that large tables do not block the event loop. */
import { type Clock, sleep } from '@keelson/shared/runtime'

/** Each call returns the next batch of items. The starting point is arbitrary. */
export function createRoundRobin<T>(most: number): (all: readonly T[]) => readonly T[] {
  let next = 0

  return (all) => {
    if (next >= all.length) next = 0

    const turn = all.slice(next, next + most)
    next += most
    return turn
  }
}

/** Things looked at before others get their turn: some milliseconds. */
const AT_ONCE = 2_000

/** Collects the results of `look` for all items, yielding between batches. */
export async function findInBatches<T, U>(
  clock: Clock,
  all: readonly T[],
  look: (some: readonly T[]) => readonly U[],
): Promise<U[]> {
  const found: (readonly U[])[] = []
  for (let from = 0; from < all.length; from += AT_ONCE) {
    if (from > 0) await sleep(clock, 0)

    found.push(look(all.slice(from, from + AT_ONCE)))
  }

  return found.flat()
}
