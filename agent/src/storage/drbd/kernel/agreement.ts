/**
 * Detects connected DRBD replicas that disagree on their disk state or have leftover out-of-sync
 * blocks, as far as one node can tell. Pure.
 */
import { isLinked } from '@keelson/shared/model'
import type { KernelPeer, KernelResource } from './state.ts'

/**
 * Finds a peer whose disk state is "disputed": this UpToDate node sees it as Inconsistent, while
 * the peer may see itself as UpToDate. The sign is a connected, Inconsistent peer that gets no
 * resync from this node, and has no third node to get one from.
 *
 * On DRBD 8.4, such a peer misses writes unnoticed: DRBD neither sends it the writes, nor starts a
 * new data generation that would reveal them later.
 */
export function findDisputedPeer(kernel: KernelResource | undefined): KernelPeer | undefined {
  if (kernel?.device?.disk !== 'UpToDate') return undefined

  const maySupplyData = ({ disk, role }: KernelPeer): boolean =>
    disk === 'UpToDate' || role === 'Primary'

  return kernel.peers.find(
    (peer) =>
      peer.replication === 'Established' &&
      peer.disk === 'Inconsistent' &&
      !kernel.peers.some((other) => other !== peer && maySupplyData(other)),
  )
}

/**
 * If the local disk is behind and no resync is running, returns the peer to resync from. DRBD 9 can
 * get stuck like this if its source is a secondary that itself receives writes from a primary (an
 * "unstable" source).
 */
export function findIdleSyncSource(kernel: KernelResource): KernelPeer | undefined {
  const { peers } = kernel
  const isIdle = peers.every(({ replication }) => ['Established', 'Off'].includes(replication))
  if (!isIdle || !needsResync(kernel)) return undefined

  const sources = peers.filter(
    ({ disk, replication }) => disk === 'UpToDate' && replication === 'Established',
  )

  // Prefer the primary, because a resync from a secondary could end the same way again.
  return sources.find(({ role }) => role === 'Primary') ?? sources[0]
}

/**
 * The peer that a secondary waits for in vain. After the loss of its primary, DRBD 9.3.5 keeps the
 * disk Consistent until each peer has announced the same loss, which one that had lost that primary
 * earlier never does. A frozen primary does not take back a Consistent peer.
 */
export function findAwaitedPeer({ device, peers, role }: KernelResource): KernelPeer | undefined {
  const hasPrimary = role === 'Primary' || peers.some((peer) => peer.role === 'Primary')
  if (device?.disk !== 'Consistent' || hasPrimary || peers.every(isLinked)) return undefined

  return peers.find(({ disk, replication }) => disk === 'UpToDate' && replication === 'Established')
}

/** Whether the local disk is behind, and a resync could make it UpToDate. */
function needsResync({ device, peers }: KernelResource): boolean {
  if (device?.disk === 'Inconsistent') return true
  if (device?.disk !== 'Consistent' && device?.disk !== 'Outdated') return false

  // DRBD keeps a disk in these states on purpose while the primary may be out of its reach.
  return peers.some(({ role }) => role === 'Primary') || peers.every(isLinked)
}

/** Whether a connection to an UpToDate peer has blocks marked out of sync, and no resync. */
export function isOutOfSyncWithoutResync({
  disk,
  outOfSyncBytes,
  replication,
}: KernelPeer): boolean {
  return replication === 'Established' && disk === 'UpToDate' && outOfSyncBytes > 0
}

/**
 * Whether the marks between two secondaries are only left over from a resync. Both get each write
 * of the primary, and a block that one of them lacks is marked toward that primary too. DRBD
 * keeps such marks wherever the primary wrote during a resync, so a reconnect would leave new ones.
 */
export function hasLeftoverMarks({ peers, role }: KernelResource, peer: KernelPeer): boolean {
  if (role !== 'Secondary' || peer.role !== 'Secondary') return false
  if (!isOutOfSyncWithoutResync(peer) || !peer.isUnverified) return false

  return peers.some(
    (other) =>
      other.role === 'Primary' && other.disk === 'UpToDate' && other.replication === 'Established',
  )
}

/**
 * Whether a reconnect may clear blocks that are marked out of sync with an UpToDate peer. DRBD then
 * copies from whichever node is Primary, even if the other node has the good data. Between two
 * secondaries, it copies nothing.
 */
export function canClearOutOfSyncBlocks(kernel: KernelResource, peer: KernelPeer): boolean {
  // If an online verify has run, it may have marked the blocks, and either copy may be the bad one.
  const mayBeMarkedByVerify = !peer.isUnverified
  if (!isOutOfSyncWithoutResync(peer) || mayBeMarkedByVerify) return false

  // A sole primary has the newest data. Disconnecting two primaries would cause a split brain.
  if (kernel.role === 'Primary') return peer.role !== 'Primary'

  // This node is Secondary, so its blocks may be overwritten. That is safe if the peer has every
  // write that this node made while it was Primary.
  if (!peer.mayLackLocalWrites) return true

  // Otherwise the peer must be Secondary too, so that the reconnect overwrites nothing. The marks
  // are then taken for leftovers, which DRBD 9 keeps for writes that both got from a third node.
  const hasThirdNode = kernel.peers.length > 1
  return peer.role !== 'Primary' && hasThirdNode
}
