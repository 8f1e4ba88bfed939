/**
 * DRBD 8.4 connects only two nodes, so the source of a move is parked: disconnected, with its data.
 * While it is, DRBD cannot compare it, and a proof that needs every replica is out of reach.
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

  return !dataReplicas(volume).some((one) => one.node !== parked && isCurrent(one))
}

/** Whether the move's target has to make way for the parked source, and can do so without loss. */
export function shouldReconnectSource(state: StateView, volume: Volume): boolean {
  if (!mayNeedParkedSource(state, volume)) return false

  // A writer that loses its disk writes to the target alone, perhaps since its last report.
  const { move, writers = [] } = volume.status
  if (writers.some(({ stage }) => stage !== 'Released')) return false

  // The remaining replica has whatever the target has.
  return dataReplicas(volume).some(
    (one) => isFresh(state, one) && hasComparedWith(one, move!.toNode),
  )
}
