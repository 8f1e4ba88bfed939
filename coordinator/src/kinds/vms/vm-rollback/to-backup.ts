/** The request and the steps of a rollback that restores a backup over its VM. */
import type { Operation, VirtualMachine, VirtualMachineRollback } from '@keelson/shared/model'
import {
  recordProgress,
  requireNoConflict,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import { findReadyBackup } from '../../backups/backup/lookup.ts'
import { matchDisks, startInPlaceRestore } from '../../backups/backup/restore-in-place.ts'
import { enforceQuotas } from '../../cluster/tenant/quota.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { derivedUid, includeDecision } from '../../common/compose.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findVm } from '../../common/lookup.ts'
import { refusalOf, refuseInvalid } from '../../common/refuse.ts'
import { recordRequest, retriedRollback } from '../../common/request-id.ts'
import { checkDesiredStateSize } from '../../limits/desired-state.ts'
import { decideWithCopySpace } from '../../storage/copy-space/index.ts'
import { endInterruption, updateKeepingNode, withVmAtRest } from '../vm/interruption.ts'
import { powerStateOf } from '../vm/phase.ts'
import { refuseVm } from '../vm/place.ts'
import { freeName } from '../vm/volume-names.ts'
import { decideCreateVmSnapshot } from '../vm-snapshot/snapshot.ts'
import { findVmSnapshot, markVmSnapshotDeleting, requireUsable } from '../vm-snapshot/status.ts'
import {
  endRollback,
  isReleased,
  powerAfterRollback,
  requireStopped,
  rollDisksBack,
  STOP_TIMEOUT_MS,
  withoutRollback,
} from './rollback.ts'

type Result = StepResult<VirtualMachine>

/**
 * Starts to restore a backup over a VM's disks. The operation halts the VM, snapshots it so that a
 * failed restore can be undone, and then overwrites the disks.
 *
 * A retry with the same request ID returns the original operation. A retry without an ID is
 * recognized only while that operation is running.
 */
export function decideRollbackToBackup(
  state: StateView,
  command: CommandOf<'RollbackVirtualMachine'>,
): Decision {
  const { name, requestId, restart, stamp } = command
  if (command.snapshot !== '') refuseInvalid('name either a VM snapshot or a backup, not both')

  const vm = findVm(state, name)
  const backup = findReadyBackup(state, command.backup ?? '')
  const subject = `vm/${name}`
  const draft = createDraft(state, stamp)

  const retried = retriedRollback(state, subject, requestId, backup)
  if (retried) return draft.decision({ name, operation: retried })

  if (requestId === '' && vm.status.rollback?.backup === backup.meta.name) {
    return draft.decision({ name, operation: vm.status.rollback.operation })
  }

  requireNoConflict(state, subject, 'rollback', 'cannot be restored')
  refuseKubernetesOwned('VM', vm.meta, stamp, 'edit')

  if (vm.status.rescue) {
    refuseVm(name, 'is in rescue mode', `leave it first: keelson vm rescue disable ${name}`)
  }

  requireStopped(vm, restart)

  // Dry-run the restore and the snapshot, so that problems are refused before the shutdown.
  const snapshot = freeName(state.table('vmSnapshot'), name, 'before-restore')
  startInPlaceRestore(createDraft(state, stamp), vm, backup)
  startSnapshot(createDraft(state, stamp), name, snapshot)

  const halted = updateKeepingNode(draft, name, { runPolicy: 'Halted' })
  const message = `waiting for the VM to stop before restoring backup ${backup.meta.name}`
  const operation = startOperation(draft, 'VirtualMachineRollback', subject, message)
  recordRequest(draft, operation, requestId, backup)

  const rollback: VirtualMachineRollback = {
    ...powerAfterRollback(state, vm, restart),
    backup: backup.meta.name,
    snapshot,
    operation,
    restoring: false,
  }

  draft.put('virtualMachine', name, withRollback(halted, rollback))
  draft.event('Normal', 'VirtualMachineRollback', subject, `to backup ${backup.meta.name}`)

  const overwrittenVolumes = matchDisks(vm, backup).map(({ volume }) => volume)
  return draft.decision({ name, operation, overwrittenVolumes })
}

