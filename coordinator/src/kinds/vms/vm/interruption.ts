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
import { refusalOf } from '../../common/refuse.ts'
import { findUnreachableDisk, hasVmHold } from '../../common/vm-holds.ts'
import { isAssigned } from '../../storage/volume/deferred-detach.ts'
import { requireSeedFits } from '../cloud-init/index.ts'
import { isActiveOnNode, needsPlacement } from './phase.ts'
import { withDerivedStatus, withoutPlacement } from './place.ts'
import { decideUpdateVirtualMachine } from './update.ts'

type VmChange = Pick<CommandOf<'UpdateVirtualMachine'>, 'graceSeconds' | 'runPolicy' | 'spec'>

/**
 * Applies a normal update, but never releases the VM's node. The VM in the draft must not have its
 * `bootChange` or `rollback` set, because the operation's claim would refuse the update. The caller
 * sets that field afterward, since `interruptedPower` reads it.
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

/** Whether the guest has stopped, and its node has removed the domain. */
export function hasLeftNode(state: StateView, vm: VmRecord): boolean {
  const { lastNode = '', node } = vm.status
  if (node !== '' && isActiveOnNode(vm)) return false
  return !isAssigned(state, vm.meta.name, node || lastNode)
}

/**
 * The state as if the VM were halted and had no node, for an operation's own work on its disks.
 * Except in a dry run, the VM must have left its node, and the decision must not write the VM.
 */
export function withVmAtRest(state: StateView, name: string): StateView {
  const vm = state.virtualMachines.get(name)!
  const { engine: _engine, rollback: _rollback, ...status } = vm.status
  const halted: VmRecord = { ...vm, spec: { ...vm.spec, runPolicy: 'Halted' }, status }
  const value = withoutPlacement(state, halted, vm.meta.createdAt)

  const trial = createTrialState(state)
  trial.apply([{ kind: 'virtualMachine', id: name, value }], state.revision)
  return trial
}

/** Restores the power state. If the VM cannot start, this raises and leaves the draft unchanged. */
export function resumeVm(draft: Draft, name: string, power: PowerState): void {
  const state = stateAfter(draft)
  const vm = draft.get('virtualMachine', name)!
  const { node } = vm.status
  if (node === '' || isActiveOnNode(vm)) return setPower(draft, vm, power)

  const released = withoutPlacement(state, vm, draft.stamp.now)
  if (!needsPlacement(power) || findUnreachableDisk(state, vm, node)) {
    return setPower(draft, released, power)
  }

  // The guest is known to have stopped, so it need not wait for an offline node.
  const hasMoved = !isOnline(state, node) && !refusalOf(() => setPower(draft, released, power))
  if (!hasMoved) setPower(draft, vm, power)
}

/**
 * Resumes the VM as the last step of an operation, and returns it with the operation's final
 * message. A VM that cannot start is left held or halted, and the message says why.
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

  // A VM whose node cannot reach its disks keeps its run policy, and is held until it reaches them.
  const isStranded = hasVmHold(stateAfter(draft), vm, 'DisksElsewhere')
  if (isStranded && !refusalOf(() => setPower(draft, vm, power))) {
    return [draft.get('virtualMachine', name)!, failureMessage]
  }

  const updateStatus = isActiveOnNode(vm) ? withDerivedStatus : withoutPlacement
  return [updateStatus(draft.state, vm, draft.stamp.now), failureMessage]
}

function setPower(draft: Draft, vm: VmRecord, { poweredOn, runPolicy }: PowerState): void {
  const { name } = vm.meta

  includeDecision(draft, (state) => {
    const attempt = createDraft(state, draft.stamp)
    attempt.put('virtualMachine', name, vm)

    const updated = updateKeepingNode(attempt, name, { runPolicy })
    const value = poweredOn ? { ...updated, status: { ...updated.status, poweredOn } } : updated

    // The state before this transaction still counts the VM, even if it changes nodes now.
    enforceQuotas(draft.state, [{ kind: 'virtualMachine', id: name, value }])
    if (runPolicy !== 'Halted') requireSeedFits(state, value.status.node, value)

    attempt.put('virtualMachine', name, value)
    return attempt.decision({ name })
  })
}
