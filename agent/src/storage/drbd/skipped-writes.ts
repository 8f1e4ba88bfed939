/**
 * Decides when a node must resync a peer that DRBD 9 does not. At the end of a resync, DRBD can
 * skip the target for writes of a diskless primary, and it can skip the whole resync of an
 * Outdated peer. It marks the blocks on the source, but does not copy them, and drops the marks at
 * the next reconnect. So the source keeps such a peer on record until it has those blocks. Pure.
 */
import { type KernelPeer, type KernelResource, ONLY_PEER } from './kernel/index.ts'
import { findPeersWithFailedWrites } from './lost-partner.ts'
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

/** The node IDs to record as `unmarkedPeers`. Each stays until its full resync has begun. */
export function findUnmarkedPeers(
  { peers, unmarkedPeers = [] }: ResourceRecord,
  kernel: KernelResource,
): readonly number[] {
  // This node is being overwritten by a resync itself, so it no longer has writes to pass on.
  if (kernel.device?.disk === 'Inconsistent') return []

  const isUnmarked = (nodeId: number): boolean =>
    unmarkedPeers.includes(nodeId) ||
    kernel.peers.some((peer) => peer.nodeId === nodeId && peer.hasDroppedMarks)

  return peers.map(({ nodeId }) => nodeId).filter(isUnmarked)
}

/**
 * Whether a primary writes past a peer that DRBD has left Outdated. That peer can still take over
 * the primary's data generation, so a reconnect would make it UpToDate without those writes.
 */
function isLeftOut({ role }: KernelResource, { disk, name }: KernelPeer): boolean {
  return role === 'Primary' && name !== ONLY_PEER && (disk === 'Outdated' || disk === 'Consistent')
}

/** Finds a connected peer that lacks writes, or may lack them, and gets no resync. */
export function findResend(
  record: ResourceRecord | undefined,
  kernel: KernelResource | undefined,
): Resend | undefined {
  if (kernel?.device?.disk !== 'UpToDate') return undefined

  // A frozen write would block the exchange of bitmaps.
  if (kernel.role === 'Primary' && kernel.suspended.length > 0) return undefined

  const withFailedWrites = record ? findPeersWithFailedWrites(record, kernel) : []
  for (const peer of kernel.peers) {
    if (peer.replication !== 'Established' || peer.disk === 'Diskless') continue

    // A live migration must end first, so that neither primary turns Inconsistent during it.
    if (kernel.role === 'Primary' && peer.role === 'Primary') continue

    if (record?.unmarkedPeers?.includes(peer.nodeId)) return { peer, isFull: true }
    if (isLeftOut(kernel, peer)) return { peer, isFull: false }
    if (withFailedWrites.includes(peer.nodeId)) return { peer, isFull: false }

    if (!record?.unconfirmedTargets?.includes(peer.nodeId) || peer.disk !== 'UpToDate') continue

    // The resync has left the skipped blocks marked out of sync, so only those need copying.
    if (peer.resyncCheck === 'Failed') return { peer, isFull: false }

    // The connection or the agent has restarted since the resync. A reconnect drops the out-of-sync
    // marks, so any block may be a skipped one.
    if (peer.resyncCheck === undefined) return { peer, isFull: true }
  }

  return undefined
}

/** The fields to record once a resync has begun, whose marks DRBD keeps across a reboot. */
export function afterResend(
  { partner, unmarkedPeers = [] }: ResourceRecord,
  { isFull, peer }: Resend,
): Partial<ResourceRecord> {
  const isOther = (nodeId: number): boolean => nodeId !== peer.nodeId
  return {
    ...(partner?.isOver && {
      partner: { ...partner, thirdPeers: partner.thirdPeers.filter(isOther) },
    }),
    ...(isFull && { unmarkedPeers: unmarkedPeers.filter(isOther) }),
  }
}
