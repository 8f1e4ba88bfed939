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
  const { attachments = [], ...status } = volume.status
  const [remaining] = attachments
  if (!remaining || attachments.length > 1) return volume

  if (remaining.expiresAt === undefined && !isHandedBack(draft.state, volume, remaining)) {
    return volume
  }

  const { attachedAt, node } = remaining
  const { name } = volume.meta
  for (const replica of status.replicas) draft.touchNode(replica.node)

  // Check the stored record, which still has both attachments. In the new record the remaining
  // node would count as current merely because it is the only attached primary.
  if (mayTakeOver(draft.state, draft.state.volumes.get(name) ?? volume, node)) {
    return { ...volume, status: { ...status, attachments: [{ node, attachedAt }] } }
  }

  const message = `from ${node}, which may lack writes from the dual-primary period`
  draft.event('Warning', 'VolumeDetached', `volume/${name}`, message)
  return { ...volume, status }
}

/**
 * Whether the target of a live migration detaches after the guest may have written there alone.
 * The source must then pass the takeover checks that normally apply to the target.
 */
function isHandedBack(state: StateView, { meta, status }: Volume, remaining: Attachment): boolean {
  const stored = state.volumes.get(meta.name)
  const [source, leaving] = stored?.status.attachments ?? []
  if (!stored || !leaving || source?.node !== remaining.node) return false

  // An administrator has chosen the source's data.
  if (remaining.overridesQuorum || status.discardingNode === leaving.node) return false

  // If the source is offline, the VM follows the target's report of a running guest.
  const sourceReplica = dataReplicas(stored).find(({ node }) => node === remaining.node)
  if (!sourceReplica || isCurrent(sourceReplica) || !isOnline(state, sourceReplica.node)) {
    return false
  }

  // A guest that still runs on the source has never run on the target.
  return [...state.nodeIndex.vmsOf(meta.name)].some(
    (name) => state.virtualMachines.get(name)?.status.phase !== 'Running',
  )
}

function mayTakeOver(state: StateView, volume: Volume, node: string): boolean {
  const { attachments = [], replicas } = volume.status
  const sourceAttachment = attachments.find((attachment) => attachment.node !== node)
  const source = replicas.find((replica) => replica.node === sourceAttachment?.node)
  const diskful = dataReplicas(volume)

  const target = diskful.find((replica) => replica.node === node)
  if (target) return canContinueFrom(state, volume, target, source)

  // A diskless target reads from the newest replica that it reaches.
  const connected = diskful.filter((replica) => isConnected(replica, node))
  const candidates = connected.length > 0 ? connected : diskful
  return candidates.some(
    (replica) => replica === source || canContinueFrom(state, volume, replica, source),
  )
}

function canContinueFrom(
  state: StateView,
  volume: Volume,
  target: Replica,
  source: Replica | undefined,
): boolean {
  const obstacles = obstaclesToUse(state, volume, target)
  if (!source) return obstacles.length === 0
  if (obstacles.some(({ evidence }) => evidence === 'Reported')) return false

  // Only the target has written since the two disconnected, so it had already taken over.
  if (target.replication?.role === 'Primary' && unsentBytes(target, source.node) > 0) return true

  if (target.replication && isOnline(state, source.node)) {
    // The source has stopped writing, so it knows best who has its writes.
    if (seesUpToDate(source, target.node) && isConnected(target, source.node)) return true

    // Either report may be older than the source's last write.
    if (!isConnected(source, target.node) || !isConnected(target, source.node)) return false
  }

  return obstacles.length === 0
}
