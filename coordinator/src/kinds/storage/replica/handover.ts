/**
 * The part of the safety rule that ends dual-primary mode. Both nodes were current when it began,
 * but the one that leaves may have written alone since.
 */
import type { Attachment, Replica, Volume } from '@keelson/shared/model'
import { type Draft, needsQuorum, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected, seesUpToDate, unsentBytes } from './connections.ts'
import { withCurrent } from './current-replicas.ts'
import { isFresh, withNewEpoch } from './epochs.ts'
import { obstaclesToUse } from './newer-data.ts'
import { writesNeedQuorum } from './possible-writers.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'
import { findWriter } from './safety-rule.ts'
import { isConfirmedOff } from './unreachable-node.ts'

/**
 * Handles the attachment that remains after dual-primary mode: makes it permanent, or detaches it
 * if its node may lack writes. A running guest is not interrupted by that detach, because DRBD does
 * not demote an open device.
 */
export function settleHandover(draft: Draft, volume: Volume): Volume {
  const { attachments = [], ...statusWithoutAttachments } = volume.status
  const [remaining] = attachments
  if (!remaining || attachments.length > 1) return volume

  // Only a migration target has an attachment that expires. A source that remains needs a check
  // only if the guest may have written on the target in the meantime.
  const isMigrationTarget = remaining.expiresAt !== undefined
  const needsCheck = isMigrationTarget || isHandedBack(draft.state, volume, remaining)
  if (!needsCheck) return volume

  const { attachedAt, node } = remaining
  const { name } = volume.meta
  for (const replica of statusWithoutAttachments.replicas) draft.touchNode(replica.node)

  // Check the stored record, which still has both attachments. In the new record the remaining
  // node would count as current merely because it is the only attached primary.
  const stored = draft.state.volumes.get(name) ?? volume
  const mayStayAttached = isMigrationTarget ? mayTakeOver : mayResume
  if (mayStayAttached(draft.state, stored, node)) {
    return {
      ...volume,
      status: { ...statusWithoutAttachments, attachments: [{ node, attachedAt }] },
    }
  }

  const message = `from ${node}, which may lack writes from the dual-primary period`
  draft.event('Warning', 'VolumeDetached', `volume/${name}`, message)
  return { ...volume, status: statusWithoutAttachments }
}

/**
 * Handles the reboot of a live migration's target that can write alone. Its last report may predate
 * its last writes, so no other replica stays current, and all must report again. For any other
 * node, returns the same volume object.
 */
export function afterTargetReboot(state: StateView, volume: Volume, node: string): Volume {
  const isMigrationTarget = volume.status.attachments?.some(
    (attachment) => attachment.node === node && attachment.expiresAt !== undefined,
  )
  if (!isMigrationTarget || !canWriteAlone(state, volume, node)) return volume

  const reassessed = withCurrent(volume, (replica) => replica.node === node && isCurrent(replica))

  const everyReplica = () => true
  return withNewEpoch(state, reassessed, everyReplica)
}

/**
 * Whether a live migration ends with the volume back on its source node (`remaining`), although the
 * guest may already have written on the target alone. The caller must then check that the source
 * lacks no writes.
 */
function isHandedBack(state: StateView, { meta, status }: Volume, remaining: Attachment): boolean {
  // The stored record is from before the detach, and lists the source's attachment first.
  const stored = state.volumes.get(meta.name)
  const [source, target] = stored?.status.attachments ?? []
  if (!stored || !target || source?.node !== remaining.node) return false

  // An administrator has chosen the source's data.
  if (remaining.overridesQuorum || status.discardingNode === target.node) return false

  // A guest that still runs on the source has never run on the target. But a source that has gone
  // silent can have sent the guest since it last reported it as Running.
  const mayBeSilent = mayHaveMissedDisconnect(state, stored, source.node, target.node)

  return [...state.nodeIndex.vmsOf(meta.name)].some(
    (name) => mayBeSilent || state.virtualMachines.get(name)?.status.phase !== 'Running',
  )
}

/**
 * Whether the source's reports may predate a disconnect or reboot of a target that can write alone.
 * After either, the data that the source reads no longer counts as current.
 */
function mayHaveMissedDisconnect(
  state: StateView,
  volume: Volume,
  sourceNode: string,
  targetNode: string,
): boolean {
  if (!canWriteAlone(state, volume, targetNode)) return false

  // A diskless source reports nothing about the links between the target and the replicas.
  const source = dataReplicas(volume).find(({ node }) => node === sourceNode)
  const hasReportedDisconnect = source !== undefined && !isConnected(source, targetNode)
  if (hasReportedDisconnect) return false

  return !replicasServingSource(volume, sourceNode, targetNode).every(isCurrent)
}

