/** Finds the VMs that the suspension of their tenant keeps stopped. */
import { isWithin, type VirtualMachine } from '@keelson/shared/model'
import { createSelection, engineOf, type StateView, suspensionOf } from '../../../state/index.ts'
import { LIBVIRT } from './libvirt.ts'

/** Whether the VM is withheld from its node. It keeps its reservation, so it can always resume. */
export function isHeldBySuspension(state: StateView, vm: VirtualMachine): boolean {
  if (!suspensionOf(state, vm.meta.tenant)?.stopVms) return false
  return engineOf(state, vm) === LIBVIRT && !hasEnded(vm)
}

/** Only its node knows that the guest has ended. If the VM left, it would later run again. */
function hasEnded({ spec: { runPolicy }, status: { engine } }: VirtualMachine): boolean {
  if (runPolicy === 'Always') return false
  return (
    engine?.phase === 'Stopped' || (engine?.phase === 'Failed' && runPolicy !== 'RerunOnFailure')
  )
}

const withheld = createSelection(
  ({ status }: VirtualMachine) =>
    status.node !== '' && !status.engine && status.phase === 'Stopped',
)

/** VMs that go back to their nodes when a suspension ends, although their records do not change. */
export function withheldVms(state: StateView): readonly string[] {
  return withheld(state.virtualMachines).map(({ meta }) => meta.name)
}

/** The placed VMs of a tenant and its descendants that a suspension cannot stop. */
export function vmsOfOtherEngines(state: StateView, tenant: string): string[] {
  return [...state.virtualMachines.values()]
    .filter(({ meta, status }) => status.node !== '' && isWithin(meta.tenant ?? '', tenant))
    .filter((vm) => engineOf(state, vm) !== LIBVIRT)
    .map(({ meta }) => meta.name)
    .sort()
}
