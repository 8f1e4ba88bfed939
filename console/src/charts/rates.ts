/** Turns counters into rates. */
import type { ReadingPoint } from '@keelson/shared/model'

/**
 * The increase per second of all counters together. A point has the time of its interval, but can
 * be from any moment in it. The node's uptime from the same report gives the exact time, if known.
 */
export function summedRate(
  counters: readonly (readonly ReadingPoint[])[],
  uptime: readonly ReadingPoint[],
): readonly ReadingPoint[] {
  const uptimeAt = new Map(uptime.map(({ time, value }) => [time, value]))
  const sums = new Map<number, number>()

  for (const points of counters) {
    for (const [index, { time, value }] of points.entries()) {
      const before = points[index - 1]
      if (!before) continue

      const [from, to] = [uptimeAt.get(before.time), uptimeAt.get(time)]
      const seconds = from && to ? to - from : (time - before.time) / 1_000
      // A reboot resets both the counter and the uptime.
      if (value < before.value || seconds <= 0) continue

      sums.set(time, (sums.get(time) ?? 0) + (value - before.value) / seconds)
    }
  }

  return [...sums].sort(([a], [b]) => a - b).map(([time, value]) => ({ time, value }))
}
