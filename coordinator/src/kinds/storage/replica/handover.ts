/**
 * The part of the safety rule that ends dual-primary mode. The target was current when it was
 * attached, but the source may have written alone since.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected, seesUpToDate, unsentBytes } from './connections.ts'
import { obstaclesToUse } from './newer-data.ts'
import { dataReplicas } from './preconditions.ts'

/**
 * Decides on a second attachment that has outlived the first: it becomes permanent, or ends too.
 * That does not interrupt a running guest, because DRBD does not demote an open device.
 */
export function settleHandover(draft: Draft, volume: Volume): Volume {
  const { attachments = [], ...status } = volume.status
  const [target] = attachments
  if (attachments.length !== 1 || target?.expiresAt === undefined) return volume

  const { attachedAt, node } = target
  const { name } = volume.meta
  for (const replica of status.replicas) draft.touchNode(replica.node)

  // The stored record still has the source, and does not take the target's data for the volume's.
  if (mayTakeOver(draft.state, draft.state.volumes.get(name) ?? volume, node)) {
    return { ...volume, status: { ...status, attachments: [{ node, attachedAt }] } }
  }

  const message = `from ${node}, which may lack writes from the dual-primary period`
  draft.event('Warning', 'VolumeDetached', `volume/${name}`, message)
  return { ...volume, status }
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
