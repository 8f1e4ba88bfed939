/**
 * The part of the safety rule that ends dual-primary mode. Both nodes were current when it began,
 * but the one that leaves may have written alone since.
 */
import type { Attachment, Replica, Volume } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected, seesUpToDate, unsentBytes } from './connections.ts'
import { obstaclesToUse } from './newer-data.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'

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
  if (mayTakeOver(draft.state, draft.state.volumes.get(name) ?? volume, node)) {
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

  // A source that is diskless, or is known to have every write, cannot be stale.
  const sourceReplica = dataReplicas(stored).find(({ node }) => node === remaining.node)
  if (!sourceReplica || isCurrent(sourceReplica)) return false

  // An offline source is not checked. A detach does not stop a guest that runs on the target, and
  // the VM moves there when the target reports that guest (`migrationArrivalNode`).
  if (!isOnline(state, sourceReplica.node)) return false

  // A guest that still runs on the source has never run on the target. So the target can have
  // written only if a VM of this volume is not Running.
  return [...state.nodeIndex.vmsOf(meta.name)].some(
    (name) => state.virtualMachines.get(name)?.status.phase !== 'Running',
  )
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
