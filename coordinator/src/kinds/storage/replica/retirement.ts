/**
 * A replica that leaves is retired first: its peers stop replicating to it, and it keeps its data.
 * `redundancy.ts` releases it for deletion. If the others fail before that, it rejoins.
 */

import { isRetired, type Replica, type Volume } from '@keelson/shared/model'
import {
  dataReplicas,
  isLimitedToTwoNodes,
  type StateView,
  withRejoined,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { showsAllWrites } from './current-replicas.ts'
import { isFresh } from './epochs.ts'
import { withStatus } from './status.ts'

/** Counts the node's disk among those that may have writes, until the others are proven current. */
export function withRetiredNode(volume: Volume, node: string): Volume {
  return withStatus(volume, { retiredNodes: [...(volume.status.retiredNodes ?? []), node] })
}

/** The replicas that have left, and still have their data. */
export function retiredReplicas(volume: Volume): readonly Replica[] {
  return volume.status.replicas.filter((replica) => isRetired(volume, replica))
}

/** The nodes whose disks are lost, and still count among those that may have writes. */
export function lostDisks(volume: Volume): readonly string[] {
  const kept = retiredReplicas(volume).map(({ node }) => node)
  return volume.status.retiredNodes?.filter((node) => !kept.includes(node)) ?? []
}

/** Brings back a retired replica if none of the others can be proven current without it. */
export function reinstateIfNeeded(state: StateView, volume: Volume): Volume {
  // If the writes are known to be on other nodes, a replica could prove nothing. Those of a remote
  // writer may be on any replica, and a recovery can list a writer that is already retired.
  const mayHaveWrites = (node: string): boolean =>
    volume.status.soleCopies?.some((copy) => copy.remote || copy.node === node) ?? true

  const retired = retiredReplicas(volume).find(
    ({ node }) => isOnline(state, node) && mayHaveWrites(node),
  )
  if (!retired) return volume

  const staying = dataReplicas(volume)
  if (staying.length >= 2 && isLimitedToTwoNodes(state, volume)) return volume

  const hasNoProof = (replica: Replica): boolean =>
    !isOnline(state, replica.node) ||
    (isFresh(state, replica) && !showsAllWrites(state, volume, replica))

  return staying.every(hasNoProof) ? reinstate(volume, retired) : volume
}

/** Makes a retired replica count again. A move goes on to retire its source later. */
export function reinstate(volume: Volume, retired: Replica): Volume {
  const rejoined = withRejoined(volume, retired)
  if (volume.status.move) return rejoined

  const replicas = Math.max(volume.spec.replicas, dataReplicas(rejoined).length)
  return { ...rejoined, spec: { ...volume.spec, replicas } }
}
