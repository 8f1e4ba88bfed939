/**
 * Tracks the recent growth of lifetime error counters, because health depends on new errors rather
 * than old ones. Pure; the history is small enough to persist across restarts.
 */

/** What is remembered of one counter. */
export interface CounterGrowth {
  /** Its last value. */
  readonly value: number
  /** Since when it is watched. */
  readonly since: number
  /** When it grew and by how much, the oldest first. */
  readonly steps: readonly (readonly [at: number, by: number])[]
}

/** The longest time anybody asks about. */
const KEPT_MS = 24 * 3_600_000
/** Growth within this time is one step, which bounds the log. */
const STEP_MS = 600_000

/**
 * A counter's history after another sample. A value below the last means that the counter was
 * reset. Returns the same object if nothing changed.
 */
export function updateCounterGrowth(
  known: CounterGrowth | undefined,
  value: number,
  now: number,
): CounterGrowth {
  if (known === undefined) return { value, since: now, steps: [] }

  const steps = known.steps.filter(([at]) => now - at < KEPT_MS)
  const by = value - known.value
  if (by === 0) return steps.length === known.steps.length ? known : { ...known, steps }
  if (by < 0) return { ...known, value, steps }

  const last = steps.at(-1)
  if (last !== undefined && now - last[0] < STEP_MS) {
    steps[steps.length - 1] = [last[0], last[1] + by]
  } else {
    steps.push([now, by])
  }

  return { ...known, value, steps }
}

/** How much a counter grew within the time before now; 0 for one that is not known. */
export function grownWithin(
  known: CounterGrowth | undefined,
  windowMs: number,
  now: number,
): number {
  const recent = known?.steps.filter(([at]) => now - at < windowMs) ?? []
  return recent.reduce((sum, [, by]) => sum + by, 0)
}
