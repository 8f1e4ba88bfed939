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
 * Decides on an attachment that has outlived the other one: it becomes permanent, or ends too.
 * That does not interrupt a running guest, because DRBD does not demote an open device.
 */
export function settleHandover(draft: Draft, volume: Volume): Volume {
  const { attachments = [], ...status } = volume.status
  const [kept] = attachments
  if (!kept || attachments.length > 1) return volume
  if (kept.expiresAt === undefined && !isHandedBack(draft.state, volume, kept)) return volume

  const { attachedAt, node } = kept
  const { name } = volume.meta
  for (const replica of status.replicas) draft.touchNode(replica.node)

  // The stored record still has both nodes, and does not take this one's data for the volume's.
  if (mayTakeOver(draft.state, draft.state.volumes.get(name) ?? volume, node)) {
    return { ...volume, status: { ...status, attachments: [{ node, attachedAt }] } }
  }

  const message = `from ${node}, which may lack writes from the dual-primary period`
  draft.event('Warning', 'VolumeDetached', `volume/${name}`, message)
  return { ...volume, status }
}

/**
 * Whether the target of a live migration leaves after the guest may have written there alone. The
 * two nodes then swap their parts in the checks below.
 */
function isHandedBack(state: StateView, { meta, status }: Volume, kept: Attachment): boolean {
  const stored = state.volumes.get(meta.name)
  const [source, leaving] = stored?.status.attachments ?? []
  if (!stored || !leaving || source?.node !== kept.node) return false

  // An administrator has chosen the source's data.
  if (kept.overridesQuorum || status.discardingNode === leaving.node) return false

  // If the source is offline, the VM follows the target's report of a running guest.
  const own = dataReplicas(stored).find(({ node }) => node === kept.node)
  if (!own || isCurrent(own) || !isOnline(state, own.node)) return false

  // A guest that still runs on the source has never run on the target.
  return [...state.nodeIndex.vmsOf(meta.name)].some(
    (name) => state.virtualMachines.get(name)?.status.phase !== 'Running',
  )
}

function mayTakeOver(state: StateView, volume: Volume, node: string): boolean {
  const { attachments = [], replicas } = volume.status
  const first = attachments.find((one) => one.node !== node)
  const source = replicas.find((one) => one.node === first?.node)
  const copies = dataReplicas(volume)

  const own = copies.find((one) => one.node === node)
  if (own) return canContinueFrom(state, volume, own, source)

  // A diskless target reads from the newest replica that it reaches.
  const reached = copies.filter((one) => isConnected(one, node))
  const candidates = reached.length > 0 ? reached : copies
  return candidates.some((one) => one === source || canContinueFrom(state, volume, one, source))
}

function canContinueFrom(
  state: StateView,
  volume: Volume,
  own: Replica,
  source: Replica | undefined,
): boolean {
  const obstacles = obstaclesToUse(state, volume, own)
  if (!source) return obstacles.length === 0
  if (obstacles.some(({ evidence }) => evidence === 'Reported')) return false

  // Only the target has written since the two parted, so it had taken over before.
  if (own.replication?.role === 'Primary' && unsentBytes(own, source.node) > 0) return true

  if (own.replication && isOnline(state, source.node)) {
    // The source has stopped writing, so it knows best who has its writes.
    if (seesUpToDate(source, own.node) && isConnected(own, source.node)) return true

    // Either report may be older than the source's last write.
    if (!isConnected(source, own.node) || !isConnected(own, source.node)) return false
  }

  return obstacles.length === 0
}
