/**
 * Prevents a loss of quorum when a replica move or add is undone. A new replica votes even while it
 * syncs, and a tiebreaker cannot replace that vote later: it preserves quorum, never restores it.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import { isMajority, type StateView } from '../../../state/index.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { isConnected, isQuorate } from './connections.ts'
import { dataReplicas } from './preconditions.ts'

/** The unreachable nodes for which an attached volume needs the vote of its new replica. */
export function absencesCoveredBy(state: StateView, volume: Volume, newNode: string): string[] {
  const { attachments = [] } = volume.status
  if (attachments.length === 0) return []

  const staying = dataReplicas(volume).filter(({ node }) => node !== newNode)
  const isWriter = ({ node }: Replica): boolean =>
    attachments.some((attachment) => attachment.node === node)

  const quorate = staying.filter(
    (replica) => isQuorate(state, replica) && isConnected(replica, newNode),
  )

  for (const replica of quorate) {
    const missing = staying.filter((peer) => peer !== replica && !isConnected(replica, peer.node))

    // A partitioned writer still counts the new replica as a voter, so outvoting the writer takes
    // that vote too.
    if (missing.some(isWriter) || !isMajority(staying.length - missing.length, staying.length)) {
      return missing.map(({ node }) => node)
    }
  }

  return []
}

/** Raises FAILED_PRECONDITION if the volume needs the vote of its new replica for quorum. */
export function requireSpareVote(state: StateView, volume: Volume, newNode: string): void {
  const absent = absencesCoveredBy(state, volume, newNode).join(', ')
  if (absent === '') return

  refuseVolume(
    volume,
    `needs the vote of ${newNode} for quorum without ${absent}`,
    `let the operation finish, or reconnect ${absent} first`,
  )
}
