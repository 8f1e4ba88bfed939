/** Sends the copy of a storage migration to its node, and records the node's reports on it. */
import {
  contentUidOf,
  sameData,
  storageNameOf,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import type { DiskCopyOrder, DiskCopyStatus } from '@keelson/shared/node-items'
import type { Draft, StateView } from '../../../state/index.ts'
import type { DirectOnNodes } from '../../common/on-nodes.ts'
import { advanceVolumeOperation, putVolume } from '../replica/volume-record.ts'
import { volumeMigration } from './operation.ts'
import { withMigration } from './switch.ts'

/** Whether the node is copying the volume for a storage migration, or is completing that copy. */
function isCopiedOn({ status: { migration } }: Volume, node: string): boolean {
  return (
    migration?.node === node && (migration.stage === 'Copying' || migration.stage === 'Switching')
  )
}

/**
 * The volumes whose storage migration uses this node for the copy, and has not switched over yet.
 */
function volumesMigratedBy(state: StateView, node: string): readonly Volume[] {
  return state
    .runningOperations()
    .filter(({ kind }) => kind === 'VolumeMigration')
    .flatMap((operation) => state.volumes.get(subjectName(operation)) ?? [])
    .filter(
      ({ status }) => status.migration?.node === node && status.migration.stage !== 'Cleaning',
    )
}

/** The instructions for the agent, if one of the VM's disks is being copied on the node. */
export function diskCopyOrderOf(
  state: StateView,
  vm: string,
  node: string,
): DiskCopyOrder | undefined {
  for (const disk of state.virtualMachines.get(vm)?.status.disks ?? []) {
    const volume = state.volumes.get(disk.volume)
    if (volume?.status.migration?.vm !== vm || !isCopiedOn(volume, node)) continue

    const { bandwidthBytesPerSecond, isSparse, limitBytes, operation, stage, targetStorageName } =
      volume.status.migration

    return {
      id: operation,
      source: storageNameOf(volume),
      target: targetStorageName,
      bytesPerSecond: bandwidthBytesPerSecond,
      isSwitching: stage === 'Switching',
      isSparse,
      limitBytes,
    }
  }

  return undefined
}

/**
 * Records a node's report on the disk copy of a storage migration. Advances the migration in the
 * same transaction, because the guest may be paused while it waits to switch to the new copy.
 */
export function recordCopyStatus(draft: Draft, node: string, status: DiskCopyStatus): void {
  const { error = 'the copy failed', id: operationName, percent = 0, state: copyState } = status
  const operation = draft.get('operation', operationName)
  const volume = operation && draft.get('volume', subjectName(operation))

  // Ignore a report on a migration that has ended, or that this node is not copying.
  if (volume?.status.migration?.operation !== operationName || !isCopiedOn(volume, node)) return

  const changes = copyState === 'Failed' ? { error: `${node}: ${error}` } : { copyState, percent }

  const reported = withMigration(volume, changes)
  if (!sameData(reported.status.migration, volume.status.migration)) {
    putVolume(draft, advanceVolumeOperation(draft, volumeMigration, reported))
  }
}

/** An offline copy keeps nothing on its node, so it is dropped instead of being sent as Absent. */
export const onNodes: DirectOnNodes<'volumeCopy'> = {
  item: 'volumeCopy',
  assignedTo: (state, node) =>
    volumesMigratedBy(state, node).flatMap(({ meta: { name }, status }) => {
      const { operation: uid, stage, vm } = status.migration!
      return vm === undefined && stage === 'Copying'
        ? { kind: 'volumeCopy', name, node, uid, isLeaving: false }
        : []
    }),
  desired(state, name) {
    const volume = state.volumes.get(name)!
    const {
      bandwidthBytesPerSecond: bytesPerSecond,
      limitBytes,
      operation,
      temporaryVolume,
    } = volume.status.migration!

    const target = state.volumes.get(temporaryVolume)
    if (!target) return undefined
    return {
      uid: operation,
      spec: {
        sourceUid: contentUidOf(volume),
        targetUid: contentUidOf(target),
        bytesPerSecond,
        limitBytes,
      },
    }
  },
  observed(draft, { node, uid }, { message, phase, status }) {
    const unfinishedState = phase === 'Failed' ? 'Failed' : 'Copying'
    const state = phase === 'Ready' ? 'Complete' : unfinishedState
    recordCopyStatus(draft, node, { id: uid, state, percent: status.percent, error: message })
  },
  // The operation fails when its node is lost.
  forgetNode: () => undefined,
}
