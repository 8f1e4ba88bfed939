/**
 * Detects connected DRBD replicas that disagree on their disk state or have leftover out-of-sync
 * blocks, as far as one node can tell. Pure.
 */
import type { KernelPeer, KernelResource } from './state.ts'

/**
 * A connected peer that this node considers Inconsistent, although no resync is running and no
 * third node could be its source. The peer may consider itself UpToDate. DRBD 8.4 sends it no
 * writes, and does not start a new data generation for them.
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
 * The peer that an Inconsistent replica should resync from, if no resync is running. DRBD 9 keeps a
 * disk Inconsistent after a resync from an unstable source, and does not always start another.
 */
export function findIdleSyncSource({ device, peers }: KernelResource): KernelPeer | undefined {
  const isIdle = peers.every(({ replication }) => ['Established', 'Off'].includes(replication))
  if (device?.disk !== 'Inconsistent' || !isIdle) return undefined

  const sources = peers.filter(
    ({ disk, replication }) => disk === 'UpToDate' && replication === 'Established',
  )

  // A secondary is an unstable source while another node is primary.
  return sources.find(({ role }) => role === 'Primary') ?? sources[0]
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
 * Whether a reconnect can safely clear the marks of an idle connection. DRBD resyncs from whichever
 * node is Primary, regardless of which one marked the blocks.
 */
export function canClearOutOfSyncBlocks(kernel: KernelResource, peer: KernelPeer): boolean {
  // A block that a verify marked can be damaged on either side.
  if (!isOutOfSyncWithoutResync(peer) || !peer.isUnverified) return false
  if (kernel.role === 'Primary') return peer.role !== 'Primary'

  // DRBD 9 leaves marks for writes that both sides got from a third node.
  return !peer.mayLackLocalWrites || (peer.role !== 'Primary' && kernel.peers.length > 1)
}
