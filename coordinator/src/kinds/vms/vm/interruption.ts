/**
 * Stops a VM for an operation, and starts it afterward. In between it keeps its node and its quota,
 * so a lowered quota, a cordon or another VM cannot leave it halted.
 */
import {
  createDraft,
  createTrialState,
  type Draft,
  type PowerState,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { enforceQuotas } from '../../cluster/tenant/quota.ts'
import type { CommandOf } from '../../common/command.ts'
import { includeDecision, stateAfter } from '../../common/compose.ts'
import { isOnline } from '../../common/lookup.ts'
import { mayHoldVm } from '../../common/possible-guests.ts'
import { refusalOf } from '../../common/refuse.ts'
import { findUnreachableDisk, hasVmHold } from '../../common/vm-holds.ts'
import { isAssigned } from '../../storage/volume/deferred-detach.ts'
import { requireSeedFits } from '../cloud-init/index.ts'
import { isActiveOnNode, needsPlacement } from './phase.ts'
import { withDerivedStatus, withoutPlacement } from './place.ts'
import { decideUpdateVirtualMachine } from './update.ts'

type VmChange = Pick<CommandOf<'UpdateVirtualMachine'>, 'graceSeconds' | 'runPolicy' | 'spec'>

/**
 * Updates a VM on behalf of an operation, and returns the result. Unlike a user's update, halting
 * the VM does not release its node.
 *
 * `keepsNode` covers only this update. Afterward, the node stays reserved only while the VM has the
 * operation's marker (`bootChange` or `status.rollback`). But a marked VM refuses updates, so the
 * caller removes the marker before this call, and puts it back after it.
 */
export function updateKeepingNode(draft: Draft, name: string, change: VmChange): VmRecord {
  includeDecision(draft, (state) =>
    decideUpdateVirtualMachine(state, {
      ...change,
      type: 'UpdateVirtualMachine',
      stamp: draft.stamp,
      name,
      keepsNode: true,
      setLabels: {},
      removeLabels: [],
      expectedResourceVersion: 0,
    }),
  )

  return draft.get('virtualMachine', name)!
}

/** Whether the guest has stopped, and its node has removed the domain or is fenced. */
export function hasLeftNode(state: StateView, vm: VmRecord): boolean {
  const { engine, lastNode = '', node } = vm.status
  if (node !== '' && isActiveOnNode(vm)) return false

  // A fenced node keeps its assignment. The engine's report goes when the volumes are released.
  const isOnNode = engine ? isAssigned : mayHoldVm
  return !isOnNode(state, vm.meta.name, node || lastNode)
}

/**
 * A view of the state in which the VM is halted, with no node and no rollback. An operation that
 * has stopped the VM uses this view to work on its disks, which would otherwise count as in use.
 *
 * Except in a dry run, the guest must really have left its node. A decision based on this view must
 * not write the VM, or it would store the simulated record.
 */
export function withVmAtRest(state: StateView, name: string): StateView {
  const vm = state.virtualMachines.get(name)!
  const { engine: _engine, rollback: _rollback, ...status } = vm.status
  const halted: VmRecord = { ...vm, spec: { ...vm.spec, runPolicy: 'Halted' }, status }

  // The time only stamps the conditions of the simulated record, so any value will do.
  const anyTime = vm.meta.createdAt
  const value = withoutPlacement(state, halted, anyTime)

  const trial = createTrialState(state)
  trial.apply([{ kind: 'virtualMachine', id: name, value }], state.revision)
  return trial
}

/**
 * Restores the power state of a VM that an operation has halted, on its reserved node if that is
 * still usable. If the VM cannot start, this raises and leaves the draft unchanged.
 */
export function resumeVm(draft: Draft, name: string, power: PowerState): void {
  const state = stateAfter(draft)
  const vm = draft.get('virtualMachine', name)!
  const { node } = vm.status
  const hasIdleReservation = node !== '' && !isActiveOnNode(vm)
  if (!hasIdleReservation) return setPower(draft, vm, power)

  // Give up the node if the VM stays halted, or must be placed again in order to reach its disks.
  const vmWithoutNode = withoutPlacement(state, vm, draft.stamp.now)
  if (!needsPlacement(power) || findUnreachableDisk(state, vm, node)) {
    return setPower(draft, vmWithoutNode, power)
  }

  // If the node is offline, try another node first. That is safe, because the guest is known to
  // have stopped. If no other node accepts the VM, it keeps its reservation and waits.
  if (!isOnline(state, node)) {
    const startedElsewhere = !refusalOf(() => setPower(draft, vmWithoutNode, power))
    if (startedElsewhere) return
  }

  setPower(draft, vm, power)
}

/**
 * Resumes a VM as the last step of the operation that halted it. Returns the VM and the operation's
 * final message. If the VM cannot start, the reason is appended to `message`.
 */
export function endInterruption(
  draft: Draft,
  name: string,
  power: PowerState,
  message: string,
): readonly [VmRecord, string] {
  const refusal = refusalOf(() => resumeVm(draft, name, power))
  const vm = draft.get('virtualMachine', name)!
  if (refusal === undefined) return [vm, message]

  const failureMessage = `${message}, but the VM cannot start: ${refusal}`

  // If the VM's node cannot reach its disks, restore the run policy on that node anyway. The VM
  // then starts by itself once the disks are reachable.
  const isStranded = hasVmHold(stateAfter(draft), vm, 'DisksElsewhere')
  if (isStranded) {
    const isPowerRestored = !refusalOf(() => setPower(draft, vm, power))
    if (isPowerRestored) return [draft.get('virtualMachine', name)!, failureMessage]
  }

  // Otherwise the VM stays halted, and gives up its node unless a guest is still active there.
  const halted = isActiveOnNode(vm)
    ? withDerivedStatus(draft.state, vm, draft.stamp.now)
    : withoutPlacement(draft.state, vm, draft.stamp.now)

  return [halted, failureMessage]
}

/**
 * Writes `vm` to the draft with the given power state, and places it if it needs a node. Raises,
 * leaving the draft unchanged, if the update, the quota or the cloud-init size limit refuses that.
 */
function setPower(draft: Draft, vm: VmRecord, { poweredOn, runPolicy }: PowerState): void {
  const { name } = vm.meta

  // Work in a separate draft, whose writes are kept only if every check passes.
  includeDecision(draft, (state) => {
    const attempt = createDraft(state, draft.stamp)
    attempt.put('virtualMachine', name, vm)

    // The update command has no `poweredOn`, which says that a Manual VM should run.
    const updated = updateKeepingNode(attempt, name, { runPolicy })
    const value = poweredOn ? { ...updated, status: { ...updated.status, poweredOn } } : updated

    // `resumeVm` may give up the VM's reserved node, so that the update places it again. Check the
    // quota against `draft.state`, from before this transaction, where the VM still has that
    // reservation. The new placement then does not count as additional usage.
    enforceQuotas(draft.state, [{ kind: 'virtualMachine', id: name, value }])
    if (runPolicy !== 'Halted') requireSeedFits(state, value.status.node, value)

    attempt.put('virtualMachine', name, value)
    return attempt.decision({ name })
  })
}
