/**
 * A controller's work queue. A key is processed by one worker at a time, and again if it was added
 * meanwhile. Failed keys are retried with backoff.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { backoffMs, type Clock, type Rng, type Timer } from '@keelson/shared/runtime'
import type { TimeSlicer } from './time-slicing.ts'

/** How keys are looked at. */
export interface QueueOptions {
  readonly clock: Clock
  readonly rng: Rng
  readonly signal: AbortSignal
  /** Most keys looked at side by side. */
  readonly concurrency: number
  /** Shared with all other work on this thread. */
  readonly turns: TimeSlicer
  /** Rereads the state and takes the missing steps; a returned number requeues after that delay. */
  look(key: string): Promise<number | undefined>
  /** Called on each failure, with the number of consecutive failures. */
  onFailure(key: string, error: KeelsonError, failures: number): void
}

/** Keys that wait. */
export interface Queue {
  /** Asks for a look soon; calls before it begins are one. */
  add(key: string): void
  /** The key whose attempts have failed for the longest time. */
  oldestFailure(): Failure | undefined
}

/** A key whose last attempt failed. */
export interface Failure {
  readonly key: string
  readonly error: KeelsonError
  /** When the first of its consecutive attempts failed. */
  readonly since: number
}

const RETRY = { initialMs: 500, maximumMs: 60_000 } as const

interface Entry {
  state: 'again' | 'running' | 'waiting'
  failures: number
  timer: Timer | undefined
}

/** An empty queue. */
export function createQueue(options: QueueOptions): Queue {
  const { clock, concurrency, onFailure, rng, signal, turns } = options
  const entries = new Map<string, Entry>()
  const failing = new Map<string, Failure>()
  const ready: string[] = []
  let running = 0

  function add(key: string): void {
    if (signal.aborted) return

    const entry = entries.get(key)
    if (entry?.state === 'running') entry.state = 'again'
    if (entry && !entry.timer) return

    entry?.timer?.cancel()
    entries.set(key, { state: 'waiting', failures: entry?.failures ?? 0, timer: undefined })
    ready.push(key)
    start()
  }

  function start(): void {
    while (running < concurrency && ready.length > 0 && !signal.aborted) {
      const later = turns()
      if (later) {
        void later.then(start)
        return
      }

      running++
      void run(ready.shift()!)
    }
  }

  async function run(key: string): Promise<void> {
    const entry = entries.get(key)!
    entry.state = 'running'

    let nextMs: number | undefined
    try {
      nextMs = await options.look(key)
      entry.failures = 0
      failing.delete(key)
    } catch (cause) {
      const error = KeelsonError.from(cause)
      failing.set(key, { key, error, since: failing.get(key)?.since ?? clock.now() })
      entry.failures++
      nextMs = backoffMs(entry.failures, RETRY, rng)
      if (!signal.aborted) onFailure(key, error, entry.failures)
    }

    running--

    const isAgain = (entry.state as Entry['state']) === 'again'
    // What failed and changed meanwhile still waits: the change may be its own.
    if (isAgain && entry.failures === 0) nextMs = 0
    if (nextMs === undefined) entries.delete(key)
    else if (!signal.aborted) entry.timer = clock.after(nextMs, () => add(key))

    start()
  }

  signal.addEventListener('abort', () => {
    for (const { timer } of entries.values()) timer?.cancel()
  })

  return { add, oldestFailure: () => failing.values().next().value }
}
