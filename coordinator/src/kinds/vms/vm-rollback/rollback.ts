/** The request and the steps that roll a VM back to a snapshot; see `operation.ts`. */
import {
  sameData,
  type VirtualMachine,
  type VirtualMachineRollback,
  type VirtualMachineSpec,
  type VmSnapshot,
} from '@keelson/shared/model'
import {
  recordProgress,
  requireNoConflict,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type PowerState, type StateView } from '../../../state/index.ts'
import { enforceQuotas } from '../../cluster/tenant/quota.ts'
import type { CommandOf, Decision, Stamp } from '../../common/command.ts'
import { derivedUid, includeDecision, stateAfter } from '../../common/compose.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findSnapshot, findVm, findVolume } from '../../common/lookup.ts'
import { notPlaceable, refuseOccupied } from '../../common/refuse.ts'
import { recordRequest, retriedRollback } from '../../common/request-id.ts'
import { resizedCompute, unpluggedDevices } from '../../common/vm-changes.ts'
import { isWithheld } from '../../common/vm-holds.ts'
import {
  decideRollbackSnapshot,
  nodeUsingVolume,
  refuseRollback,
} from '../../storage/snapshot/rollback.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { asExistingVolume } from '../vm/from-volumes.ts'
import { endInterruption, hasLeftNode, updateKeepingNode } from '../vm/interruption.ts'
import { hasFinished, needsPlacement } from '../vm/phase.ts'
import { placeExistingVm, tryPlaceVmOnNode, withoutPlacement, withPlacement } from '../vm/place.ts'
import { withReservationFor } from '../vm/reservation.ts'
import { writableDisks } from '../vm-snapshot/disks.ts'
import { findVmSnapshot, requireUsable } from '../vm-snapshot/status.ts'

/** A guest has two minutes to shut down. A node that takes this long is not going to answer. */
export const STOP_TIMEOUT_MS = 600_000

/**
 * Starts to roll a VM back to one of its snapshots, beginning by halting the VM. The outcome lists
 * the volumes that the rollback will detach, and those that it will overwrite.
 *
 * A retry with the same request ID returns the original operation. A retry without an ID is
 * recognized only while that operation is running.
 */
export function decideRollbackVm(
  state: StateView,
  command: CommandOf<'RollbackVirtualMachine'>,
): Decision {
  const { name, requestId, restart, stamp } = command
  const vm = findVm(state, name)
  const snapshot = findVmSnapshot(state, command.snapshot)
  const draft = createDraft(state, stamp)

  const retried = retriedRollback(state, `vm/${name}`, requestId, snapshot)
  if (retried) return draft.decision({ name, operation: retried })

  const running = vm.status.rollback

  // A rollback to a backup also has a `snapshot`, but that one saves the previous data.
  if (requestId === '' && running?.snapshot === command.snapshot && !running.backup) {
    return draft.decision({ name, operation: running.operation })
  }

  requireNoConflict(state, `vm/${name}`, 'rollback', 'cannot be rolled back')
  refuseKubernetesOwned('VM', vm.meta, stamp, 'edit')
  requireUsable(state, snapshot, vm)
  requireStopped(vm, restart)

  // Raise if any volume cannot be rolled back. Use by this VM is allowed, as it will be stopped.
  for (const disk of snapshot.status.disks) {
    const attachedVm = state.nodeIndex.vmsOf(disk.volume).has(name) ? vm : undefined
    refuseRollback(
      state,
      findVolume(state, disk.volume),
      findSnapshot(state, disk.snapshot),
      attachedVm,
    )
  }

  // Dry run, so that problems such as an exceeded memory quota are refused before the shutdown.
  const restored = updateVm(createDraft(state, stamp), vm, restoredSpec(vm, snapshot))
  const restoredVolumes = new Set(restored.spec.disks.map(volumeOf))
  const detached = vm.spec.disks.map(volumeOf).filter((volume) => !restoredVolumes.has(volume))

  // Halt the VM, and reserve enough CPU and memory on its node for the snapshot's spec too.
  const halted = withReservationFor(
    updateKeepingNode(draft, name, { runPolicy: 'Halted' }),
    restored,
  )

  const message = `waiting for the VM to stop before rolling back to ${command.snapshot}`
  const operation = startOperation(draft, 'VirtualMachineRollback', `vm/${name}`, message)
  recordRequest(draft, operation, requestId, snapshot)

  const rollback: VirtualMachineRollback = {
    snapshot: command.snapshot,
    operation,
    restoring: false,
    ...powerAfterRollback(state, vm, restart),
  }

  draft.put('virtualMachine', name, { ...halted, status: { ...halted.status, rollback } })
  draft.event('Normal', 'VirtualMachineRollback', `vm/${name}`, `to ${command.snapshot}`)

  // These include volumes that have left the VM since, such as a boot disk that a reinstall kept.
  const overwrittenVolumes = snapshot.status.disks.map(({ volume }) => volume)
  const items = [...resizedCompute(vm, restored), ...unpluggedDevices(vm, restored)]
  const effects = items.length > 0 && { effects: { items } }
  return draft.decision({ name, operation, volumes: detached, overwrittenVolumes, ...effects })
}

