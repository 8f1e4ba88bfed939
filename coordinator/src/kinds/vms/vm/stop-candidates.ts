/** Selects the VMs whose stop or deletion can finish although their node is offline. */
import type { VirtualMachine } from '@keelson/shared/model'
import { createSelection, type StateView } from '../../../state/index.ts'
import { currentOffConfirmation } from '../../common/lookup.ts'
import { asStoppingOnOfflineNode, awaitsStop } from './pending-stop.ts'
import { whyNoQuorumFailover } from './quorum-failover.ts'

const stoppingVms = createSelection(awaitsStop)

/** The VMs whose stop can finish now, because their node is confirmed to be powered off. */
export function stopsOnPoweredOffNodes(state: StateView): readonly string[] {
  return stopsOnOfflineNodes(state)
    .filter((vm) => isOnPoweredOffNode(state, vm))
    .map(({ meta }) => meta.name)
}

/** The VMs whose stop can finish if their node stays without quorum for the failover delay. */
export function stopsWithoutQuorum(state: StateView): readonly string[] {
  return stopsOnOfflineNodes(state)
    .filter((vm) => !whyNoQuorumFailover(state, vm))
    .map(({ meta }) => meta.name)
}

function stopsOnOfflineNodes(state: StateView): readonly VirtualMachine[] {
  const stopping = stoppingVms(state.virtualMachines)
  return stopping.flatMap((vm) => asStoppingOnOfflineNode(state, vm) ?? [])
}

/** Whether the VM's node is confirmed to be powered off. */
export function isOnPoweredOffNode(state: StateView, { status }: VirtualMachine): boolean {
  return currentOffConfirmation(state.nodes.get(status.node)) !== undefined
}
