/** Decides whether a new volume can be assumed to read as zeros. */
import { isDiskful, type Volume } from '@keelson/shared/model'
import { poolId, type StateView } from '../../state/index.ts'

/**
 * Whether every replica starts as zeros, whichever agent created it. Agents up to 0.3.0 did not
 * zero thick logical volumes below DRBD, or enable zeroing in adopted thin pools.
 */
export function readsAsZeros(state: StateView, { status }: Volume): boolean {
  return status.replicas.filter(isDiskful).every(({ drbdNodeId, node, pool }) => {
    const found = state.pools.get(poolId(node, pool))
    if (found === undefined || found.status.unzeroed) return false
    return found.spec.kind !== 'LVM' || drbdNodeId === undefined
  })
}
