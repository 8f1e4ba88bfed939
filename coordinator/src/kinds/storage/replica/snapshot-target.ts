/** Chooses the existing replica that receives snapshots which travel without a replica. */
import { formatSize, type Snapshot, takesNewWork, type Volume } from '@keelson/shared/model'
import {
  demandOfVolume,
  effectivePolicy,
  provisionableBytes,
  whyCopyDoesNotFit,
} from '../../../placement/index.ts'
import {
  dataReplicas,
  poolId,
  type StateView,
  snapshotDataBytes,
  snapshotPromise,
} from '../../../state/index.ts'
import { refuseVolume } from '../../common/refuse.ts'
import type { PoolLocation } from './allocation.ts'
import { copyOn, isLastCopy } from './snapshot-copies.ts'
import { targetProblem } from './transfer.ts'

/** Snapshots, and the pool that they are transferred to. */
export interface SnapshotDelivery {
  readonly target: PoolLocation
  readonly snapshots: readonly Snapshot[]
}

/**
 * Chooses the replica that takes over the `snapshots` of `fromNode`: the one that lacks the most,
 * preferably on an uncordoned node, and on `toNode` unless that is empty. Undefined if nothing
 * needs to be sent. Raises FAILED_PRECONDITION if no replica can take even the last copies.
 */
export function planSnapshotDelivery(
  state: StateView,
  volume: Volume,
  snapshots: readonly Snapshot[],
  { fromNode, toNode }: { readonly fromNode: string; readonly toNode: string },
): SnapshotDelivery | undefined {
  const isCordoned = ({ node }: PoolLocation) => !takesNewWork(state.nodes.get(node))
  const deliveriesOf = (wanted: readonly Snapshot[]) =>
    dataReplicas(volume)
      .filter(({ node }) => toNode === '' || node === toNode)
      .map((target) => ({ target, snapshots: wanted.filter((one) => !copyOn(one, target.node)) }))
      .filter((delivery) => delivery.snapshots.length > 0)
      .sort(
        (a, b) =>
          Number(isCordoned(a.target)) - Number(isCordoned(b.target)) ||
          b.snapshots.length - a.snapshots.length,
      )

  const problemOf = (delivery: SnapshotDelivery) => whyCannotReceive(state, volume, delivery)

  // No replica is replaced here, so a lack of space must not keep the node from being emptied of
  // snapshots that others have too. Healing copies those once there is space.
  const lastCopies = snapshots.filter((snapshot) => isLastCopy(state, volume, snapshot, fromNode))
  const minimal = deliveriesOf(lastCopies)
  const chosen = [...deliveriesOf(snapshots), ...minimal].find((delivery) => !problemOf(delivery))
  if (chosen || lastCopies.length === 0) return chosen

  const reason = minimal.map(problemOf).join('; ') || `it has no replica on ${toNode}`
  return refuseVolume(
    volume,
    `has no replica that can take snapshot "${lastCopies[0]!.meta.name}": ${reason}`,
  )
}

/** Why the target cannot receive the snapshots; undefined if it can. */
export function whyCannotReceive(
  state: StateView,
  volume: Volume,
  { snapshots, target: { node, pool } }: SnapshotDelivery,
): string | undefined {
  const candidate = state.nodeIndex.candidate(poolId(node, pool))
  const bytes = provisionedBytes(snapshots, candidate?.thin ?? false)
  if (!candidate || provisionableBytes(candidate) < bytes) {
    return `pool ${node}/${pool} has no space for ${formatSize(bytes)}`
  }

  const policy = effectivePolicy(state, demandOfVolume(volume))
  const shortage = whyCopyDoesNotFit(candidate, policy, totalDataBytes(snapshots))
  return shortage ? `in pool ${node}/${pool}, ${shortage}` : targetProblem(state, snapshots, node)
}

/** The capacity that the snapshots reserve in a pool. */
export function provisionedBytes(snapshots: readonly Snapshot[], isThin: boolean): number {
  return snapshots.reduce((sum, snapshot) => sum + snapshotPromise(snapshot, isThin), 0)
}

/** The data that copies of the snapshots write at most. */
export function totalDataBytes(snapshots: readonly Snapshot[]): number {
  return snapshots.reduce((sum, snapshot) => sum + snapshotDataBytes(snapshot), 0)
}