/**
 * The replicas from which the source may read, other than the target's: its own, or any if it is
 * diskless.
 */
function replicasServingSource(
  volume: Volume,
  sourceNode: string,
  targetNode: string,
): readonly Replica[] {
  const replicas = dataReplicas(volume).filter(({ node }) => node !== targetNode)
  const local = replicas.find(({ node }) => node === sourceNode)
  return local ? [local] : replicas
}

/**
 * Whether the source `node` of an abandoned live migration can stay attached, because it sees every
 * write that the guest may have made on the target.
 */
function mayResume(state: StateView, volume: Volume, node: string): boolean {
  const { attachments = [], replicas } = volume.status
  const targetAttachment = attachments.find((attachment) => attachment.node !== node)
  const target = replicas.find((replica) => replica.node === targetAttachment?.node)

  // Without quorum, a replica counts as current on the strength of the target's last report, and
  // the target may have written alone since. Only live reports from both nodes rule that out.
  if (target && canWriteAlone(state, volume, target.node)) {
    const isInSyncWithTarget = (replica: Replica): boolean =>
      isFresh(state, replica) &&
      isFresh(state, target) &&
      seesUpToDate(target, replica.node) &&
      isConnected(replica, target.node)

    return replicasServingSource(volume, node, target.node).every(isInSyncWithTarget)
  }

  // A diskless source has no data of its own that could be stale.
  const source = dataReplicas(volume).find((replica) => replica.node === node)
  if (!source) return true

  // An offline source cannot be checked. If it is behind, DRBD's quorum keeps it from writing.
  const isLeftToQuorum = !isOnline(state, node) && needsQuorum(state, volume)
  return isCurrent(source) || isLeftToQuorum || mayTakeOver(state, volume, node)
}

/** Whether the node's writes need no quorum, and have not been given up by fencing it. */
function canWriteAlone(state: StateView, volume: Volume, node: string): boolean {
  const writer = findWriter(volume, node)
  if (!writer || writesNeedQuorum(state, volume, writer)) return false

  return !isConfirmedOff(state, volume, node)
}

/**
 * Whether `node` can be the only writer after dual-primary mode without losing writes of the other
 * attached node, which is called the source here.
 */
function mayTakeOver(state: StateView, volume: Volume, node: string): boolean {
  const { attachments = [], replicas } = volume.status
  const sourceAttachment = attachments.find((attachment) => attachment.node !== node)
  const source = replicas.find((replica) => replica.node === sourceAttachment?.node)
  const diskful = dataReplicas(volume)

  const target = diskful.find((replica) => replica.node === node)
  if (target) return canContinueFrom(state, volume, target, source)

  // A diskless target reads from the newest replica that it reaches, so one with every write is
  // enough. If no replica reports a connection to the target, all of them are considered.
  const connected = diskful.filter((replica) => isConnected(replica, node))
  const candidates = connected.length > 0 ? connected : diskful
  return candidates.some(
    (replica) => replica === source || canContinueFrom(state, volume, replica, source),
  )
}

/**
 * Whether the `target` replica can serve the volume after dual-primary mode, without losing writes
 * that the detaching `source` has made.
 */
function canContinueFrom(
  state: StateView,
  volume: Volume,
  target: Replica,
  source: Replica | undefined,
): boolean {
  const possiblyNewerPeers = obstaclesToUse(state, volume, target)
  const hasAllWrites = possiblyNewerPeers.length === 0
  if (!source) return hasAllWrites

  const drbdShowsMissingWrites = possiblyNewerPeers.some(({ evidence }) => evidence === 'Reported')
  if (drbdShowsMissingWrites) return false

  // Only the target has written since the two disconnected, so it had already taken over.
  if (target.replication?.role === 'Primary' && unsentBytes(target, source.node) > 0) return true

  if (target.replication && isOnline(state, source.node)) {
    // The source has stopped writing, so it knows best who has its writes.
    if (seesUpToDate(source, target.node) && isConnected(target, source.node)) return true

    // If either side reports a broken link, the source may have written alone since the reports.
    if (!isConnected(source, target.node) || !isConnected(target, source.node)) return false
  }

  return hasAllWrites
}
