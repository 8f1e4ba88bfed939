/**
 * Rolls a VM back to a snapshot.
 *
 *   Stopping    the VM is halted with its reservation, and releases its disks; can be cancelled
 *   Restoring   all volumes roll back, having started in one transaction with the change of spec
 *
 * The VM cannot be changed or started meanwhile, so no guest sees a mix of old and new disks.
 */
import {
  type Operation,
  sameData,
  subjectName,
  type VirtualMachine,
  type VirtualMachineRollback,
  type VirtualMachineSpec,
  type VmSnapshot,
} from '@keelson/shared/model'
import {
  keepWaiting,
  type OperationType,
  recordProgress,
  requireNoConflict,
  type StepResult,
  startOperation,
  waitsOfChild,
} from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  type OperationRecord,
  type StateView,
} from '../../../state/index.ts'
import { enforceQuotas } from '../../cluster/tenant/quota.ts'
import type { CommandOf, Decision, Stamp } from '../../common/command.ts'
import { derivedUid, includeDecision, stateAfter } from '../../common/compose.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findSnapshot, findVm, findVolume } from '../../common/lookup.ts'
import { notPlaceable, refusalOf, refuseOccupied } from '../../common/refuse.ts'
import { recordRequest, retriedRollback } from '../../common/request-id.ts'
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
import { placeExistingVm, placeRunningVm, withoutPlacement, withPlacement } from '../vm/place.ts'
import { withReservationFor } from '../vm/reservation.ts'
import { findVmSnapshot, requireUsable } from './status.ts'

/** A guest has two minutes to shut down. A node that takes this long is not going to answer. */
const STOP_TIMEOUT_MS = 600_000

/** Starts a rollback. A retry returns the same operation; without an ID, only while that runs. */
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
  if (requestId === '' && vm.status.rollback?.snapshot === command.snapshot)
    return draft.decision({ name, operation: vm.status.rollback.operation })
  requireNoConflict(state, `vm/${name}`, 'rollback', 'cannot be rolled back')
  refuseKubernetesOwned('VM', vm.meta, stamp, 'edit')
  requireUsable(state, snapshot, vm)
  if (needsPlacement(vm.spec) && vm.status.phase !== 'Stopped' && !restart)
    refuseOccupied(
      `cannot roll back VM "${name}" while it is ${vm.status.phase}`,
      'stop it first, or use --restart to stop it now and start it after the rollback',
    )
  for (const disk of snapshot.status.disks) {
    const user = state.nodeIndex.vmsOf(disk.volume).has(name) ? vm : undefined
    refuseRollback(state, findVolume(state, disk.volume), findSnapshot(state, disk.snapshot), user)
  }
  // Refuses now what would fail after the shutdown, such as more memory than the quota allows.
  const restored = updateVm(createDraft(state, stamp), vm, restoredSpec(vm, snapshot))
  const kept = new Set(restored.spec.disks.map(volumeOf))
  const detached = vm.spec.disks.map(volumeOf).filter((volume) => !kept.has(volume))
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
    runPolicy: hasFinished(vm) ? 'Halted' : vm.spec.runPolicy,
    poweredOn: (restart || isWithheld(state, vm)) && vm.status.poweredOn === true,
  }
  draft.put('virtualMachine', name, { ...halted, status: { ...halted.status, rollback } })
  draft.event('Normal', 'VirtualMachineRollback', `vm/${name}`, `to ${command.snapshot}`)
  return draft.decision({ name, operation, volumes: detached })
}

/** The state machine of a rollback. */
export const vmRollback: OperationType<VirtualMachine, 'Stopping' | 'Restoring'> = {
  kind: 'VirtualMachineRollback',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf: ({ status }) => (status.rollback?.restoring ? 'Restoring' : 'Stopping'),
  stages: {
    Stopping: { Failed: abandon, Restoring: restore, Cancelled: (draft, vm) => end(draft, vm, '') },
    Restoring: { Failed: failOnLostDisk, Succeeded: finish },
  },
  claims({ meta, status: { rollback } }) {
    // The rollback's own updates of the VM are decided without this field.
    if (!rollback) return []
    return [
      {
        subject: `vm/${meta.name}`,
        activity: 'rolling-back-vm',
        description: `it is being rolled back to snapshot "${rollback.snapshot}"`,
      },
      {
        subject: `vm-snapshot/${rollback.snapshot}`,
        activity: 'reading',
        description: 'it is in use by a rollback',
      },
    ]
  },
  waitingFor(state, { status: { disks, lastNode = '', node, rollback } }) {
    if (!rollback?.restoring)
      return [{ reason: 'the VM to stop and release its disks', node: node || lastNode }]
    return disks.flatMap(({ volume }) =>
      waitsOfChild(state.runningOperation('VolumeRollback', `volume/${volume}`)),
    )
  },
  onNodeLost: {
    Stopping(draft, vm, loss) {
      // Deleting the node releases the disks.
      if (loss.cause === 'deleted') return { action: 'wait' }
      const [record, message = ''] = end(draft, vm, `${loss.message}; no disk was changed`)!
      return { action: 'fail', record, message }
    },
    Restoring: keepWaiting,
  },
  nodeTimeoutMs: () => STOP_TIMEOUT_MS,
  blocksWorkload: true,
  whyNotCancellable: ({ meta }) =>
    `the disks of VM "${meta.name}" are being replaced; this can no longer be cancelled`,
}