function withRollback(vm: VirtualMachine, change: Partial<VirtualMachineRollback>): VirtualMachine {
  return { ...vm, status: { ...vm.status, rollback: { ...vm.status.rollback!, ...change } } }
}

/**
 * Starts the VM snapshot that saves the disks before a backup overwrites them, and returns the name
 * of its operation. The same quota and size limits apply as for a user's snapshot.
 */
function startSnapshot(draft: Draft, virtualMachine: string, name: string): string {
  const stamp = { ...draft.stamp, uid: derivedUid(draft.stamp.uid, name) }
  const command = { type: 'CreateVmSnapshot', stamp, name, labels: {}, virtualMachine } as const

  const outcome = includeDecision(draft, (state) => {
    // Decide as if the VM were simply halted, or its own rollback would block the snapshot.
    const stateWithVmHalted = withVmAtRest(state, virtualMachine)
    const decision = decideWithCopySpace(stateWithVmHalted, (trial) =>
      decideCreateVmSnapshot(trial, command),
    )

    enforceQuotas(state, decision.writes)
    checkDesiredStateSize(state, decision.writes)
    return decision
  })

  return outcome.operation!
}

/** The snapshot or restore that the rollback started last. */
export function childOperationOf(
  state: StateView,
  { status }: VirtualMachine,
): Operation | undefined {
  const { restoreOperation, snapshotOperation } = status.rollback ?? {}
  return state.operations.get(restoreOperation ?? snapshotOperation ?? '')
}

/**
 * Snapshots the VM once it has stopped, so that the snapshot has every write of the guest. Returns
 * undefined until then, and always for a rollback to a snapshot, which saves nothing.
 */
export function saveDisks(draft: Draft, vm: VirtualMachine): Result {
  const { backup, operation, snapshot } = vm.status.rollback!
  if (!backup || !isReleased(draft.state, vm)) return undefined

  const snapshotOperation = startSnapshot(draft, vm.meta.name, snapshot)
  recordProgress(draft, operation, { message: `taking snapshot ${snapshot}` })
  return [withRollback(vm, { snapshotOperation })]
}

/**
 * Starts to write the backup over the VM's disks. Returns undefined while the snapshot of their
 * previous data is still being taken. Raises if that snapshot is unusable, or a disk is in use
 * again.
 */
export function overwriteDisks(draft: Draft, vm: VirtualMachine): Result {
  const { state } = draft
  const { name } = vm.meta
  const { backup = '', operation, snapshot } = vm.status.rollback!
  const snapshotOperation = childOperationOf(state, vm)
  if (snapshotOperation?.phase === 'Running') return undefined

  if (snapshotOperation && snapshotOperation.phase !== 'Succeeded') {
    refuseVm(name, `got no snapshot: ${snapshotOperation.message}`)
  }

  requireUsable(state, findVmSnapshot(state, snapshot), vm)
  if (!isReleased(state, vm)) refuseVm(name, 'has a disk that was attached after the snapshot')

  const restoreOperation = startInPlaceRestore(draft, vm, findReadyBackup(state, backup))
  recordProgress(draft, operation, { message: `restoring backup ${backup}` })
  return [withRollback(draft.get('virtualMachine', name)!, { restoreOperation })]
}

/**
 * Checks an in-place backup restore during its first stage, which snapshots the VM's disks.
 * Returns the failure if the operation cannot go on to overwrite the disks, and else undefined.
 */
