/** Starts, stops and restarts guests, without changing the VM's placement or run policy. */

import type { VirtualMachine, VirtualMachineSpec } from '@keelson/shared/model'
import { requireNoConflict } from '../../../operations/index.ts'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findVm, refuseStillDeleting } from '../../common/lookup.ts'
import { isWithheld, requireStartable } from '../../common/vm-holds.ts'
import { LIBVIRT } from './libvirt.ts'
import { hasGuest, needsPlacement } from './phase.ts'
import { refuseVm, withDerivedStatus } from './place.ts'
import { setStopGrace } from './stop-grace.ts'

type PowerCommand = CommandOf<'PowerVirtualMachine'>

/** Records a start, stop or restart for the VM's engine, unless it is already in effect. */
export function decidePowerVirtualMachine(state: StateView, command: PowerCommand): Decision {
  const { action, name, seenStarts, stamp } = command
  const vm = findVm(state, name)
  if (action !== 'Stop') requireStartable(state, vm, `cannot ${action.toLowerCase()}`)

  // A VM that is kept off its node, as during a tenant suspension, has no engine. A stop is still
  // accepted, so that the VM stays off afterward.
  const needsNoEngine = action === 'Stop' && isWithheld(state, vm)
  checkPowerAction(vm, command, needsNoEngine)
  requireNoConflict(state, `vm/${name}`, 'power', `cannot ${action.toLowerCase()}`)

  const draft = createDraft(state, stamp)
  const { poweredOn = false, starts = 0 } = vm.status

  // `seenStarts` is the start count that the client last saw, so a higher count indicates a retry.
  // Return before storing the grace period, or a retried restart would apply it to the new guest.
  const hasRestarted = starts > (seenStarts ?? starts)
  if (action === 'Restart' && hasRestarted) return draft.decision({ name })

  const stopsGuest = action !== 'Start'
  const vmWithGrace = setStopGrace(draft, vm, command.graceSeconds, stopsGuest)

  // `poweredOn` stays set when a guest shuts itself down, and such a VM can be started again.
  const isAlreadyStarted = action === 'Start' && poweredOn && hasGuest(vm)
  const isAlreadyStopped = action === 'Stop' && !poweredOn
  if (isAlreadyStarted || isAlreadyStopped) return draft.decision({ name })

  // The engine starts or restarts the guest when the start count rises.
  const status = {
    ...vm.status,
    ...(vm.spec.runPolicy === 'Manual' && { poweredOn: action !== 'Stop' }),
    ...(action !== 'Stop' && { starts: starts + 1 }),
  }

  draft.put('virtualMachine', name, withDerivedStatus(state, { ...vmWithGrace, status }, stamp.now))
  draft.event('Normal', `VirtualMachine${action}Asked`, `vm/${name}`, `on ${status.node}`)
  return draft.decision({ name })
}

/**
 * Raises unless the VM accepts the power action. Start and Stop need the run policy Manual. With
 * `needsNoEngine`, the action is accepted even if neither libvirt nor KubeVirt has the VM now.
 */
function checkPowerAction(
  { meta, spec, status }: VirtualMachine,
  { action, stamp }: PowerCommand,
  needsNoEngine: boolean,
): void {
  const { name } = meta
  const { engine, node } = status
  const verb = action.toLowerCase()
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', name)

  refuseKubernetesOwned('VM', meta, stamp, 'edit')
  if (!needsPlacement(spec)) refuseVm(name, 'is halted', `keelson vm start ${name}`)

  if (action !== 'Restart' && spec.runPolicy !== 'Manual') {
    refuseVm(name, `has the run policy ${spec.runPolicy}`, `keelson vm ${verb} ${name}`)
  }

  if (needsNoEngine) return
  if (!engine || node === '') refuseVm(name, 'is not running on any node')

  // KubeVirt restarts a terminated guest only under the run policy Always.
  if (engine.name !== LIBVIRT && spec.runPolicy !== 'Always') {
    refuseVm(name, `is ${spec.runPolicy} in ${engine.name}`, `use "virtctl ${verb}"`)
  }
}

/** The VM's status with `poweredOn` and the start count adjusted to a change of its run policy. */
export function statusForRunPolicy(
  before: VirtualMachine,
  { runPolicy }: VirtualMachineSpec,
): VirtualMachine['status'] {
  if (runPolicy === before.spec.runPolicy) return before.status

  // `poweredOn` applies only to the run policy Manual, so it does not survive a change of policy.
  const { poweredOn: _, ...status } = before.status
  if (status.engine?.name !== LIBVIRT) return status

  const wasHalted = !needsPlacement(before.spec)
  if (!wasHalted) {
    // A running guest keeps running when its run policy changes to Manual.
    return runPolicy === 'Manual' && hasGuest(before) ? { ...status, poweredOn: true } : status
  }

  // The VM was halted and now starts. A quick stop and start may reach the node as a single desired
  // state, in which only the higher count shows that a new start was requested.
  return { ...status, starts: (status.starts ?? 0) + 1 }
}
