/** Builds the node's status reports for networks, ports, routers and security groups. */

import type { DesiredItem } from '@keelson/shared/model'
import { type ItemReport, type ItemStatus, specField } from '@keelson/shared/node-items'
import type { DesiredNetworking, NetworkKind } from './desired-state.ts'
import { REST } from './write.ts'

/** The observed network state of the node. */
export interface ObservedNetworking {
  /** Items whose current version all of the node's daemons have applied. */
  readonly settled: ReadonlySet<DesiredItem>
  /** Uids of ports that something is plugged into. */
  readonly plugged: ReadonlySet<string>
  /** Bridges that items need and that are not there, by the uids of the items. */
  readonly missing: ReadonlyMap<string, string>
  /** Ends of guests that do not answer their load balancers, by the uids of routers. */
  readonly silent: ReadonlyMap<string, readonly string[]>
  /** Why a database refuses the changes of a network or router, by its UID. */
  readonly refused: ReadonlyMap<string, string>
  /** The daemons have been busy for so long that something is wrong with them. */
  readonly isLate: boolean
}

/** The state before anything is observed. */
export const NO_OBSERVED_NETWORKING: ObservedNetworking = {
  settled: new Set(),
  plugged: new Set(),
  missing: new Map(),
  silent: new Map(),
  refused: new Map(),
  isLate: false,
}

const LATE = 'OVN has not applied the configuration: see journalctl -t ovn-northd -t ovn-controller'

/** Undefined for a port on another node, which that node reports. */
export function buildNetworkItemReport(
  item: DesiredItem,
  { refusals, unreached }: Pick<DesiredNetworking, 'refusals' | 'unreached'>,
  known: ObservedNetworking,
  node: string,
): ItemReport<NetworkKind> | undefined {
  const { intent, kind, spec, uid } = item
  const { isLate, missing, refused, settled } = known
  if (kind === 'port' && specField('port', spec, 'node') !== node) return undefined

  const status = kind === 'port' ? portStatus(item, known) : routerStatus(item, known)
  const refusal = refusals.get(uid) ?? unreached.get(uid) ?? refused.get(partOf(item))
  if (refusal !== undefined) return { phase: 'Failed', message: refusal, status }

  const bridge = missing.get(uid)
  if (bridge !== undefined) {
    const message = `there is no bridge ${bridge} yet`
    return { phase: 'Pending', message, status }
  }

  if (!settled.has(item)) {
    const usual = intent === 'Absent' ? 'being removed' : 'being set up'
    return { phase: 'Pending', message: isLate ? LATE : usual, status }
  }

  return { phase: intent === 'Absent' ? 'Absent' : 'Ready', message: '', status }
}

/** The UID under which an item's rows are written. */
function partOf({ intent, kind, spec, uid }: DesiredItem): string {
  if (kind === 'port') return specField('port', spec, 'network') ?? uid
  return kind === 'router' && intent === 'Absent' ? REST.uid : uid
}

function portStatus(
  { intent, uid }: DesiredItem,
  { plugged }: ObservedNetworking,
): ItemStatus<'port'> {
  return intent === 'Present' ? { plugged: plugged.has(uid) } : {}
}

/** Empty for networks and security groups. */
function routerStatus({ uid }: DesiredItem, { silent }: ObservedNetworking): ItemStatus<'router'> {
  return silent.get(uid)?.length ? { silent: silent.get(uid) } : {}
}
