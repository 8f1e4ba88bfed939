/** What the kernel's state says about suspending and resuming I/O for a snapshot. Pure. */
import type { KernelResource } from './kernel/index.ts'
import { findPeer } from './plan.ts'
import type { ResourceRecord } from './records.ts'

/** Whether `suspend-io` is in effect. */
export function isUserSuspended(kernel: KernelResource | undefined): boolean {
  return kernel?.suspended.includes('user') ?? false
}

/** Whether every write has reached the local disk and all connected peers. */
export function isDrained({ device, peers }: KernelResource): boolean {
  return device?.lowerPending === 0 && peers.every(({ inFlight }) => inFlight === 0)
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
