/** Gathers what the nodes of a cluster on hold say about their last orders and their effects. */
import type {
  DesiredReplica,
  DesiredState,
  ObservedItem,
  ObservedReplica,
  ReplicationState,
} from '@keelson/shared/model'
import { validFields } from '@keelson/shared/node-items'
import {
  doubtedNodes,
  hasUnfinishedRestore,
  isClusterOnHold,
  type StateView,
} from '../../../state/index.ts'

/** What a connected node on hold has reported. */
export interface LedgerReport {
  /** The summary of its last desired state; of generation 0 if it has none. */
  readonly orders: DesiredState
  readonly replicas: ReadonlyMap<string, ObservedReplica>
  readonly items: ReadonlyMap<string, ObservedItem>
}

/** A replica or client that a node was last told to have. */
export interface FoundReplica {
  readonly node: string
  readonly order: DesiredReplica
  readonly replication: ReplicationState | undefined
}

/** A VM that a node was last told to have, or has yet to remove. */
export interface FoundGuest {
  readonly node: string
  readonly uid: string
  readonly name: string
  readonly isRunning: boolean
  /** It is not on its way to or from the node. */
  readonly isSettled: boolean
  readonly starts: number
  readonly volumes: readonly string[]
  readonly macAddresses: readonly string[]
}

/** The facts from which a decision follows. */
export interface Survey {
  /**
   * Whether the state as a whole is out of date. Otherwise the cluster has continued without the
   * nodes that are ahead: they missed an earlier restore, or one is alone with an unproven claim.
   */
  readonly isStateOld: boolean
  /** The nodes that are ahead, or may be. */
  readonly doubted: ReadonlySet<string>
  /** Those of them that have no report. */
  readonly absent: ReadonlySet<string>
  /** The nodes that those in doubt replicate with, but that the state lacks. */
  readonly unknown: ReadonlySet<string>
  readonly reports: ReadonlyMap<string, LedgerReport>
  /** By the UID of their content. */
  readonly replicas: ReadonlyMap<string, readonly FoundReplica[]>
  /** By the UID of their VM. */
  readonly guests: ReadonlyMap<string, readonly FoundGuest[]>
}

/** Combines the reports of the connected nodes with the marks in the state. */
export function surveyNodes(state: StateView, reports: ReadonlyMap<string, LedgerReport>): Survey {
  const marked = doubtedNodes(state.nodes)
  const isUnfinished = hasUnfinishedRestore(state)
  const isFirst = marked.some((node) => node.awaitsReport || !node.missedRestore)
  const isStateOld = isUnfinished || (isFirst && isClusterOnHold(state))

  // After a rollback that nothing has marked, any silent node may be ahead as well.
  const isSilent = (name: string): boolean =>
    !reports.has(name) && state.nodes.get(name)?.status.phase !== 'Pending'

  const others = state.nodes.sortedIds().filter((name) => isUnfinished || isSilent(name))
  const doubted = new Set([...marked.map(({ meta }) => meta.name), ...(isStateOld ? others : [])])

  const sorted = [...reports].sort(([a], [b]) => (a < b ? -1 : 1))
  const replicas = sorted.flatMap(([node, report]) => replicasOn(node, report))
  const guests = sorted.flatMap(([node, report]) =>
    guestsOn(node, report).concat(unmanagedGuestsOn(state, node)),
  )

  const peers = replicas
    .filter(({ node }) => isStateOld && doubted.has(node))
    .flatMap(({ order }) => order.replication?.peers.map(({ node }) => node) ?? [])

  return {
    isStateOld,
    unknown: new Set(peers.filter((name) => !state.nodes.has(name)).sort()),
    doubted,
    absent: new Set([...doubted].filter((name) => !reports.has(name)).sort()),
    reports,
    replicas: Map.groupBy(replicas, ({ order }) => order.volumeUid),
    guests: Map.groupBy(guests, ({ uid }) => uid),
  }
}

function replicasOn(node: string, { orders, replicas }: LedgerReport): FoundReplica[] {
  return orders.replicas
    .filter(({ intent }) => intent === 'Present')
    .map((order) => ({ node, order, replication: replicas.get(order.volumeUid)?.replication }))
}

function guestsOn(node: string, { items, orders }: LedgerReport): FoundGuest[] {
  return (orders.items ?? []).flatMap(({ intent, kind, spec, uid }): FoundGuest | [] => {
    const observed = items.get(uid)
    if (kind !== 'machine' || (intent === 'Absent' && observed?.phase === 'Absent')) return []

    const { state = 'Stopped' } = validFields('machine', 'status', observed?.status)
    const summary = validFields('machine', 'summary', spec)
    const { macAddresses = [], name = uid, starts = 0, volumes = [] } = summary
    const isSettled = intent === 'Present' && state !== 'Arriving' && state !== 'Migrating'
    const isRunning = state === 'Running' || state === 'Migrating' || state === 'Stopping'
    return { node, uid, name, isRunning, isSettled, starts, volumes, macAddresses }
  })
}

/** After a restore by 0.5.0, these are in no ledger. */
function unmanagedGuestsOn(state: StateView, node: string): FoundGuest[] {
  const unknown = { isRunning: true, isSettled: false, starts: 0, volumes: [], macAddresses: [] }
  const { unmanagedVms = [] } = state.table('node').get(node) ?? {}
  return unmanagedVms.map(({ name, uid }) => ({ ...unknown, node, uid, name: name || uid }))
}
