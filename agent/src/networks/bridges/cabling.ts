/** Where the cables of bonds end, as lldpd has heard it. */
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { askNeighbours } from '../../hardware/index.ts'
import type { Cabling } from './port-warnings.ts'
import type { SwitchBridge } from './switch.ts'

/** Cables are moved by hand, and neighbours tell of themselves every 30 s. */
const FRESH_MS = 60_000
const NOTHING: Cabling = new Map()

/** Reads the cabling of hosts whose bridges have bonds; empty where lldpd does not answer. */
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
      const heard = await askNeighbours(runner, signal)
      last = { at: clock.now(), cabling: typeof heard === 'string' ? NOTHING : heard }
    }
    return last.cabling
  }
}
