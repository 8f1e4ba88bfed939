/** Decides what becomes of the snapshots in the pools that a migrated volume leaves. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  hasSnapshotCopy,
  isExpendable,
  isHidden,
  type Snapshot,
  snapshotCopies,
  type Volume,
} from '@keelson/shared/model'
import type { NodeLoss } from '../../../operations/index.ts'
import { type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import { moveSnapshots } from '../replica/move-start.ts'
import { isMovable } from '../replica/snapshot-copies.ts'
import { volumeSubject } from '../replica/volume-record.ts'

/** The snapshots that are in none of the migrated volume's pools, and so allow no rollback. */
function strandedSnapshots(state: StateView, migrated: Volume): readonly Snapshot[] {
  return [...state.nodeIndex.snapshotsOf(migrated.meta.name)]
    .sort()
    .map((name) => state.snapshots.get(name)!)
    .filter(({ meta }) => !isHidden(meta.name) && meta.deletionRequestedAt === undefined)
    .filter(
      (snapshot) => !dataReplicas(migrated).some((replica) => hasSnapshotCopy(snapshot, replica)),
    )
}

/**
 * Selects the snapshots to transfer to a migrated volume's new pools, and the single node to take
 * them from. Snapshots in another pool of a new replica's node are left out, because a node can
 * hold only one copy of a snapshot.
 */
function followingSnapshots(
  state: StateView,
  migrated: Volume,
): { readonly fromNode: string | undefined; readonly snapshots: readonly Snapshot[] } {
  const nodesOf = (snapshot: Snapshot): string[] => snapshotCopies(snapshot).map(({ node }) => node)
  const movable = strandedSnapshots(state, migrated).filter(
    (snapshot) =>
      isMovable(snapshot) &&
      !dataReplicas(migrated).some(({ node }) => nodesOf(snapshot).includes(node)),
  )

  // A transfer has a single source, so use the first node that has any of these snapshots.
  const [fromNode] = movable.flatMap(nodesOf)
  return {
    fromNode,
    snapshots: movable.filter((snapshot) => nodesOf(snapshot).includes(fromNode!)),
  }
}

/** Describes what happens to the snapshots that cannot follow the volume, a line per outcome. */
export function describeLeftSnapshots(state: StateView, migrated: Volume): readonly string[] {
  const { snapshots: following } = followingSnapshots(state, migrated)
  const leftBehind = strandedSnapshots(state, migrated).filter(
    (snapshot) => !following.includes(snapshot),
  )

  const byOutcome = Map.groupBy(leftBehind, (snapshot) =>
    isExpendable(snapshot)
      ? 'these scheduled snapshots are deleted'
      : 'these snapshots stay in their pool, for restores to new volumes but not for rollbacks',
  )

  return [...byOutcome].map(
    ([outcome, snapshots]) => `${outcome}: ${snapshots.map(({ meta }) => meta.name).join(', ')}`,
  )
}

/**
 * After a storage migration, starts to transfer the volume's snapshots to its new pools, and
 * returns the updated volume. If that is refused, records a warning and leaves them where they are.
 */
export function withSnapshotsFollowing(draft: Draft, migrated: Volume): Volume {
  const { name } = migrated.meta
  const { fromNode } = followingSnapshots(draft.state, migrated)
  if (fromNode === undefined) return migrated

  try {
    const anyReplicaNode = ''
    moveSnapshots(draft, migrated, { fromNode, toNode: anyReplicaNode })
    return draft.get('volume', name)!
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    warnLeftBehind(draft, migrated, fromNode, error.message)
    return migrated
  }
}

/** Warns of the snapshots that do not follow a volume, because a node loss ended its migration. */
export function leaveSnapshotsBehind(draft: Draft, migrated: Volume, loss: NodeLoss): void {
  const { fromNode } = followingSnapshots(draft.state, migrated)
  if (fromNode === undefined) return

  // The snapshot copies of a deleted node go with it, so there is nothing to try again.
  if (loss.cause === 'deleted' && loss.node === fromNode) return

  warnLeftBehind(draft, migrated, fromNode, loss.message)
}

/** Records that snapshots stay on a node, with the command that moves them. */
export function warnLeftBehind(
  draft: Draft,
  migrated: Volume,
  fromNode: string,
  cause: string,
): void {
  const command = `keelson volume replica migrate ${migrated.meta.name} --node ${fromNode}`
  const message = `${cause}; to try again: ${command}`
  draft.event('Warning', 'SnapshotsLeftBehind', volumeSubject(migrated), message)
}
