/**
 * Computes DRBD's resync rate options from the link speed, so that a resync can use a fast link.
 * Pure.
 */
import type { OptionTable } from './options.ts'

/** DRBD's default for `c-max-rate`. */
const DEFAULT_KIB_PER_SECOND = 100 * 1024
/** The largest `c-max-rate` and `max-buffers` that DRBD accepts. */
const HIGHEST_KIB_PER_SECOND = 4096 * 1024
const MOST_BUFFERS = 131_072
const BUFFER_KIB = 4
const REQUEST_ROUNDS_PER_SECOND = 10
/** Several times the round trip of a LAN, also through WireGuard. */
const IN_FLIGHT_SECONDS = 0.004

/**
 * The DRBD options that let a resync use the link's full bandwidth. Returns no options for a slow
 * or unknown link, which keeps DRBD's defaults.
 */
export function resyncOptions(linkSpeedMbps = 0): Pick<OptionTable, 'disk' | 'net'> {
  const linkKibPerSecond = (linkSpeedMbps * 1e6) / 8 / 1024
  const kibPerSecond = Math.min(Math.floor(linkKibPerSecond), HIGHEST_KIB_PER_SECOND)
  if (kibPerSecond <= DEFAULT_KIB_PER_SECOND) return { disk: {}, net: {} }

  // DRBD requests resync data in rounds. The buffers hold twice the data of one, because DRBD 8.4
  // uses at most half of them, and on DRBD 9 the rest is left for the volume's writes.
  const buffers = Math.ceil((2 * kibPerSecond) / REQUEST_ROUNDS_PER_SECOND / BUFFER_KIB)
  return {
    disk: {
      'c-max-rate': `${kibPerSecond}k`,
      'c-fill-target': `${Math.ceil(kibPerSecond * IN_FLIGHT_SECONDS)}k`,
    },
    net: { 'max-buffers': String(Math.min(buffers, MOST_BUFFERS)) },
  }
}
