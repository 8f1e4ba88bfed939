/**
 * The state machine of a VM rollback, to a snapshot or to a backup.
 *
 *   Stopping     the VM is halted with its reservation, and releases its disks
 *   Saving       for a backup: the stopped VM gets a snapshot
 *   Overwriting  for a backup: a restore writes the disks; if it fails, Restoring undoes it
 *   Restoring    all volumes roll back; one transaction starts them all and changes the VM's spec
 *
 * The VM cannot be changed or started meanwhile, so no guest sees a mix of old and new disks.
 */
import type { Operation } from '@keelson/shared/model'
import { subjectName, type VirtualMachine } from '@keelson/shared/model'
import {
  type Claim,
  keepWaiting,
  type OperationType,
  type StepResult,
  type Wait,
  waitsOfChild,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import { targetClaim } from '../../backups/backup/lookup.ts'
import { refusalOf } from '../../common/refuse.ts'
import {
  endRollback,
  failOnLostDisk,
  finishRollback,
  isReleased,
  rollDisksBack,
  STOP_TIMEOUT_MS,
} from './rollback.ts'
import {
  cancelSaving,
  childOperationOf,
  failWhileOverwriting,
  failWhileSaving,
  finishOverwriting,
  overwriteDisks,
  saveDisks,
  undoOverwriting,
} from './to-backup.ts'

type Stage = 'Stopping' | 'Saving' | 'Overwriting' | 'Restoring'

/** Rolls a VM back. */
export const vmRollback: OperationType<VirtualMachine, Stage> = {
  kind: 'VirtualMachineRollback',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf,
  stages: {
    Stopping: {
      Failed: failWhileStopping,
      Saving: saveDisks,
      Restoring: rollDisksBack,
      Cancelled: (draft, vm) => endRollback(draft, vm, ''),
    },
    Saving: {
      Failed: failWhileSaving,
      Overwriting: overwriteDisks,
      Cancelled: (draft, vm) => cancelSaving(draft, vm),
    },
    Overwriting: {
      Failed: failWhileOverwriting,
      Succeeded: finishOverwriting,
      Restoring: undoOverwriting,
    },
    Restoring: { Failed: failWhileRestoring, Succeeded: finishRollback },
  },
  claims,
  waitingFor,
  onNodeLost: {
    Stopping(draft, vm, loss) {
      // Deleting the node releases the disks.
      if (loss.cause === 'deleted') return { action: 'wait' }

      const [record, message = ''] = endRollback(draft, vm, `${loss.message}; no disk was changed`)!
      return { action: 'fail', record, message }
    },
    Saving: keepWaiting,
    Overwriting: keepWaiting,
    Restoring: keepWaiting,
  },
  nodeTimeoutMs: () => STOP_TIMEOUT_MS,
  blocksWorkload: true,
  percentOf: (vm, state) =>
    stageOf(vm) === 'Overwriting' ? (childOperationOf(state, vm)?.progressPercent ?? 0) : 0,
  whyNotCancellable(vm) {
    const advice =
      stageOf(vm) === 'Overwriting'
        ? `to return them to their snapshot, cancel the backup restore ${vm.status.rollback!.restoreOperation}`
        : 'this can no longer be cancelled'

    return `the disks of VM "${vm.meta.name}" are being replaced; ${advice}`
  },
}

/** Derives the stage from the fields that each stage adds to the record, the latest first. */
function stageOf({ status: { rollback } }: VirtualMachine): Stage {
  if (rollback?.restoring) return 'Restoring'
  if (rollback?.restoreOperation) return 'Overwriting'
  return rollback?.snapshotOperation ? 'Saving' : 'Stopping'
}

/**
 * The objects that a running rollback locks against conflicting requests: the VM, its snapshot and,
 * for a rollback to a backup, the backup and its target.
 */
function claims({ meta, status: { rollback } }: VirtualMachine, state: StateView): Claim[] {
  // The operation briefly removes `status.rollback` to update the VM without blocking itself.
  if (!rollback) return []

  const backup = state.table('dataBackup').get(rollback.backup ?? '')
  const source = backup ? `backup "${backup.meta.name}"` : `snapshot "${rollback.snapshot}"`
  const readClaim = (subject: string): Claim => ({
    subject,
    activity: 'reading',
    description: 'it is in use by a rollback',
  })

  return [
    {
      subject: `vm/${meta.name}`,
      activity: 'rolling-back-vm',
      description: `it is being rolled back to ${source}`,
    },
    readClaim(`vm-snapshot/${rollback.snapshot}`),
    ...(backup ? [readClaim(`backup/${backup.meta.name}`), targetClaim(backup)] : []),
  ]
}

/** Lists what the rollback waits for in its current stage, the most informative first. */
function waitingFor(state: StateView, vm: VirtualMachine): readonly Wait[] {
  const { disks, lastNode = '', node } = vm.status

  switch (stageOf(vm)) {
    case 'Stopping':
      return [{ reason: 'the VM to stop and release its disks', node: node || lastNode }]
    case 'Saving':
      return waitsOfChild(childOperationOf(state, vm))
    case 'Overwriting':
      // A backup restore is writing the disks.
      return [
        ...waitsOfChild(childOperationOf(state, vm)),
        // This comes first only once the backup restore has ended. If that has failed, the disks
        // must return to the snapshot, and `failWhileOverwriting` gives up after this time.
        { reason: 'all replicas, to undo the failed restore', expectedMs: STOP_TIMEOUT_MS },
      ]
    case 'Restoring':
      // The volumes are rolling back to the snapshot.
      return disks.flatMap(({ volume }) =>
        waitsOfChild(state.runningOperation('VolumeRollback', `volume/${volume}`)),
      )
  }
}

/**
 * Fails a rollback that has not changed any disk yet: if the VM does not release its disks in time,
 * or a dry run of the next step is refused. Returns undefined
 * if the rollback can continue.
 */
function failWhileStopping(
  draft: Draft,
  vm: VirtualMachine,
  operation: Operation,
): StepResult<VirtualMachine> {
  const { stamp, state } = draft
  const nextStep = vm.status.rollback!.backup ? saveDisks : rollDisksBack
  const hasTimedOut =
    stamp.now - operation.meta.createdAt > STOP_TIMEOUT_MS && !isReleased(state, vm)

  const problem = hasTimedOut
    ? `the VM's disks are still in use after ${STOP_TIMEOUT_MS / 60_000} minutes`
    : refusalOf(() => nextStep(createDraft(state, stamp), vm))

  if (problem === undefined) return undefined
  return endRollback(draft, vm, `${problem}; no disk was changed`)
}

/**
 * Fails the operation if a disk is lost while the volumes roll back to the snapshot. If they roll
 * back only to undo a failed backup restore, the operation also ends as Failed once they are done.
 * Otherwise returns undefined.
 */
function failWhileRestoring(draft: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  const isUndo = vm.status.rollback!.failure !== undefined
  return failOnLostDisk(draft, vm) ?? (isUndo ? finishRollback(draft, vm) : undefined)
}
