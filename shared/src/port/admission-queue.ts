/**
 * Admits new connections and sessions in turn. Otherwise, thousands that start together would all
 * finish late and starve other work.
 */
import { nextTick } from 'node:process'

/** How long those who wait have the thread, before it looks at timers and sockets again. */
const ROUND_MS = 20

/** Each resolves in the order of asking; what the caller does until it next waits is its turn. */
export interface AdmissionQueue {
  /** For who is in already. */
  next(): Promise<void>
  /** For who would bring more work: after all others, but one of them in any case. */
  last(): Promise<void>
}

type Queue = Set<() => void>

/** Turns on this thread. */
export function createAdmissionQueue(now = () => performance.now()): AdmissionQueue {
  const [inside, outside]: [Queue, Queue] = [new Set(), new Set()]
  let isDue = false

  function ask(): void {
    isDue = true
    setImmediate(serve)
  }

  async function serve(): Promise<void> {
    const endsAt = now() + ROUND_MS
    for (const queue of [inside, outside]) {
      for (const begin of queue) {
        queue.delete(begin)
        begin()

        // Comes when no promise has anything left to do.
        await new Promise((resolve) => queueMicrotask(() => nextTick(resolve)))
        if (now() >= endsAt) break
      }
    }

    isDue = false
    if (inside.size + outside.size > 0) ask()
  }

  const waitIn = (queue: Queue) => () =>
    new Promise<void>((begin) => {
      queue.add(begin)
      if (!isDue) ask()
    })

  return { next: waitIn(inside), last: waitIn(outside) }
}
