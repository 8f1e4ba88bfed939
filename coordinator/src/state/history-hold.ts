/**
 * Says whether the cluster is on hold, because its state lacks changes that nodes have seen, or
 * may lack them. See docs/explanation/cluster-history.md.
 */
import type { Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import type { NodeRecord } from './node-record.ts'
import { createSelection } from './selections.ts'
import type { VmRecord } from './vm-record.ts'

/** The nodes that have yet to be compared with a restored state, or that are ahead of the state. */
export const doubtedNodes = createSelection(
  ({ ahead, awaitsReport }: NodeRecord) => awaitsReport === true || ahead !== undefined,
)

/** Whether the cluster waits for the node only until that is offline, and then does without it. */
export function isAwaitedAfterReplay({ awaitsReport, missedRestore }: NodeRecord): boolean {
  return awaitsReport === true && missedRestore === true
}

/** Prefix of a condition that only 0.5.0 set, on each replica after a restore. */
export const UNCONFIRMED_REPLICA = 'UnconfirmedReplica.'

/** Whether 0.5.0 has marked the volume as having replicas that a restored state got wrong. */
export function hasOldRestoreMark({ status }: Volume): boolean {
  return status.conditions.some(({ reason, type }) => {
    if (reason !== 'Restored') return false
    if (/^(FormerPeer|UnrecordedWriter)\./.test(type)) return true

    // This one only kept Outdated replicas from being made UpToDate.
    const isOutdated = status.replicas.some(({ replication }) => replication?.disk === 'Outdated')
    return type.startsWith(UNCONFIRMED_REPLICA) && isOutdated
  })
}

const markedVolumes = createSelection(hasOldRestoreMark)
const markedVms = createSelection((vm: VmRecord) => Boolean(vm.recovery ?? vm.foundGuest))
const markedNodes = createSelection(
  (node: NodeRecord) => node.protectedData !== undefined || Boolean(node.unmanagedVms?.length),
)

/** Whether 0.5.0 has left a restore unfinished. Nothing but the hold guards its marks any more. */
export function hasUnfinishedRestore({ nodes, virtualMachines, volumes }: StateView): boolean {
  const marked = [markedNodes(nodes), markedVolumes(volumes), markedVms(virtualMachines)]
  return marked.some(({ length }) => length > 0)
}

/** Whether the coordinator may decide nothing that could collide with what it does not know. */
export function isClusterOnHold(state: StateView): boolean {
  const doubted = doubtedNodes(state.nodes)

  // One agent's word alone must not stop the failover of all other nodes.
  const isCorroborated = doubted.length > 1 || doubted.length === Math.max(1, state.nodes.size)
  return (
    isCorroborated ||
    doubted.some(({ ahead, awaitsReport }) => awaitsReport || ahead?.isProven) ||
    hasUnfinishedRestore(state)
  )
}

/** Why the node gets no orders; undefined if it does. */
export function whyNodeOnHold(state: StateView, node: string): string | undefined {
  if (state.table('node').get(node)?.ahead) {
    return "the coordinator's state is older than what this node has seen"
  }

  return isClusterOnHold(state)
    ? "the coordinator's state may be older than what other nodes have seen"
    : undefined
}