export function failWhileSaving(draft: Draft, vm: VirtualMachine): Result {
  // Try the next stage on a scratch draft. It is refused if the snapshot has failed, for example.
  const problem = refusalOf(() => overwriteDisks(createDraft(draft.state, draft.stamp), vm))
  if (problem === undefined) return undefined
  return cancelSaving(draft, vm, `${problem}; no disk was changed`)
}

/**
 * Ends a rollback that is still snapshotting the VM's previous data, and resumes the VM. The
 * snapshot is deleted, because it could be inconsistent if the guest starts before it is complete.
 */
export function cancelSaving(draft: Draft, vm: VirtualMachine, message = ''): Result {
  const snapshot = draft.get('vmSnapshot', vm.status.rollback!.snapshot)
  if (snapshot && snapshot.meta.deletionRequestedAt === undefined) {
    markVmSnapshotDeleting(draft, snapshot)
  }

  return endRollback(draft, vm, message)
}

/** Starts the VM once the backup has been written and read back. */
export function finishOverwriting(draft: Draft, vm: VirtualMachine): Result {
  if (childOperationOf(draft.state, vm)?.phase !== 'Succeeded') return undefined

  const { backup, snapshot } = vm.status.rollback!
  const message = `restored from backup ${backup} (snapshot ${snapshot} has the previous data)`
  return endRollback(draft, vm, message)
}

/** Why the restore failed; undefined if it is running or has succeeded. */
function restoreFailure(state: StateView, vm: VirtualMachine): string | undefined {
  const { message = 'its result is unknown', phase } = childOperationOf(state, vm) ?? {}
  if (phase === 'Running' || phase === 'Succeeded') return undefined
  return `backup ${vm.status.rollback!.backup} was not restored: ${message}`
}

/**
 * After a failed backup restore, rolls the partly written disks back to the snapshot taken before
 * it. Returns undefined if the restore has not failed, or the disks cannot be rolled back yet.
 */
export function undoOverwriting(draft: Draft, vm: VirtualMachine): Result {
  const failure = restoreFailure(draft.state, vm)
  if (!failure || whyNotUndoable(draft, vm)) return undefined
  return rollDisksBack(draft, withRollback(vm, { failure }))
}

/** Why the disks cannot return to their pre-restore snapshot now; undefined if a dry run passes. */
function whyNotUndoable({ stamp, state }: Draft, vm: VirtualMachine): string | undefined {
  if (!isReleased(state, vm)) return 'a node has not released the disks'
  return refusalOf(() => rollDisksBack(createDraft(state, stamp), vm))
}

/**
 * Checks a rollback in the stage in which a VM backup is written over the disks. Returns undefined
 * if the rollback can continue.
 *
 * Fails it, leaving the VM halted, if writing the backup has failed and still cannot be undone
 * after STOP_TIMEOUT_MS. An operation that kept running would block a manual repair.
 */
export function failWhileOverwriting(draft: Draft, vm: VirtualMachine): Result {
  const { stamp, state } = draft
  const failure = restoreFailure(state, vm)

  // If the restore's operation is no longer on record, the timeout counts as expired.
  const restoreEndedAt = childOperationOf(state, vm)?.finishedAt ?? 0
  if (!failure || stamp.now - restoreEndedAt < STOP_TIMEOUT_MS) return undefined

  const obstacle = whyNotUndoable(draft, vm)
  return obstacle ? endWithoutStarting(draft, vm, `${failure}; ${obstacle}`) : undefined
}

/** Ends without starting the VM, because its disks may be partly written. */
function endWithoutStarting(draft: Draft, vm: VirtualMachine, problem: string): Result {
  const { name } = vm.meta
  const remedy = `keelson vm rollback ${name} ${vm.status.rollback!.snapshot}`
  const message = `${problem}; the disks may be partly overwritten, so the VM was not started; to get the previous data back: ${remedy}`

  draft.put('virtualMachine', name, withoutRollback(vm))

  // The rollback has halted the VM, so its current power state keeps it off.
  return endInterruption(draft, name, powerStateOf(vm), message)
}
