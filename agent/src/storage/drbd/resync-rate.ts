/**
 * Computes DRBD's resync rate options from the link speed, so that a resync can use a fast link.
 * Pure.
 */
import type { OptionTable } from './options.ts'

/** DRBD's default for `c-max-rate`. */
const DEFAULT_KIB_PER_SECOND = 100 * 1024
/** The rate that the largest `max-buffers` allows. */
const HIGHEST_KIB_PER_SECOND = 2560 * 1024
const BUFFER_KIB = 4
const REQUEST_ROUNDS_PER_SECOND = 10
const IN_FLIGHT_SECONDS = 0.004

/**
 * The DRBD options that let a resync use up to half of the link's bandwidth. Returns no options for
 * a slow or unknown link, which keeps DRBD's defaults.
 */
export function resyncOptions(linkSpeedMbps = 0): Pick<OptionTable, 'disk' | 'net'> {
  const linkKibPerSecond = (linkSpeedMbps * 1e6) / 8 / 1024
  const kibPerSecond = Math.min(Math.floor(linkKibPerSecond / 2), HIGHEST_KIB_PER_SECOND)
  if (kibPerSecond <= DEFAULT_KIB_PER_SECOND) return { disk: {}, net: {} }

  // DRBD requests resync data in rounds, and uses at most half of `max-buffers` in each. So the
  // buffers must hold twice the data of one round.
  const buffers = Math.ceil((2 * kibPerSecond) / REQUEST_ROUNDS_PER_SECOND / BUFFER_KIB)
  return {
    disk: {
      'c-max-rate': `${kibPerSecond}k`,
      'c-fill-target': `${Math.ceil(kibPerSecond * IN_FLIGHT_SECONDS)}k`,
    },
    net: { 'max-buffers': String(buffers) },
  }
}
