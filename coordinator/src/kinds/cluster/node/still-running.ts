/** Refuses to treat a node as off while a DRBD peer proves that only its agent is down. */
import type { StateView } from '../../../state/index.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import { connectedPeerOf } from '../../storage/replica/unreachable-node.ts'

/** A hint for refusals: a node's session and DRBD connections take this long to time out. */
export const RETRY_AFTER_POWER_OFF_HINT = 'if it was switched off just now, try again in 15 s'

/**
 * Throws FAILED_PRECONDITION if another node still has a DRBD connection to `node`. That proves
 * that only its agent is down, and that its guests may still be writing.
 */
export function refuseStillReplicating(state: StateView, node: string): void {
  for (const volume of [...state.nodeIndex.volumesOn(node)].sort()) {
    const peer = connectedPeerOf(state, state.volumes.get(volume)!, node)
    if (peer === undefined) continue

    refuseOccupied(
      `node "${node}" is not off: its agent is unreachable, but ${peer} still replicates ` +
        `volume "${volume}" with it`,
      RETRY_AFTER_POWER_OFF_HINT,
    )
  }
}
