/** Ends a storage migration's copy, by switching the volume to it or by discarding it. */
import {
  contentUidOf,
  storageNameOf,
  type Volume,
  type VolumeMigration,
} from '@keelson/shared/model'
import { type Draft, dataReplicas } from '../../../state/index.ts'
import { findPartialRestore } from '../../common/partial-restore.ts'
import { describeReplicaLocations } from '../replica/allocation.ts'
import { withStatus } from '../replica/status.ts'
import { touchNodes, volumeSubject, withoutAttachment } from '../replica/volume-record.ts'
import { markDeleting } from '../volume/volume.ts'

/** The volume with changes to its migration. */
export function withMigration(volume: Volume, changes: Partial<VolumeMigration>): Volume {
  return withStatus(volume, { migration: { ...volume.status.migration!, ...changes } })
}

/** The temporary volume with a migration's new replicas, unless it is gone or being deleted. */
export function findTarget(draft: Draft, { status }: Volume): Volume | undefined {
  const target = draft.get('volume', status.migration!.temporaryVolume)
  return target?.meta.deletionRequestedAt === undefined ? target : undefined
}

/**
 * Completes a migration's copy by swapping the replicas of `volume` and of the temporary volume
 * `target`. Returns the volume with its new replicas and spec.
 */
export function switchToTarget(draft: Draft, volume: Volume, target: Volume): Volume {
  const { meta, spec, status } = volume
  const { encrypted, nodes, pool, replicas, storageClass } = status.migration!.spec

  // The temporary volume takes over the old replicas with their on-disk names, and is deleted.
  const targetWithOldReplicas = { ...target, status }
  const retired = withStatus(targetWithOldReplicas, {
    contentUid: contentUidOf(volume),
    storageName: storageNameOf(volume),
    temporaryFor: meta.name,
    migration: undefined,
  })

  markDeleting(draft, retired)
  touchNodes(draft, target)

  const locations = describeReplicaLocations(dataReplicas(target))
  draft.event('Normal', 'VolumeSwitched', volumeSubject(volume), `its data is now on ${locations}`)

  // The volume takes over the target's status, but keeps what describes its content: the file
  // system, and the condition that marks an incomplete restore.
  const partialRestore = findPartialRestore(volume)
  const switched = withStatus(
    {
      meta: { ...meta, generation: meta.generation + 1 },
      spec: { ...spec, storageClass, pool, replicas, nodes, ...(encrypted && { encrypted }) },
      status: target.status,
    },
    {
      contentUid: contentUidOf(target),
      // `expectedBytes` reserved pool space for the copy, which is now complete.
      replicas: target.status.replicas.map(({ expectedBytes: _, ...replica }) => replica),
      conditions: [...target.status.conditions, ...(partialRestore ? [partialRestore] : [])],
      filesystem: status.filesystem,
      resyncPriority: status.resyncPriority,
      temporaryFor: undefined,
      migration: { ...status.migration!, stage: 'Cleaning' },
    },
  )

  return withoutCopyAttachment(switched)
}

/**
 * Abandons a storage migration, and returns the volume with its old replicas. Deletes the temporary
 * volume with the new replicas.
 */
export function discardTarget(draft: Draft, volume: Volume): Volume {
  const target = findTarget(draft, volume)
  if (target) markDeleting(draft, target)

  touchNodes(draft, volume)
  return withStatus(withoutCopyAttachment(volume), { migration: undefined })
}

/**
 * Removes the attachment that an offline migration needed for its copy. After a live migration it
 * stays, because the VM uses it.
 */
function withoutCopyAttachment(volume: Volume): Volume {
  const { node, vm } = volume.status.migration!
  if (vm !== undefined) return volume
  return withoutAttachment(volume, node)
}
