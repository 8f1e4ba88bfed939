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

  // A held VM has no engine, but can be told to stay off after the hold.
  checkPowerAction(vm, command, action === 'Stop' && isWithheld(state, vm))
  requireNoConflict(state, `vm/${name}`, 'power', `cannot ${action.toLowerCase()}`)

  const draft = createDraft(state, stamp)
  const { poweredOn = false, starts = 0 } = vm.status
  const isDone = {
    Start: poweredOn && hasGuest(vm),
    Stop: !poweredOn,
    Restart: starts > (seenStarts ?? starts),
  }

  // A retried restart must not shorten the next shutdown of the new guest.
  if (action === 'Restart' && isDone.Restart) return draft.decision({ name })

  const vmWithGrace = setStopGrace(draft, vm, command.graceSeconds, action !== 'Start')
  if (isDone[action]) return draft.decision({ name })

  const status = {
    ...vm.status,
    ...(vm.spec.runPolicy === 'Manual' && { poweredOn: action !== 'Stop' }),
    ...(action !== 'Stop' && { starts: starts + 1 }),
  }

  draft.put('virtualMachine', name, withDerivedStatus(state, { ...vmWithGrace, status }, stamp.now))
  draft.event('Normal', `VirtualMachine${action}Asked`, `vm/${name}`, `on ${status.node}`)
  return draft.decision({ name })
}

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

/**
 * The VM's status for a new spec. Starts are counted, because a stop and a start may reach the node
 * in one desired state. A guest that changes to manual control keeps running.
 */
export function statusForRunPolicy(
  before: VirtualMachine,
  { runPolicy }: VirtualMachineSpec,
): VirtualMachine['status'] {
  if (runPolicy === before.spec.runPolicy) return before.status

  const { poweredOn: _, ...status } = before.status
  if (status.engine?.name !== LIBVIRT) return status

  if (needsPlacement(before.spec)) {
    return runPolicy === 'Manual' && hasGuest(before) ? { ...status, poweredOn: true } : status
  }

  return { ...status, starts: (status.starts ?? 0) + 1 }
}
