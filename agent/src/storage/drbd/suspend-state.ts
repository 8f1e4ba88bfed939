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
 * Whether a suspended DRBD 8.4 (`TwoReplicas`) device has requests that were in flight at
 * `suspend-io`. `resume-io` completes those only while the peer is disconnected; otherwise the
 * application that issued them waits forever.
 */
export function hasStuckRequests({ kind }: DrbdProfile, { device }: KernelResource): boolean {
  return kind === 'TwoReplicas' && (device?.upperPending ?? 0) > 0
}

/**
 * Whether this node and a peer are both Primary, so that a disconnect would cause a split brain.
 */
export function isDualPrimary({ peers, role }: KernelResource): boolean {
  return role === 'Primary' && peers.some((peer) => peer.role === 'Primary')
}

/**
 * Returns the node name of the first diskful peer that is disconnected or resyncing, and whose
 * snapshot would therefore differ. Undefined if all are in sync.
 */
export function findUnsyncedPeer(
  record: ResourceRecord,
  kernel: KernelResource,
): string | undefined {
  const unsyncedPeer = record.peers.find(({ nodeId }) => {
    const peer = findPeer(kernel, nodeId)
    // A peer that the kernel does not list is disconnected. That counts only if this node has a
    // disk (and so metadata), because 0.5.0 does not connect two diskless nodes.
    if (peer === undefined) return record.hasMetadata

    // An intentionally diskless peer has no data to snapshot.
    if (peer.isClient) return false

    // A running online verify (VerifyS or VerifyT) only compares data, so it counts as in sync.
    return peer.disk !== 'UpToDate' || !/^(Established|Verify[ST])$/.test(peer.replication)
  })

  return unsyncedPeer?.node
}
