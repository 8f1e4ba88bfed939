import { type Clock, sleep } from '@keelson/shared/runtime'

/**
 * Gives some of what there is at each call, and at the next one those behind them, so that what
 * takes long holds nobody up. Where it begins does not matter.
 */
export function takeTurns<T>(most: number): (all: readonly T[]) => readonly T[] {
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

/** What `look` finds in all the things, of which there may be too many for one turn. */
export async function findInTurns<T, U>(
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
