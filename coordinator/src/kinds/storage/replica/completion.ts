/** Decides when a new replica has all of the volume's data, so that an add or a move can end. */

import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas } from '../../../state/index.ts'
import { isConnected, seesUpToDate } from './connections.ts'

/**
 * Whether a replica is Ready, has the volume's actual size, and needs no further confirmation of
 * its sync. If the writer is diskless, the connected Ready replicas must report it as UpToDate.
 *
 * A pending resize is ignored, because DRBD grows a volume only after the offline replica that is
 * being replaced has been removed.
 */
export function isComplete(volume: Volume, replica: Replica): boolean {
  const { spec, status } = volume
  if (replica.phase !== 'Ready') return false
  if (!isDiskful(replica)) return true

  // `actualSizeBytes` is 0 while any replica has never reported a size. Compare with the largest
  // replica then, or with the requested size if none has reported.
  const largest = Math.max(...status.replicas.map((member) => member.sizeBytes))
  const sizeBytes = status.actualSizeBytes || largest || spec.sizeBytes
  return replica.sizeBytes >= sizeBytes && !findUnconfirmingSource(volume, replica)
}

/**
 * Finds a connected replica that has yet to confirm the sync of `target`. DRBD can skip a diskless
 * writer's last writes in a sync, and only the source can tell and resend them.
 */
export function findUnconfirmingSource(volume: Volume, target: Replica): Replica | undefined {
  const replicas = dataReplicas(volume)
  const hasDisklessWriter = volume.status.attachments?.some((attachment) =>
    replicas.every(({ node }) => node !== attachment.node),
  )
  if (!hasDisklessWriter) return undefined

  return replicas.find(
    (source) =>
      source.phase === 'Ready' &&
      isConnected(target, source.node) &&
      !seesUpToDate(source, target.node),
  )
}
