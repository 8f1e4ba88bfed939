/**
 * Connections take turns. Thousands that shake hands at once would all be done at the very end,
 * and nobody else would be served meanwhile.
 */

/** Work of one turn of the event loop: about a millisecond each, with what follows from it. */
const [LEAST, MOST] = [8, 48]

/** Work in the order in which it came; what is `nearlyDone` goes before all that is not. */
export function createTurns(
  now = () => performance.now(),
): (work: () => void, nearlyDone: boolean) => void {
  const [first, later] = [new Set<() => void>(), new Set<() => void>()]
  /** When the next turn was asked for; undefined while nothing waits. */
  let askedAt: number | undefined

  function ask(): void {
    askedAt = now()
    setImmediate(turn)
  }

  function turn(): void {
    // As long as all others took: the more are in, the longer their turns.
    let left = Math.min(MOST, Math.max(LEAST, Math.floor(now() - askedAt!)))
    for (const queue of [first, later])
      for (const work of queue) {
        if (left-- <= 0) break
        queue.delete(work)
        work()
      }
    askedAt = undefined
    if (first.size + later.size > 0) ask()
  }

  return (work, nearlyDone) => {
    ;(nearlyDone ? first : later).add(work)
    if (askedAt === undefined) ask()
  }
}