/** Raises FAILED_PRECONDITION if the rollback would stop a guest without having been asked to. */
export function requireStopped({ meta, spec, status }: VirtualMachine, restart: boolean): void {
  const isHaltedOrStopped = !needsPlacement(spec) || status.phase === 'Stopped'
  if (isHaltedOrStopped || restart) return

  refuseOccupied(
    `cannot roll back VM "${meta.name}" while it is ${status.phase}`,
    'stop it first, or use --restart to stop it now and start it after the rollback',
  )
}

/** The power state that the VM gets back when the rollback ends. */
export function powerAfterRollback(
  state: StateView,
  vm: VirtualMachine,
  restart: boolean,
): PowerState {
  // Restoring the run policy of a guest that has run to completion would run it a second time.
  const runPolicy = hasFinished(vm) ? 'Halted' : vm.spec.runPolicy

  // `poweredOn` is the power switch of the run policy Manual. It stays on if the user asked for a
  // restart, or if the VM is only being kept stopped, as by a tenant suspension.
  const keepsPowerSwitch = restart || isWithheld(state, vm)
  return { runPolicy, poweredOn: keepsPowerSwitch && vm.status.poweredOn === true }
}

/**
 * The VM's spec after a rollback. Compute resources and disks come from the snapshot, while
 * addresses, rules and policies stay as they are.
 */
function restoredSpec({ spec }: VirtualMachine, { status }: VmSnapshot): VirtualMachineSpec {
  const disks = status.vmSpec.disks.flatMap((saved) => {
    const current = spec.disks.find((disk) => volumeOf(disk) === volumeOf(saved))
    if (current) return { ...saved, source: current.source }

    // The disk was detached after the snapshot, so attach it again, unless it is read-only. A
    // snapshot does not retain read-only volumes, so that name may now belong to another volume.
    return saved.readOnly ? [] : asExistingVolume(saved)
  })

  return { ...spec, compute: status.vmSpec.compute, disks }
}

/**
 * The VM without `status.rollback`. While that field is set, all updates of the spec are refused,
 * including those that the rollback itself has to make.
 */
export function withoutRollback(vm: VirtualMachine): VirtualMachine {
  const { rollback: _, ...status } = vm.status
  return { ...vm, status }
}

/**
 * Replaces the VM's spec with the checks of a user's update, including quotas. The returned VM
 * lacks `status.rollback`, which has to be removed because it would block the update.
 */
function updateVm(draft: Draft, vm: VirtualMachine, spec: VirtualMachineSpec): VirtualMachine {
  const { name } = vm.meta
  draft.put('virtualMachine', name, withoutRollback(vm))

  const value = updateKeepingNode(draft, name, { spec })
  enforceQuotas(draft.state, [{ kind: 'virtualMachine', id: name, value }])
  return value
}

/**
 * Reserves capacity for the CPUs and memory that the VM gets from its snapshot, on its current node
 * if possible. Raises if the VM fits nowhere; no disk has been changed at that point.
 */
function placeRestored(draft: Draft, vm: VirtualMachine): void {
  const state = stateAfter(draft)
  const noLimits = {}
  const explain = false
  const placement =
    tryPlaceVmOnNode(state, vm, vm.status.node) ?? placeExistingVm(state, vm, noLimits, explain)
  if (placement.node === '') throw notPlaceable(placement.report)

  draft.put('virtualMachine', vm.meta.name, withPlacement(state, vm, placement, draft.stamp.now))
}

