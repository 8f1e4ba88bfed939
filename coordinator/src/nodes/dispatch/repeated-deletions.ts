/**
 * An agent reports only changes, and can skip desired states. If a deleted replica is added and
 * deleted again in between, the agent sees no change, and never confirms the second deletion.
 */
import type { ObservedReplica, ObservedState } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Session } from './session.ts'

/** The report's replicas, and the earlier confirmations that hold for the latest desired state. */
export function withRepeatedDeletions(
  state: StateView,
  { absentReplicas, link: { node } }: Session,
  { appliedGeneration, replicas }: ObservedState,
): readonly ObservedReplica[] {
  for (const { volumeUid } of replicas) absentReplicas.delete(volumeUid)

  // An agent that is behind may still create the replica.
  const hasCaughtUp = appliedGeneration === state.generations.get(node)?.generation
  const repeated = hasCaughtUp ? [...absentReplicas.values()] : []
  if (hasCaughtUp) absentReplicas.clear()

  const all = [...replicas, ...repeated.filter((one) => isBeingDeleted(state, node, one))]
  for (const one of all) {
    if (one.phase === 'Absent') absentReplicas.set(one.volumeUid, one)
  }

  return all
}

function isBeingDeleted(state: StateView, node: string, { volumeUid }: ObservedReplica): boolean {
  const volume = state.volumes.get(state.nodeIndex.volumeByUid(volumeUid) ?? '')
  return volume?.status.replicas.find((one) => one.node === node)?.phase === 'Deleting'
}
