/** Updates a simulated replica's metadata when its configured peers change. */
import type { ResourceRecord } from '../records.ts'
import { beginGeneration, dirtyBlocksFor } from './metadata.ts'
import { attachedMetadataOf, type Fabric, type Member, nodeOf } from './replica-group.ts'

/**
 * Former peers have no vote. Writes that they miss are not tracked either, so one that returns with
 * old data gets a full resync.
 */
export function forgetPeers(member: Member): void {
  const nodes = new Set(member.config.replication.peers.map(({ node }) => node))
  const data = attachedMetadataOf(member)
  for (const node of data?.seen ?? []) {
    if (data && !nodes.has(node)) dirtyBlocksFor(data, node).wholeBytes = data.sizeBytes
  }

  const { missed, pausedPeers, standAlone } = member
  for (const nodeSet of [data?.seen, data?.outdated, missed, pausedPeers, standAlone]) {
    for (const node of [...(nodeSet ?? [])]) {
      if (!nodes.has(node)) nodeSet?.delete(node)
    }
  }
}

/**
 * Marks every block written so far as out of sync for each new diskful peer, even one that got its
 * data from a third node. In DRBD, a new peer gets an unused bitmap slot, which has those marks.
 */
export function trackNewPeers(member: Member): void {
  const data = attachedMetadataOf(member)
  if (!data || data.generation === '') return

  for (const { node, role } of member.config.replication.peers) {
    // A peer is new until a handshake adds it to `seen`, and again after it has given up its disk.
    if (role !== 'Diskful') data.seen.delete(node)
    if (role !== 'Diskful' || data.seen.has(node)) continue

    const { blocks } = dirtyBlocksFor(data, node)
    for (const offset of member.volume!.content.keys()) blocks.add(offset)
  }
}

/** The driver starts a data generation when the one peer of 8.4 changes, for a full resync. */
export function forceResyncOnPeerChange(
  fabric: Fabric,
  record: ResourceRecord | undefined,
  member: Member,
): void {
  const { peers } = member.config.replication
  const data = attachedMetadataOf(member)
  const hasPeerChanged = record?.peers.some((old) => peers.every(({ node }) => node !== old.node))
  if (!hasPeerChanged || data?.state !== 'UpToDate') return

  // The resyncs of the peer in between have pushed a former peer's generation out of the history.
  const isFormerPeer = peers.some(({ node }) => data.dirt.get(node)?.wholeBytes)
  if (isFormerPeer) data.ancestors.clear()

  beginGeneration(data, `${nodeOf(member)} at ${fabric.clock.now()}`)
  for (const { node } of peers) dirtyBlocksFor(data, node).wholeBytes = data.sizeBytes
}