/** Compute and disks come from the snapshot. Addresses, rules and policies stay as they are. */
function restoredSpec({ spec }: VirtualMachine, { status }: VmSnapshot): VirtualMachineSpec {
  const disks = status.vmSpec.disks.flatMap((saved) => {
    const current = spec.disks.find((disk) => volumeOf(disk) === volumeOf(saved))
    if (current) return { ...current, name: saved.name, bus: saved.bus, readOnly: saved.readOnly }
    // No snapshot keeps a read-only volume, so its name may be another's by now.
    return saved.readOnly ? [] : asExistingVolume(saved)
  })
  return { ...spec, compute: status.vmSpec.compute, disks }
}

function withoutRollback(vm: VirtualMachine): VirtualMachine {
  const { rollback: _, ...status } = vm.status
  return { ...vm, status }
}

/** Replaces the spec as a user's update would, quotas included. The result has no rollback. */
function updateVm(draft: Draft, vm: VirtualMachine, spec: VirtualMachineSpec): VirtualMachine {
  const { name } = vm.meta
  draft.put('virtualMachine', name, withoutRollback(vm))

  const value = updateKeepingNode(draft, name, { spec })
  enforceQuotas(draft.state, [{ kind: 'virtualMachine', id: name, value }])
  return value
}

/** Fits the reservation to the restored CPUs and memory. Raises before any disk has changed. */
function placeRestored(draft: Draft, vm: VirtualMachine): void {
  const state = stateAfter(draft)
  const placement =
    placeRunningVm(state, vm, vm.status.node) ?? placeExistingVm(state, vm, {}, false)
  if (placement.node === '') throw notPlaceable(placement.report)

  draft.put('virtualMachine', vm.meta.name, withPlacement(state, vm, placement, draft.stamp.now))
}

/** The node must also have removed the domain, whose firmware files would outlive the rollback. */
function isReleased(state: StateView, vm: VirtualMachine): boolean {
  if (!hasLeftNode(state, vm)) return false

  const disks = state.table('vmSnapshot').get(vm.status.rollback!.snapshot)?.status.disks ?? []
  return !disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .some((volume) => nodeUsingVolume(state, volume))
}

function restore(
  draft: Draft,
  vm: VirtualMachine,
  operation: Operation,
): StepResult<VirtualMachine> {
  if (!isReleased(draft.state, vm)) return undefined
  const rollback = { ...vm.status.rollback!, restoring: true }
  const saved = findVmSnapshot(draft.state, rollback.snapshot)
  requireUsable(draft.state, saved)

  const updated = updateVm(draft, vm, restoredSpec(vm, saved))
  const willRun = needsPlacement(rollback) && vm.status.node !== ''
  if (willRun && !sameData(updated.spec.compute, vm.spec.compute)) placeRestored(draft, updated)

  for (const { snapshot } of saved.status.disks) {
    const stamp: Stamp = { ...draft.stamp, uid: derivedUid(draft.stamp.uid, snapshot) }
    includeDecision(draft, (state) =>
      decideRollbackSnapshot(state, { type: 'RollbackSnapshot', snapshot, stamp }),
    )
  }
  const restored = draft.get('virtualMachine', vm.meta.name)!
  const message = `rolling the disks back to ${rollback.snapshot}`
  recordProgress(draft, operation.meta.name, { message, progressPercent: 50 })
  return [{ ...restored, status: { ...restored.status, rollback } }]
}

function abandon(
  draft: Draft,
  vm: VirtualMachine,
  operation: OperationRecord,
): StepResult<VirtualMachine> {
  // The request did not cover what the guest has written since the backup.
  if (operation.isRestored) return end(draft, vm, 'the cluster state was restored while it ran')

  const { stamp, state } = draft
  const isLate = stamp.now - operation.meta.createdAt > STOP_TIMEOUT_MS && !isReleased(state, vm)
  const problem = isLate
    ? `the VM's disks are still in use after ${STOP_TIMEOUT_MS / 60_000} minutes`
    : refusalOf(() => restore(createDraft(state, stamp), vm, operation))
  return problem === undefined ? undefined : end(draft, vm, `${problem}; no disk was changed`)
}

function failOnLostDisk({ stamp, state }: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  const lost = vm.status.disks.find((disk) => {
    const volume = state.volumes.get(disk.volume)
    if (!volume || volume.meta.deletionRequestedAt !== undefined) return true
    const { rollback } = volume.status
    if (!rollback) return false
    const phase = state.snapshots.get(rollback.snapshot)?.status.phase
    return phase !== 'Ready' && phase !== 'Pending'
  })
  if (!lost) return undefined
  const problem = `disk "${lost.name}" or its snapshot was lost`
  const halted = withoutPlacement(state, withoutRollback(vm), stamp.now)
  return [halted, `${problem}; the VM stays halted, so check its disks`]
}

function finish(draft: Draft, vm: VirtualMachine): StepResult<VirtualMachine> {
  const { disks, rollback } = vm.status
  if (disks.some(({ volume }) => draft.get('volume', volume)?.status.rollback)) return undefined
  return end(draft, vm, `rolled back to ${rollback!.snapshot}`)
}

/** Gives the VM its run policy back. */
function end(draft: Draft, vm: VirtualMachine, message: string): StepResult<VirtualMachine> {
  draft.put('virtualMachine', vm.meta.name, withoutRollback(vm))
  return endInterruption(draft, vm.meta.name, vm.status.rollback!, message)
}
