/**
 * Decides when a sync source must resync its target again. At the end of a resync, DRBD 9 can skip
 * the target for writes of a diskless primary, and it can skip the whole resync of an Outdated
 * peer. It marks the blocks on the source, but does not copy them, and drops the marks at the next
 * reconnect. So the source keeps such a peer on record until it is UpToDate without marks. Pure.
 */
import type { KernelPeer, KernelResource } from './kernel/index.ts'
import type { ResourceRecord } from './records.ts'

/** A resync to start from this node. */
export interface Resend {
  readonly peer: KernelPeer
  /** Whether to copy all blocks, because the marks may be gone. */
  readonly isFull: boolean
}

/**
 * The node IDs to record as `unconfirmedTargets`: the peers that were behind this node under a
 * diskless primary, whose writes DRBD may have skipped for them. A peer stays on the list until its
 * resync check finds no blocks marked out of sync.
 */
export function findUnconfirmedTargets(
  { peers, unconfirmedTargets = [] }: ResourceRecord,
  kernel: KernelResource,
): readonly number[] {
  const isUnconfirmed = (nodeId: number): boolean => {
    const peer = kernel.peers.find((candidate) => candidate.nodeId === nodeId)
    if (peer?.resyncCheck === 'Passed') return false

    return unconfirmedTargets.includes(nodeId) || peer?.hadDisklessWriter === true
  }

  return peers.map(({ nodeId }) => nodeId).filter(isUnconfirmed)
}

/**
 * Finds a former sync target that DRBD has made UpToDate, although it may have skipped it for
 * writes of a diskless primary.
 */
export function findResend(
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): Resend | undefined {
  if (kernel?.device?.disk !== 'UpToDate') return undefined

  for (const peer of kernel.peers) {
    if (!record?.unconfirmedTargets?.includes(peer.nodeId)) continue
    if (peer.replication !== 'Established' || peer.disk !== 'UpToDate') continue

    // A live migration must end first, so that neither primary turns Inconsistent during it.
    if (kernel.role === 'Primary' && peer.role === 'Primary') continue

    // The resync has left the skipped blocks marked out of sync, so only those need copying.
    if (peer.resyncCheck === 'Failed') return { peer, isFull: false }

    // The connection or the agent has restarted since the resync. A reconnect drops the out-of-sync
    // marks, so any block may be a skipped one.
    if (peer.resyncCheck === undefined) return { peer, isFull: true }
  }

  return undefined
}
