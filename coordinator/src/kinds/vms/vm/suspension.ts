/** Lists the VMs that are withheld from their nodes, and those that a suspension cannot stop. */
import { isWithin, type VirtualMachine } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../../state/index.ts'
import { obeysSuspension } from '../../common/vm-holds.ts'

const withheld = createSelection(
  ({ status }: VirtualMachine) =>
    status.node !== '' && !status.engine && status.phase === 'Stopped',
)

/**
 * The stopped VMs that have a node but were removed from it, as during a tenant suspension. They
 * must be checked repeatedly, because their own records do not change when they may run again.
 */
export function withheldVms(state: StateView): readonly string[] {
  return withheld(state.virtualMachines).map(({ meta }) => meta.name)
}

/** The placed VMs of a tenant and its descendants that a suspension cannot stop. */
export function vmsOfOtherEngines(state: StateView, tenant: string): string[] {
  return [...state.virtualMachines.values()]
    .filter(({ meta, status }) => status.node !== '' && isWithin(meta.tenant ?? '', tenant))
    .filter((vm) => !obeysSuspension(state, vm))
    .map(({ meta }) => meta.name)
    .sort()
}
