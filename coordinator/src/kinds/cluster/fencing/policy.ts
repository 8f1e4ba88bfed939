/** Decides whether an Offline node may be powered off without an administrator. */
import { isDiskful, type Node, type Volume } from '@keelson/shared/model'
import { countByPhase, createSelection, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { replicasNewerThan } from '../../storage/replica/newer-data.ts'
import { connectedPeerOf } from '../../storage/replica/unreachable-node.ts'
import { workloadsReleasedBy } from '../node/confirm-off.ts'

/** Servers with much memory spend minutes in their firmware. */
const BOOT_MINUTES = 10

/** Nodes for which a fencer is or was configured. */
export const nodesWithBmc = createSelection(({ status }: Node) => status.power !== undefined)

/** Why an Offline node must not be fenced now; undefined if it may be. */
export function whyNotFence(state: StateView, node: Node, now: number): string | undefined {
  const { name } = node.meta
  if (!node.status.power?.automatic) return 'automatic fencing is disabled for it'
  if (isBooting(node, now)) return `it was powered on less than ${BOOT_MINUTES} minutes ago`
  if (exceedsOfflineLimit(state, name))
    return 'more than a third of all nodes are offline, which suggests a network failure'
  const peer = connectedPeer(state, name)
  if (peer !== undefined) return `${peer} still replicates with it, so only its agent may be down`
  // This spares drained nodes, which may be in the middle of a firmware update.
  const { volumes } = workloadsReleasedBy(state, name)
  if (!volumes.some((volume) => hasSurvivor(state, state.volumes.get(volume)!, name)))
    return 'it uses no volume that is known to be up to date on another node'
  return undefined
}

/**
 * Whether more than one node and more than a third are offline, counting `lost`. Fenced nodes count
 * too, so that a fault which follows its workload cannot power off the whole cluster.
 */
export function exceedsOfflineLimit(state: StateView, ...lost: readonly string[]): boolean {
  const counts = countByPhase(state.nodes)
  const offline = (counts.get('Offline') ?? 0) + lost.filter((node) => isOnline(state, node)).length
  const total = state.nodes.size - (counts.get('Pending') ?? 0)
  return offline > 1 && offline * 3 > total
}

/** Whether a user has powered the node on recently, and its agent has yet to reconnect. */
export function isBooting({ status }: Node, now: number): boolean {
  const poweredOnAt = status.power?.poweredOnAt
  if (poweredOnAt === undefined || Math.abs(now - poweredOnAt) > BOOT_MINUTES * 60_000) return false
  const ready = status.conditions.find(({ type }) => type === 'Ready')
  return !(ready?.status === 'True' && ready.lastTransitionAt > poweredOnAt)
}

/** Whether the coordinator or a DRBD peer is connected to the node. */
export function isNodeAlive(state: StateView, node: string): boolean {
  return isOnline(state, node) || connectedPeer(state, node) !== undefined
}

/** Whether another online node has all data of the volume. */
export function hasSurvivor(state: StateView, volume: Volume, node: string): boolean {
  return volume.status.replicas.some((replica) => {
    if (replica.node === node || !isDiskful(replica) || replica.phase === 'Deleting') return false
    const isCurrent =
      replica.replication?.disk === 'UpToDate' && stayedOnline(state, replica.node, node)
    return (
      isCurrent && replicasNewerThan(state, volume, replica).every((newer) => newer.node !== node)
    )
  })
}

/** A peer that was down while the node was Offline may have missed unreported writes. */
function stayedOnline({ nodes }: StateView, peer: string, node: string): boolean {
  const { offlineSince = Number.POSITIVE_INFINITY } = nodes.get(node)?.status ?? {}
  const ready = nodes.get(peer)?.status.conditions.find(({ type }) => type === 'Ready')
  return ready?.status === 'True' && ready.lastTransitionAt <= offlineSince
}

function connectedPeer(state: StateView, node: string): string | undefined {
  for (const volume of state.nodeIndex.volumesOn(node)) {
    const peer = connectedPeerOf(state, state.volumes.get(volume)!, node)
    if (peer !== undefined) return peer
  }
  return undefined
}
