/** Selects a volume's replicas. */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'

/** The volume's diskful replicas, except those that are being deleted. */
export function dataReplicas({ status }: Volume): readonly Replica[] {
  return status.replicas.filter((replica) => isDiskful(replica) && replica.phase !== 'Deleting')
}

/** Whether the volume uses DRBD, which is possible even with a single replica. */
export function isReplicated({ status }: Volume): boolean {
  return status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)
}
