/**
 * A replica that leaves is retired first: its peers stop replicating to it, and it keeps its data.
 * `redundancy.ts` releases it for deletion. If the others fail before that, it rejoins.
 */
import { isRetired, type Replica, type Volume } from '@keelson/shared/model'
import { isLimitedToTwoNodes, type StateView, stayingReplicas } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { showsAllWrites } from './current-replicas.ts'
import { isFresh } from './epochs.ts'
import { unlessEmpty, withStatus } from './status.ts'

/** Counts the node's disk among those that may have writes, until the others are proven current. */
export function withRetiredNode(volume: Volume, node: string): Volume {
  return withStatus(volume, { retiredNodes: [...(volume.status.retiredNodes ?? []), node] })
}

/** The replicas that have left, and still have their data. */
export function retiredReplicas(volume: Volume): readonly Replica[] {
  return volume.status.replicas.filter((replica) => isRetired(volume, replica))
}

/** Brings back a retired replica if none of the others can be proven current without it. */
export function reinstateIfNeeded(state: StateView, volume: Volume): Volume {
  const retired = retiredReplicas(volume).find(({ node }) => isOnline(state, node))
  if (!retired) return volume

  // The writes are known to be on another node, so this replica could prove nothing.
  if (volume.status.soleCopies?.some(({ remote }) => !remote)) return volume

  const staying = stayingReplicas(state, volume)
  if (staying.length >= 2 && isLimitedToTwoNodes(state, volume)) return volume

  const hasNoProof = (replica: Replica): boolean =>
    !isOnline(state, replica.node) ||
    (isFresh(state, replica) && !showsAllWrites(state, volume, replica))

  return staying.every(hasNoProof) ? reinstate(volume, retired) : volume
}

/** Makes a retired replica an ordinary one again. A move goes on to retire its source later. */
export function reinstate(volume: Volume, retired: Replica): Volume {
  const { spec, status } = volume
  const { retiredNodes = [] } = status
  const replicas = status.replicas.map((replica): Replica => {
    return replica === retired ? { ...replica, phase: 'Unknown', message: '' } : replica
  })

  const reinstated = withStatus(volume, {
    replicas,
    retiredNodes: unlessEmpty(retiredNodes.toSpliced(retiredNodes.indexOf(retired.node), 1)),
  })
  if (status.move) return reinstated

  const replicaCount = replicas.filter(
    ({ phase, role }) => role === 'Diskful' && phase !== 'Deleting',
  ).length

  return { ...reinstated, spec: { ...spec, replicas: Math.max(spec.replicas, replicaCount) } }
}
