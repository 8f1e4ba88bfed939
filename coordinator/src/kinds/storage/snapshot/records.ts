/** Helpers that write snapshot records. */
import { isHidden, type Snapshot, snapshotPhase, wasCompleted } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'

/** Stores a snapshot, with its phase derived from its replicas. */
export function putSnapshot(draft: Draft, snapshot: Snapshot): void {
  const { name } = snapshot.meta
  const phase = snapshotPhase(snapshot)
  const before = draft.get('snapshot', name)
  const after = { ...snapshot, status: { ...snapshot.status, phase } }

  // A hidden snapshot can be the source of a clone, whose nodes wait for it to be complete.
  const hasChanged = before?.status.phase !== phase || wasCompleted(before) !== wasCompleted(after)
  if (isHidden(name) && hasChanged) touchCloneNodes(draft, name)

  draft.put('snapshot', name, after)
}

/**
 * Sends a new desired state to the nodes of each volume that is being cloned from the temporary
 * snapshot `source`. Those nodes wait for the snapshot to be complete.
 */
function touchCloneNodes(draft: Draft, source: string): void {
  for (const { kind, phase, subject } of draft.state.operations.values()) {
    if (kind !== 'VolumeClone' || phase !== 'Running') continue

    // The operation's subject is "volume/NAME".
    const cloneName = subject.slice(subject.indexOf('/') + 1)
    const volume = draft.get('volume', cloneName)
    if (volume?.spec.sourceSnapshot === source) {
      for (const { node } of volume.status.replicas) draft.touchNode(node)
    }
  }
}

/** Stores the snapshot with every replica Deleting, and notifies its nodes. */
export function markSnapshotDeleting(draft: Draft, snapshot: Snapshot): void {
  const replicas = snapshot.status.replicas.map((replica) => ({
    ...replica,
    phase: 'Deleting' as const,
  }))

  putSnapshot(draft, {
    ...snapshot,
    meta: { ...snapshot.meta, deletionRequestedAt: draft.stamp.now },
    status: { ...snapshot.status, replicas },
  })
  for (const replica of replicas) draft.touchNode(replica.node)
}
