/** Answers whether a VM is meant to run, is stopped or is held, and by what. */
import type { Condition } from '@keelson/shared/model'
import { interruptedPower, type StateView, type VmRecord } from '../../../state/index.ts'
import { findVmHold, type VmHold } from '../../common/vm-holds.ts'
import { isOff, powerStateOf } from './phase.ts'

/** The desired state of a VM's guest. The VM's phase is the observed state. */
export type VmRunState =
  | { readonly intent: 'Run' | 'Stop'; readonly hold?: undefined }
  | { readonly intent: 'Held'; readonly hold: VmHold }

/**
 * Whether the VM's guest is meant to run. The intent is Stop if the VM was stopped, has finished or
 * is being deleted. It is Held if the VM should run but something prevents that for now, such as a
 * tenant suspension or a rollback. Otherwise it is Run.
 */
export function vmRunState(state: StateView, vm: VmRecord): VmRunState {
  // If an operation has halted the VM temporarily, use the power state from before the operation.
  const power = interruptedPower(vm) ?? powerStateOf(vm)
  if (isOff(power) || vm.meta.deletionRequestedAt !== undefined) return { intent: 'Stop' }

  const hold = findVmHold(state, vm)
  return hold ? { intent: 'Held', hold } : { intent: 'Run' }
}

/** The type of the condition that only a held VM has. */
export const HELD = 'Held'

/**
 * The Held condition, which explains what keeps a VM stopped although it should run, such as a
 * tenant suspension or a rollback. Undefined if nothing does.
 */
export function heldCondition(
  state: StateView,
  vm: VmRecord,
): Omit<Condition, 'lastTransitionAt'> | undefined {
  const { hold } = vmRunState(state, vm)
  if (!hold) return undefined

  const message = hold.remedy === '' ? hold.message : `${hold.message}; ${hold.remedy}`
  return { type: HELD, status: 'True', reason: hold.kind, message }
}
