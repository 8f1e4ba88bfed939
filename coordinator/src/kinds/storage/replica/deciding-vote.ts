/**
 * Prevents a loss of quorum when a replica move or add is undone. A new replica votes even while it
 * syncs, and a tiebreaker cannot replace that vote later: it preserves quorum, never restores it.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import { isMajority, type StateView } from '../../../state/index.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { isConnected, isQuorate } from './connections.ts'
import { dataReplicas } from './preconditions.ts'

/**
 * The disconnected nodes whose absence makes an attached volume depend on the quorum vote of the
 * replica being added on `newNode`. Empty if that vote is not needed. For example, with old
 * replicas on n1 and n2, and n2 disconnected, n1 needs the new vote, so the result is ["n2"].
 */
export function absencesCoveredBy(state: StateView, volume: Volume, newNode: string): string[] {
  const { attachments = [] } = volume.status
  if (attachments.length === 0) return []

  const oldReplicas = dataReplicas(volume).filter(({ node }) => node !== newNode)
  const isWriter = ({ node }: Replica): boolean =>
    attachments.some((attachment) => attachment.node === node)

  // Look at the volume from each old replica whose present quorum includes the new replica.
  const quorate = oldReplicas.filter(
    (replica) => isQuorate(state, replica) && isConnected(replica, newNode),
  )

  for (const replica of quorate) {
    const missing = oldReplicas.filter(
      (peer) => peer !== replica && !isConnected(replica, peer.node),
    )

    // The coordinator rules out a disconnected writer with a majority of the voters in that
    // writer's DRBD configuration (`isOutvoted`). Those voters still include the new replica, so
    // its vote is needed even if the old replicas have a majority among themselves.
    const isWriterMissing = missing.some(isWriter)
    const reachableCount = oldReplicas.length - missing.length
    if (isWriterMissing || !isMajority(reachableCount, oldReplicas.length)) {
      return missing.map(({ node }) => node)
    }
  }

  return []
}

/**
 * Checks that the replica being added on `newNode` can be removed again. Raises FAILED_PRECONDITION
 * if other replicas are disconnected, so that quorum depends on the new replica's vote.
 */
export function requireSpareVote(state: StateView, volume: Volume, newNode: string): void {
  const disconnectedNodes = absencesCoveredBy(state, volume, newNode)
  if (disconnectedNodes.length === 0) return

  const absent = disconnectedNodes.join(', ')
  refuseVolume(
    volume,
    `needs the vote of ${newNode} for quorum without ${absent}`,
    `let the operation finish, or reconnect ${absent} first`,
  )
}
