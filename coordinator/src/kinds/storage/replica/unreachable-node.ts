/** Determines whether a node uses a volume, and whether an unreachable node is lost or fenced. */
import type { Replica, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import { replicationSettings } from '../replication/settings.ts'
import { isConnected } from './connections.ts'
import { isReporting } from './epochs.ts'

/** Whether the node may write to the volume: it is attached, or has not finished detaching. */
export function isUsedOn({ status }: Volume, node: string): boolean {
  const own = status.replicas.find((replica) => replica.node === node)
  const attached = status.attachments?.some((one) => one.node === node) ?? false
  const isDetaching = status.writers?.some((one) => one.node === node && one.stage === 'Detaching')

  return attached || isDetaching || own?.replication?.role === 'Primary'
}

/**
 * Whether the node is gone as far as this volume goes. An agent may be silent while its node lives:
 * then the other nodes still see its replica.
 */
export function isNodeLost(state: StateView, volume: Volume, node: string): boolean {
  return !isOnline(state, node) && connectedPeerOf(state, volume, node) === undefined
}

/** A node that is online and exchanges data of the volume with that one. */
export function connectedPeerOf(
  state: StateView,
  { status }: Volume,
  node: string,
): string | undefined {
  // The DRBD state of a replica is no longer updated once its deletion has been requested.
  const sees = (other: Replica) =>
    other.node !== node &&
    other.phase !== 'Deleting' &&
    isOnline(state, other.node) &&
    isConnected(other, node)

  return status.replicas.find(sees)?.node
}

/**
 * Whether its peers have lost a replica that has not reported this itself. Its node may be dead,
 * although it counts as online until its heartbeat is overdue.
 */
export function hasVanished(state: StateView, volume: Volume, own: Replica): boolean {
  return (
    connectedPeerOf(state, volume, own.node) === undefined &&
    volume.status.replicas.some((peer) => isLostBy(state, own, peer))
  )
}

/** Whether a peer's later report denies the connection that the replica last reported. */
export function isLostBy(state: StateView, own: Replica, peer: Replica): boolean {
  const isLater = isReporting(state, peer) && (peer.reportedAt ?? 0) > (own.reportedAt ?? 0)
  if (!isLater || !peer.replication) return false

  return isConnected(own, peer.node) && !isConnected(peer, own.node)
}

/** Whether the node has been offline too long to wait for. */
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
