/** Determines whether a node uses a volume, and whether an unreachable node is lost or fenced. */
import type { Replica, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import { replicationSettings } from '../replication/settings.ts'
import { isConnected } from './connections.ts'

/** Whether the node may write to the volume: it is attached, or has not finished detaching. */
export function isUsedOn({ status }: Volume, node: string): boolean {
  const localReplica = status.replicas.find((replica) => replica.node === node)
  const isAttached = status.attachments?.some((attachment) => attachment.node === node) ?? false
  const isDetaching = status.writers?.some((writer) => writer.node === node) ?? false
  return isAttached || isDetaching || localReplica?.replication?.role === 'Primary'
}

/**
 * Whether the node is offline and no peer replicates this volume with it. If only its agent is
 * down, the peers still see its replica, and the node is not lost.
 */
export function isNodeLost(state: StateView, volume: Volume, node: string): boolean {
  return !isOnline(state, node) && connectedPeerOf(state, volume, node) === undefined
}

/** An online node that reports a replication link to `node` for this volume. */
export function connectedPeerOf(
  state: StateView,
  { status }: Volume,
  node: string,
): string | undefined {
  const isConnectedPeer = (other: Replica) =>
    other.node !== node && isOnline(state, other.node) && isConnected(other, node)

  return status.replicas.find(isConnectedPeer)?.node
}

/** Whether the node has been offline for the healing delay, and is not in maintenance. */
export function isLongOffline(state: StateView, node: string, now: number): boolean {
  const { maintenanceUntil = now, offlineSince = now, phase } = state.nodes.get(node)?.status ?? {}
  if (now < maintenanceUntil) return false
  return phase === 'Offline' && now - offlineSince >= replicationSettings(state).healAfterMs
}

/** Whether the node was confirmed off and has not been seen since. */
export function isConfirmedOff(state: StateView, volume: Volume, node: string): boolean {
  return (
    currentOffConfirmation(state.nodes.get(node)) !== undefined && isNodeLost(state, volume, node)
  )
}
