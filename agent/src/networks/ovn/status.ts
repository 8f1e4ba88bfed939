/** How items fare, as the coordinator is told. */
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import type { Wanted } from './desired-state.ts'
import type { PortSpec } from './spec.ts'

/** What is known of the host. */
export interface Known {
  /** Items that all of the host's daemons have carried out as they are now. */
  readonly settled: ReadonlySet<DesiredItem>
  /** Uids of ports that something is plugged into. */
  readonly plugged: ReadonlySet<string>
  /** Bridges that items need and that are not there, by the uids of the items. */
  readonly missing: ReadonlyMap<string, string>
  /** Ends of guests that do not answer their load balancers, by the uids of routers. */
  readonly silent: ReadonlyMap<string, readonly string[]>
  /** The daemons have been busy for so long that something is wrong with them. */
  readonly isLate: boolean
}

/** Nothing is known of a host. */
export const NOTHING_KNOWN: Known = {
  settled: new Set(),
  plugged: new Set(),
  missing: new Map(),
  silent: new Map(),
  isLate: false,
}

const LATE = 'OVN has not applied the configuration: see journalctl -t ovn-northd -t ovn-controller'

/** How an item fares; undefined for a port of another host, which that one tells. */
export function fateOf(
  item: DesiredItem,
  { refusals, unreached }: Pick<Wanted, 'refusals' | 'unreached'>,
  { isLate, missing, plugged, settled, silent }: Known,
  node: string,
): ObservedItem | undefined {
  const { intent, kind, spec, uid } = item
  const isPort = kind === 'port'
  if (isPort && (spec as PortSpec).node !== node) return undefined
  const ends = silent.get(uid) ?? []
  const status = {
    ...(isPort && intent === 'Present' && { plugged: plugged.has(uid) }),
    ...(ends.length > 0 && { silent: ends }),
  }
  const refusal = refusals.get(uid) ?? unreached.get(uid)
  if (refusal !== undefined) return { kind, uid, phase: 'Failed', message: refusal, status }
  const bridge = missing.get(uid)
  if (bridge !== undefined) {
    const message = `there is no bridge ${bridge} yet`
    return { kind, uid, phase: 'Pending', message, status }
  }
  if (!settled.has(item)) {
    const usual = intent === 'Absent' ? 'being removed' : 'being set up'
    return { kind, uid, phase: 'Pending', message: isLate ? LATE : usual, status }
  }
  return { kind, uid, phase: intent === 'Absent' ? 'Absent' : 'Ready', message: '', status }
}
