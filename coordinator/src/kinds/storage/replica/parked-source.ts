/**
 * DRBD 8.4 connects only two nodes, so the source of a move is parked: it is disconnected, but
 * keeps its data. Meanwhile no replica can be proven current by a comparison with all the others.
 */
import type { Volume } from '@keelson/shared/model'
import { parkedNode, type StateView } from '../../../state/index.ts'
import { hasComparedWith } from './connections.ts'
import { isFresh } from './epochs.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'

/**
 * Whether the source of a DRBD 8.4 move may hold the only copy of some writes, because no other
 * replica is known to have them all. DRBD 8.4 connects only two nodes, so the source is "parked"
 * during the move: disconnected, with its data kept.
 */
export function mayNeedParkedSource(state: StateView, volume: Volume): boolean {
  const parked = parkedNode(state, volume)
  if (parked === undefined) return false

  return !dataReplicas(volume).some((replica) => replica.node !== parked && isCurrent(replica))
}

/**
 * Whether to undo a DRBD 8.4 move, so that its disconnected ("parked") source can reconnect. That
 * is the case if the source may have writes that the others lack, and deleting the move's target
 * loses no writes.
 */
export function shouldReconnectSource(state: StateView, volume: Volume): boolean {
  if (!mayNeedParkedSource(state, volume)) return false

  // Wait until every writer has detached. A writer may have lost its disk since its last report,
  // and its newest writes would then be on the target alone.
  const { move, writers = [] } = volume.status
  if (writers.some(({ stage }) => stage !== 'Released')) return false

  // The remaining replica must have every write that the target has.
  return dataReplicas(volume).some(
    (replica) => isFresh(state, replica) && hasComparedWith(replica, move!.toNode),
  )
}
