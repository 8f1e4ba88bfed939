/** The time that a guest has to shut down before it is powered off. */
import type { Draft, VmRecord } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'
import { isWithheld } from '../../common/vm-holds.ts'
import { LIBVIRT } from './libvirt.ts'
import { isActiveOnNode } from './phase.ts'

const DEFAULT_SECONDS = 120
const MAX_SECONDS = 86_400

/**
 * How many seconds the guest gets to shut down before it is powered off. A grace period from a stop
 * or restart request applies until the guest has started again, which is when both its start count
 * and its start time have changed.
 */
export function stopSecondsOf({ status, stopGrace }: VmRecord): number {
  const { startedAt = 0, starts = 0 } = status
  const applies = stopGrace && (stopGrace.starts === starts || stopGrace.startedAt === startedAt)
  return applies ? stopGrace.seconds : DEFAULT_SECONDS
}

/**
 * Limits a requested grace period when the VM is removed from its node. Otherwise a tenant could
 * delay its suspension or deletion, or a cluster shutdown, by a day. Undefined for no limit.
 */
export function removalStopSeconds(vm: VmRecord): number | undefined {
  if (!vm.stopGrace) return undefined

  // An administrator's own VM keeps its full grace period.
  const isAdministratorVm = vm.meta.tenant === undefined
  return Math.min(stopSecondsOf(vm), isAdministratorVm ? MAX_SECONDS : DEFAULT_SECONDS)
}

/**
 * Stores how many seconds the running guest gets to shut down, and returns the updated VM. Does
 * nothing if `seconds` is undefined. `isStop` says whether the request stops or restarts the guest;
 * other requests may not set a grace period.
 */
export function setStopGrace(
  draft: Draft,
  vm: VmRecord,
  seconds: number | undefined,
  isStop: boolean,
): VmRecord {
  if (seconds === undefined) return vm

  const { name } = vm.meta
  const { engine, startedAt = 0, starts = 0 } = vm.status
  if (!isStop) refuseField('grace_seconds', 'applies only to a stop or restart')
  if (seconds > MAX_SECONDS) refuseField('grace_seconds', `must be at most ${MAX_SECONDS}`)

  if (engine && engine.name !== LIBVIRT) {
    refusePrecondition(
      `VM "${name}" is run by ${engine.name}, which has its own grace period`,
      'use "virtctl stop --force --grace-period"',
    )
  }

  if (!isActiveOnNode(vm) || stopSecondsOf(vm) === seconds) return vm

  // The start count and time tie the grace period to the current guest, so it ends with that guest.
  const changed = { ...vm, stopGrace: { seconds, starts, startedAt } }
  draft.put('virtualMachine', name, changed)

  // If the VM is already being removed from its node, as for a tenant suspension, no controller
  // would pass the new grace period on. So update the node's desired state here.
  if (vm.status.node !== '' && isWithheld(draft.state, vm)) draft.touchNode(vm.status.node)

  const message = seconds === 0 ? 'without a shutdown' : `unless it shuts down within ${seconds} s`
  draft.event('Normal', 'VirtualMachinePowerOff', `vm/${name}`, message)
  return changed
}

/** Drops the grace period of a guest that has stopped or started again. */
export function withoutExpiredGrace(vm: VmRecord): VmRecord {
  const { stopGrace, ...rest } = vm
  if (!stopGrace) return vm

  // Once the guest has started again, `stopSecondsOf` returns the default instead.
  const stillApplies = isActiveOnNode(vm) && stopSecondsOf(vm) === stopGrace.seconds
  return stillApplies ? vm : rest
}
