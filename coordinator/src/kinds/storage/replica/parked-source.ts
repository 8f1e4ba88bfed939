/**
 * DRBD 8.4 connects only two nodes, so the source of a move is parked: it is disconnected, but
 * keeps its data. Meanwhile no replica can be proven current by a comparison with all the others.
 */
import type { Volume } from '@keelson/shared/model'
import { parkedNode, type StateView } from '../../../state/index.ts'
import { hasComparedWith } from './connections.ts'
import { isFresh } from './epochs.ts'
import { dataReplicas, isCurrent } from './preconditions.ts'

/** Whether the source is parked, and no other replica is known to have all of its writes. */
export function mayNeedParkedSource(state: StateView, volume: Volume): boolean {
  const parked = parkedNode(state, volume)
  if (parked === undefined) return false

  return !dataReplicas(volume).some((replica) => replica.node !== parked && isCurrent(replica))
}

/** Whether the parked source must replace the move's target, and no write is lost by that. */
export function shouldReconnectSource(state: StateView, volume: Volume): boolean {
  if (!mayNeedParkedSource(state, volume)) return false

  // A writer that loses its disk writes to the target alone, perhaps since its last report.
  const { move, writers = [] } = volume.status
  if (writers.some(({ stage }) => stage !== 'Released')) return false

  // The remaining replica must have every write that the target has.
  return dataReplicas(volume).some(
    (replica) => isFresh(state, replica) && hasComparedWith(replica, move!.toNode),
  )
}