/**
 * Whether no node uses the disks to roll back. The VM's node must also have removed the domain,
 * whose firmware files would otherwise outlive the rollback.
 */
export function isReleased(state: StateView, vm: VirtualMachine): boolean {
  if (!hasLeftNode(state, vm)) return false

  // For a rollback to a backup, check all writable disks. Otherwise, check the snapshot's disks.
  const { backup, snapshot } = vm.status.rollback!
  const snapshotDisks = state.table('vmSnapshot').get(snapshot)?.status.disks ?? []
  const volumes = backup
    ? writableDisks(vm.spec).map(volumeOf)
    : snapshotDisks.map(({ volume }) => volume)

  return !volumes
    .flatMap((volume) => state.volumes.get(volume) ?? [])
    .some((volume) => nodeUsingVolume(state, volume))
}

/**
 * Gives the VM the spec from its snapshot, and starts to roll all its volumes back. Returns
 * undefined while a node still uses the disks. Raises if any volume cannot be rolled back.
 */
export function rollDisksBack(draft: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  if (!isReleased(draft.state, vm)) return undefined

  const rollback = { ...vm.status.rollback!, restoring: true }
  const vmSnapshot = findVmSnapshot(draft.state, rollback.snapshot)
  requireUsable(draft.state, vmSnapshot)

  const updated = updateVm(draft, vm, restoredSpec(vm, vmSnapshot))

  // If the VM will restart on its node with other CPUs or memory, place it for that size. Its spec
  // says Halted for now, so the run policy is taken from the rollback record.
  const hasNode = vm.status.node !== ''
  const willRun = needsPlacement(rollback) && hasNode
  if (willRun && !sameData(updated.spec.compute, vm.spec.compute)) placeRestored(draft, updated)

  // Start one volume rollback per disk, each with its own UID.
  for (const { snapshot } of vmSnapshot.status.disks) {
    const stamp: Stamp = { ...draft.stamp, uid: derivedUid(draft.stamp.uid, snapshot) }
    includeDecision(draft, (state) =>
      decideRollbackSnapshot(state, { type: 'RollbackSnapshot', snapshot, stamp }, vm),
    )
  }

  const restored = draft.get('virtualMachine', vm.meta.name)!
  const message = `rolling the disks back to ${rollback.snapshot}`
  recordProgress(draft, rollback.operation, { message, progressPercent: 50 })
  return [{ ...restored, status: { ...restored.status, rollback } }]
}

/** Ends the rollback, with the VM halted, if a disk can no longer be rolled back. */
export function failOnLostDisk(
  { stamp, state }: Draft,
  vm: VirtualMachine,
): StepResult<VirtualMachine> {
  // A disk is lost if its volume is deleted, or if it is still rolling back to a snapshot that has
  // failed or been deleted.
  const lostDisk = vm.status.disks.find((disk) => {
    const volume = state.volumes.get(disk.volume)
    if (!volume || volume.meta.deletionRequestedAt !== undefined) return true

    const { rollback } = volume.status
    if (!rollback) return false

    const phase = state.snapshots.get(rollback.snapshot)?.status.phase
    return phase !== 'Ready' && phase !== 'Pending'
  })
  if (!lostDisk) return undefined

  const problem = `disk "${lostDisk.name}" or its snapshot was lost`
  const halted = withoutPlacement(state, withoutRollback(vm), stamp.now)
  return [halted, `${problem}; the VM stays halted, so check its disks`]
}

/** Ends the rollback once all volumes have been rolled back. */
export function finishRollback(draft: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  const { disks, rollback } = vm.status
  if (disks.some(({ volume }) => draft.get('volume', volume)?.status.rollback)) return undefined

  // `failure` is set if this rollback has undone a failed backup restore.
  const { failure, snapshot } = rollback!
  return endRollback(draft, vm, `${failure ? `${failure}; ` : ''}rolled back to ${snapshot}`)
}

/**
 * Clears the rollback and resumes the VM with the power state that `status.rollback` has saved.
 * Returns the VM and the operation's final message.
 */
export function endRollback(
  draft: Draft,
  vm: VirtualMachine,
  message: string,
): StepResult<VirtualMachine> {
  draft.put('virtualMachine', vm.meta.name, withoutRollback(vm))
  const savedPower: PowerState = vm.status.rollback!
  return endInterruption(draft, vm.meta.name, savedPower, message)
}
