/**
 * Keeps an undone move or add from costing quorum. A new replica votes even while it syncs, and
 * a tiebreaker cannot replace it afterwards, as it only preserves quorum and never restores it.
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
  const isWriter = ({ node }: Replica): boolean => attachments.some((one) => one.node === node)

  for (const own of staying.filter((one) => isQuorate(state, one) && isConnected(one, newNode))) {
    const missing = staying.filter((one) => one !== own && !isConnected(own, one.node))

    // A writer that is cut off still counts the new replica, so outvoting it takes that vote too.
    if (missing.some(isWriter) || !isMajority(staying.length - missing.length, staying.length)) {
      return missing.map(({ node }) => node)
    }
  }

  return []
}

/** Raises FAILED_PRECONDITION if there are such nodes. */
export function requireSpareVote(state: StateView, volume: Volume, newNode: string): void {
  const absent = absencesCoveredBy(state, volume, newNode).join(', ')
  if (absent === '') return

  refuseVolume(
    volume,
    `needs the vote of ${newNode} for quorum without ${absent}`,
    `let the operation finish, or reconnect ${absent} first`,
  )
}
