/** Determines whether an unreachable node is lost, and whether it may still write to a volume. */
import { countedReplicas, isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { isMajority, needsQuorum, type StateView, votersOf } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import { replicationSettings } from '../replication/settings.ts'
import { isConnected } from './connections.ts'
import { mayHaveMissedWrites } from './missed-writes.ts'
import { mayWriteAlone } from './reported-quorum.ts'

/** Whether the node may write to the volume: it is attached, or has not finished detaching. */
export function isUsedOn({ status }: Volume, node: string): boolean {
  const own = status.replicas.find((replica) => replica.node === node)
  const attached = status.attachments?.some((one) => one.node === node) ?? false
  return attached || own?.replication?.role === 'Primary'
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
  const sees = (other: Replica) =>
    other.node !== node && isOnline(state, other.node) && isConnected(other, node)
  return status.replicas.find(sees)?.node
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

/** Whether a lost node may go on writing: it is not known to be off, and may have a majority. */
export function mayStillWrite(state: StateView, volume: Volume, node: string): boolean {
  if (!isUsedOn(volume, node) || volume.status.discardingNode === node) return false
  return !isConfirmedOff(state, volume, node) && !lacksMajority(state, volume, node)
}

/**
 * Whether the node cannot write, because it needs quorum and more than half of the votes are known
 * to be elsewhere. It needs quorum only if it knows every voter: its last report lists its
 * configured peers.
 */
export function lacksMajority(state: StateView, volume: Volume, node: string): boolean {
  const replicas = countsMoveTarget(state, volume, node)
    ? volume.status.replicas
    : countedReplicas(volume)
  const known = { ...volume, status: { ...volume.status, replicas } }
  const own = replicas.find((one) => one.node === node)
  const { replication } = { ...own, ...own?.lastWords }
  if (!own || !replication || !needsQuorum(state, known) || !isNodeLost(state, volume, node))
    return false
  if (mayWriteAlone(state, known, own)) return false
  const votes = votersOf(state, known)
  const others = votes.filter((one) => one !== own)
  const told = new Set(replication.peers.map((peer) => peer.node))
  if (!others.every((one) => told.has(one.node))) return false
  // One without data is connected to data only: other votes say nothing of it.
  const counted = isDiskful(own) ? votes : votes.filter(isDiskful)
  const elsewhere = counted.filter((one) => one !== own && isElsewhere(state, one, node))
  return isMajority(elsewhere.length, counted.length)
}

/**
 * Whether a move's target, such as the former tiebreaker, votes against the node. The node may have
 * the configuration from before or after the move began. It has quorum in neither if it knows the
 * target, has quorum enabled and is cut off from every voter.
 */
function countsMoveTarget(state: StateView, volume: Volume, node: string): boolean {
  const own = volume.status.replicas.find((one) => one.node === node)
  const { replication } = { ...own, ...own?.lastWords }
  if (!volume.status.move || replication?.quorum === undefined) return false
  const isKnown = (one: Replica): boolean =>
    replication.peers.some((peer) => peer.node === one.node)
  return votersOf(state, volume).every(
    (one) => one === own || (isKnown(one) && isElsewhere(state, one, node)),
  )
}

/** Whether a replica is online, Ready, and has not even reached Connected with the node. */
function isElsewhere(state: StateView, replica: Replica, node: string): boolean {
  const { phase, replication } = replica
  // A rebooted replica and a tiebreaker are two votes of three, yet DRBD gives them no quorum.
  if (isDiskful(replica) && replication?.quorum === false) return false
  if (mayHaveMissedWrites(replica)) return false
  const link = replication?.peers.find((peer) => peer.node === node)
  return isOnline(state, replica.node) && phase === 'Ready' && link?.connection !== 'Connected'
}
