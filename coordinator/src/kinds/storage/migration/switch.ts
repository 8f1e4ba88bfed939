/** Ends a storage migration's copy, by switching the volume to it or by discarding it. */
import {
  contentUidOf,
  storageNameOf,
  type Volume,
  type VolumeMigration,
} from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { findPartialRestore } from '../../common/partial-restore.ts'
import { describeReplicaLocations } from '../replica/allocation.ts'
import { dataReplicas } from '../replica/preconditions.ts'
import {
  putVolume,
  touchNodes,
  volumeSubject,
  withoutAttachment,
  withReplicasDeleting,
  withStatus,
} from '../replica/volume-record.ts'
import { markDeleting } from '../volume/volume.ts'

/** The volume with changes to its migration. */
export function withMigration(volume: Volume, changes: Partial<VolumeMigration>): Volume {
  return withStatus(volume, { migration: { ...volume.status.migration!, ...changes } })
}

/** The temporary volume, unless it is gone or being deleted. */
export function findTarget(draft: Draft, { status }: Volume): Volume | undefined {
  const target = draft.get('volume', status.migration!.temporaryVolume)
  return target?.meta.deletionRequestedAt === undefined ? target : undefined
}

/** Swaps the replicas of the two records, and deletes the temporary one with the old data. */
export function switchToTarget(draft: Draft, volume: Volume, target: Volume): Volume {
  const { meta, spec, status } = volume
  const { encrypted, nodes, pool, replicas, storageClass } = status.migration!.spec
  const retired = withStatus(
    { ...target, status },
    {
      contentUid: contentUidOf(volume),
      storageName: storageNameOf(volume),
      temporaryFor: meta.name,
      migration: undefined,
    },
  )

  markDeleting(draft, retired)
  touchNodes(draft, target)

  const locations = describeReplicaLocations(dataReplicas(target))
  draft.event('Normal', 'VolumeSwitched', volumeSubject(volume), `its data is now on ${locations}`)

  const partialRestore = findPartialRestore(volume)
  const switched = withStatus(
    {
      meta: { ...meta, generation: meta.generation + 1 },
      spec: { ...spec, storageClass, pool, replicas, nodes, ...(encrypted && { encrypted }) },
      status: target.status,
    },
    {
      contentUid: contentUidOf(target),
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

/** Deletes the temporary volume. The volume keeps its replicas, which have every write. */
export function discardTarget(draft: Draft, volume: Volume): Volume {
  const target = findTarget(draft, volume)
  const isRestored = draft.state.table('node').get(volume.status.migration!.node)?.awaitsReport
  if (target && isRestored) keepAfterRestore(draft, volume, target)
  else if (target) markDeleting(draft, target)

  touchNodes(draft, volume)
  return withStatus(withoutCopyAttachment(volume), { migration: undefined })
}

/** Keeps the target, which has the only data if the switch happened after the restored backup. */
function keepAfterRestore(draft: Draft, volume: Volume, target: Volume): void {
  putVolume(draft, withStatus(target, { temporaryFor: undefined }))
  const message = `the cluster was restored to a time during its migration; volume "${target.meta.name}" is kept, because it may have the current data`
  draft.event('Warning', 'MigrationCopyKept', volumeSubject(volume), message)
}

/** An offline migration attaches the volume only to copy it. */
function withoutCopyAttachment(volume: Volume): Volume {
  const { node, vm } = volume.status.migration!
  if (vm !== undefined) return volume
  return withReplicasDeleting(withoutAttachment(volume, node), ({ role }) => role === 'Diskless')
}
