/**
 * Detects flapping network links. A flapping link is reported once, with a count, so that the
 * inventory and the node's history do not change with each carrier loss.
 */
import { HEALTH_LIMITS } from '@keelson/shared/hardware'
import type { NetworkLink } from '@keelson/shared/model'
import type { CounterHistory } from '../counter-history.ts'
import { type SysReader, uint } from '../sysfs/index.ts'

const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS
/** Who misses a cable for longer has taken it out. */
const MISSED_MS = 7 * DAY_MS
/** Reporting thresholds, so that not every link loss causes a report. */
const COUNTS = [5, 10, 20, 50, 100, 200, 500, 1_000] as const

const counterOf = (name: string) => `link ${name}`
const carrierOf = (name: string) => `carrier of ${name}`
/** The carrier goes and comes again: two changes are one loss. */
const lossesWithin = (history: CounterHistory, name: string, windowMs: number) =>
  Math.floor(history.grownWithin(counterOf(name), windowMs) / 2)

/** Records a link's current state. */
export function recordLinkState(
  reader: SysReader,
  history: CounterHistory,
  { carrier, name }: NetworkLink,
): void {
  history.note(counterOf(name), uint(reader.text(`/sys/class/net/${name}/carrier_changes`)))
  if (carrier) history.mark(carrierOf(name))
}

/** How often a link went away within an hour. */
export const lossesWithinHour = (history: CounterHistory, name: string) =>
  lossesWithin(history, name, HOUR_MS)

/** Whether a link repeatedly loses its carrier. */
export const isLinkFlapping = (history: CounterHistory, name: string) =>
  lossesWithinHour(history, name) >= HEALTH_LIMITS.linkLossesPerHour

/** How often it did so within a day, "20 times or more". */
export function describeLosses(history: CounterHistory, name: string): string {
  const losses = lossesWithin(history, name, DAY_MS)
  return `${COUNTS.findLast((count) => count <= losses) ?? COUNTS[0]} times or more`
}

/** Whether a link without a carrier had one within a week. */
export const hadCarrierRecently = (history: CounterHistory, { carrier, name }: NetworkLink) =>
  carrier === false && history.seenWithin(carrierOf(name), MISSED_MS)
