/** What is known of a host that does not answer: whether it is gone, and whether it may write. */
import { countedReplicas, isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { needsQuorum, type StateView, votersOf } from '../../state/index.ts'
import { isOnline, offWord } from '../common/lookup.ts'
import { replicationSettings } from '../replication/settings.ts'
import { isConnected } from './newer-data.ts'
import { mayWriteAlone } from './reported-quorum.ts'

/** Whether the volume may be written on the host: it has leave, or has not let go yet. */
export function isUsedOn({ status }: Volume, node: string): boolean {
  const own = status.replicas.find((replica) => replica.node === node)
  const attached = status.attachments?.some((one) => one.node === node) ?? false
  return attached || own?.replication?.role === 'Primary'
}

/**
 * Whether the host is gone as far as this volume goes. An agent may be silent while its host lives:
 * then the other hosts still see its replica.
 */
export function isHostLost(state: StateView, volume: Volume, node: string): boolean {
  return !isOnline(state, node) && witnessOf(state, volume, node) === undefined
}

/** A host that is online and exchanges data of the volume with that one. */
export function witnessOf(state: StateView, { status }: Volume, node: string): string | undefined {
  const sees = (other: Replica) =>
    other.node !== node && isOnline(state, other.node) && isConnected(other, node)
  return status.replicas.find(sees)?.node
}

/** Whether the host has been silent for so long that it is not waited for. */
export function isGoneForLong(state: StateView, node: string, now: number): boolean {
  const { maintenanceUntil = now, offlineSince = now, phase } = state.nodes.get(node)?.status ?? {}
  if (now < maintenanceUntil) return false
  return phase === 'Offline' && now - offlineSince >= replicationSettings(state).healAfterMs
}

/** Whether somebody has said that the host is off, and nobody has seen it since. */
export function isOff(state: StateView, volume: Volume, node: string): boolean {
  return offWord(state.nodes.get(node)) !== undefined && isHostLost(state, volume, node)
}

/** Whether a lost host may go on writing: it is not known to be off, and may have a majority. */
export function mayStillWrite(state: StateView, volume: Volume, node: string): boolean {
  if (!isUsedOn(volume, node) || volume.status.discardingNode === node) return false
  return !isOff(state, volume, node) && !lacksMajority(state, volume, node)
}

/**
 * Whether the host cannot write, because it needs a majority and more than half of the votes are
 * known to be elsewhere. It needs one only if it has heard of every vote: its last words name the
 * hosts it was told of. A replica that joins by a move does not count before that is over.
 */
export function lacksMajority(state: StateView, volume: Volume, node: string): boolean {
  const known = { ...volume, status: { ...volume.status, replicas: countedReplicas(volume) } }
  const own = known.status.replicas.find((one) => one.node === node)
  const { replication } = { ...own, ...own?.lastWords }
  if (!own || !replication || !needsQuorum(state, known) || !isHostLost(state, volume, node))
    return false
  if (mayWriteAlone(state, known, own)) return false
  const votes = votersOf(state, known)
  const others = votes.filter((one) => one !== own)
  const told = new Set(replication.peers.map((peer) => peer.node))
  if (!others.every((one) => told.has(one.node))) return false
  // One without data is connected to data only: other votes say nothing of it.
  const counted = isDiskful(own) ? votes : votes.filter(isDiskful)
  const elsewhere = counted.filter((one) => one !== own && isElsewhere(state, one, node))
  return elsewhere.length * 2 > counted.length
}

/** Whether a replica is there, whole, and not even on its way to a connection with the host. */
function isElsewhere(state: StateView, replica: Replica, node: string): boolean {
  const { phase, replication } = replica
  // A rebooted replica and a tie-breaker are two votes of three, yet DRBD gives them no quorum.
  if (isDiskful(replica) && replication?.quorum === false) return false
  const link = replication?.peers.find((peer) => peer.node === node)
  return isOnline(state, replica.node) && phase === 'Ready' && link?.connection !== 'Connected'
}
