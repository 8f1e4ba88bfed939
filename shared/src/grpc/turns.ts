/**
 * Connections and sessions take turns. Thousands that begin at once would all be done at the very
 * end, and nobody else would be served meanwhile.
 */
import { nextTick } from 'node:process'

/** How long those who wait have the thread, before it looks at timers and sockets again. */
const [LEAST_MS, MOST_MS] = [20, 200]

/** Each resolves in the order of asking; what the caller does until it next waits is its turn. */
export interface Turns {
  /** For who is in already. */
  next(): Promise<void>
  /** For who would bring more work: after all others, but one of them in any case. */
  last(): Promise<void>
}

type Queue = Set<() => void>

/** Turns on this thread. */
export function createTurns(now = () => performance.now()): Turns {
  const [inside, outside]: [Queue, Queue] = [new Set(), new Set()]
  /** When the next round was asked for; undefined while nobody waits. */
  let askedAt: number | undefined

  function ask(): void {
    askedAt = now()
    setImmediate(serve)
  }

  async function serve(): Promise<void> {
    // As long as all others took: the more are in, the longer their turns.
    const endsAt = now() + Math.min(MOST_MS, Math.max(LEAST_MS, now() - askedAt!))
    for (const queue of [inside, outside])
      for (const begin of queue) {
        queue.delete(begin)
        begin()
        // Comes when no promise has anything left to do.
        await new Promise((resolve) => queueMicrotask(() => nextTick(resolve)))
        if (now() >= endsAt) break
      }
    askedAt = undefined
    if (inside.size + outside.size > 0) ask()
  }

  const waitIn = (queue: Queue) => () =>
    new Promise<void>((begin) => {
      queue.add(begin)
      if (askedAt === undefined) ask()
    })
  return { next: waitIn(inside), last: waitIn(outside) }
}
