/**
 * Checks DRBD's kernel state around a snapshot: whether I/O is suspended, writes have drained or
 * are stuck, and peers are in sync. Pure.
 */
import type { KernelResource } from './kernel/index.ts'
import { findPeer } from './plan.ts'
import type { ResourceRecord } from './records.ts'
import type { DrbdProfile } from './versions.ts'

/** Whether `suspend-io` is in effect. */
export function isUserSuspended(kernel: KernelResource | undefined): boolean {
  return kernel?.suspended.includes('user') ?? false
}

/** Whether every write has reached the local disk and all connected peers. */
export function isDrained({ device, peers }: KernelResource): boolean {
  return device?.lowerPending === 0 && peers.every(({ inFlight }) => inFlight === 0)
}

/**
 * DRBD 8.4 withholds the completion of requests that were in flight at `suspend-io`. `resume-io`
 * releases them only if the peer is disconnected; otherwise their application waits for ever.
 */
export function hasStuckRequests({ kind }: DrbdProfile, { device }: KernelResource): boolean {
  return kind === 'TwoReplicas' && (device?.upperPending ?? 0) > 0
}

/** Whether a disconnect would cause a split brain. */
export function isDualPrimary({ peers, role }: KernelResource): boolean {
  return role === 'Primary' && peers.some((peer) => peer.role === 'Primary')
}

/** The node of a diskful peer that is disconnected or resyncing, so its snapshot would differ. */
export function findUnsyncedPeer(
  record: ResourceRecord,
  kernel: KernelResource,
): string | undefined {
  return record.peers.find(({ nodeId }) => {
    const peer = findPeer(kernel, nodeId)
    // Two diskless nodes have no connection.
    if (peer === undefined) return record.hasMetadata
    if (peer.isClient) return false
    return peer.disk !== 'UpToDate' || !/^(Established|Verify[ST])$/.test(peer.replication)
  })?.node
}
