/**
 * Follows the other primary of a live migration. Pure.
 *
 * If that partner is lost, its last writes may have reached a third replica but not this node. They
 * were never acknowledged, and DRBD 9 does not reconcile them with a primary that has lost quorum.
 * Only the third replica has marks for them, which the partner's own resync erases. So this node
 * resyncs that replica: the marked blocks while the partner is away, and all once it has been back.
 */
import { isLinked } from '@keelson/shared/model'
import type { KernelPeer, KernelResource } from './kernel/index.ts'
import type { RoleInput } from './plan-role.ts'
import type { Partner, ResourceRecord } from './records.ts'

/** The `partner` to record, and the node IDs that need a full resync from now on. */
export function followPartner({ config, kernel, record }: RoleInput): {
  readonly partner: Partner | undefined
  readonly unmarkedPeers: readonly number[]
} {
  // Only a node with a disk can resync a peer. A client's replicas reconcile among themselves.
  if (config.disk === undefined) return { partner: undefined, unmarkedPeers: [] }

  const { hasSecondPrimary, primary } = config.replication
  const peers = kernel?.peers ?? []
  const recorded = record?.partner
  const former = peers.find(({ nodeId }) => nodeId === recorded?.nodeId)
  const current = peers.find(({ role }) => role === 'Primary')

  const pending = peers
    .map(({ nodeId }) => nodeId)
    .filter((nodeId) => !former?.hasSteppedDown && recorded?.thirdPeers.includes(nodeId))

  // One that returns as a primary completes its writes, and one without a disk erases no marks.
  const isBack = former?.role === 'Secondary' && hasDisk(former)
  if (isBack && pending.length > 0) return { partner: undefined, unmarkedPeers: pending }

  const thirdPeers = peers
    .filter(
      (peer) => pending.includes(peer.nodeId) || (current && peer !== current && hasDisk(peer)),
    )
    .map(({ nodeId }) => nodeId)

  // A secondary may lack later writes. A forced demotion makes it compare with the others anew.
  const isWriter = primary || kernel?.role === 'Primary'
  const nodeId = (current ?? recorded)?.nodeId
  const isNeeded = isWriter && nodeId !== undefined && thirdPeers.length > 0
  const isOver = !hasSecondPrimary && !current
  return { partner: isNeeded ? { nodeId, thirdPeers, isOver } : undefined, unmarkedPeers: [] }
}

/**
 * The node IDs whose marked blocks are due for a resync. Until the partner has ended as a writer,
 * it may still complete the writes that such a resync would undo.
 */
export function findPeersWithFailedWrites(
  { partner }: ResourceRecord,
  { device, role }: KernelResource,
): readonly number[] {
  const isSource = role === 'Primary' && device?.disk === 'UpToDate'
  return partner?.isOver && isSource ? partner.thirdPeers : []
}

function hasDisk(peer: KernelPeer): boolean {
  return isLinked(peer) && !peer.isClient
}
