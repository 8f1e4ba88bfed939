/** Reads the LLDP neighbours of bond members from lldpd. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { queryLldpNeighbours } from '../../hardware/index.ts'
import type { Cabling } from './port-warnings.ts'
import type { SwitchBridge } from './switch.ts'

/** Cabling changes only by hand, and LLDP neighbors advertise every 30 s. */
const FRESH_MS = 60_000
const NOTHING: Cabling = new Map()

/** Reads the cabling on nodes whose bridges have bonds; empty if lldpd does not respond. */
export function createCablingReader(
  runner: CommandRunner,
  clock: Clock,
): (bridges: readonly SwitchBridge[], signal: AbortSignal) => Promise<Cabling> {
  let last: { readonly at: number; readonly cabling: Cabling } | undefined

  return async (bridges, signal) => {
    const hasBond = ({ ports, uid }: SwitchBridge) =>
      uid !== undefined && ports.some(({ links }) => links.length > 1)
    if (!bridges.some(hasBond)) return NOTHING

    if (last === undefined || clock.now() - last.at >= FRESH_MS) {
      const heard = await queryLldpNeighbours(runner, signal)
      last = { at: clock.now(), cabling: typeof heard === 'string' ? NOTHING : heard }
    }

    return last.cabling
  }
}
