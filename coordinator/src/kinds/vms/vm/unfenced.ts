/**
 * Refuses to release the VMs of an unreachable node without the evidence that a failover needs. A
 * released VM, or its disks and addresses, could be used elsewhere while the old guest still runs.
 */
import type { StateView } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import { mayHoldVm } from '../../common/possible-guests.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import { vmsWithoutQuorum } from './failover-candidates.ts'
import { failoverDelayMs } from './failover-delay.ts'
import { LIBVIRT } from './libvirt.ts'
import { isActiveOnNode } from './phase.ts'
import { whyNoQuorumFailover } from './quorum-failover.ts'
import { stopsWithoutQuorum } from './stop-candidates.ts'

/**
 * Throws FAILED_PRECONDITION if the node may still run a VM. `consequence` completes "node NAME",
 * as in "cannot be deleted".
 */
export function refuseUnfencedGuests(state: StateView, node: string, consequence: string): void {
  const [first, ...others] = unfencedVmsOn(state, node)
  if (first === undefined) return

  const more = others.length > 0 ? ` and ${others.length} more` : ''
  refuseOccupied(
    `node "${node}" ${consequence}: it may still run VM "${first}"${more}`,
    ...describeMissingEvidence(state, first, node),
  )
}

/** Throws FAILED_PRECONDITION if an unreachable node may still run the VM, and cannot be told. */
export function refuseUnreachableGuest(state: StateView, name: string): void {
  const node = state.nodes
    .sortedIds()
    .find((candidate) => !isOnline(state, candidate) && mayHoldVm(state, name, candidate))
  if (node === undefined) return

  refuseOccupied(
    `VM "${name}" may still run on ${node}, which is offline, and use its addresses and disks`,
    ...describeMissingEvidence(state, name, node),
  )
}

/** The VMs that the node may run, including those that were deleted or have moved on since. */
function unfencedVmsOn(state: StateView, node: string): readonly string[] {
  if (currentOffConfirmation(state.nodes.get(node))) return []

  const assignments = state.table('hostItem')
  const sentToAgent = assignments
    .idsWithPrefix(`${node}/machine/`)
    .map((id) => assignments.get(id)!.name)
    .filter((name) => mayHoldVm(state, name, node))

  // Other engines have no assignments. Their VMs keep the node until they have failed over.
  const ofOtherEngines = [...state.nodeIndex.vmsOn(node)].filter((name) => {
    const vm = state.virtualMachines.get(name)!
    return vm.status.node === node && vm.status.engine?.name !== LIBVIRT && isActiveOnNode(vm)
  })

  return [...new Set([...sentToAgent, ...ofOtherEngines])].sort()
}

function describeMissingEvidence(state: StateView, name: string, node: string): string[] {
  const confirm = `if ${node} is powered off: keelson node confirm-off ${node}`
  const vm = state.virtualMachines.get(name)
  if (vm?.status.node !== node) return [confirm]

  const isStopping = stopsWithoutQuorum(state).includes(name)
  if (isStopping || vmsWithoutQuorum(state).includes(name)) {
    const outcome = isStopping ? 'counts as stopped' : 'has failed over'
    const seconds = failoverDelayMs(state, vm) / 1_000
    const wait = `try again after the VM ${outcome}, which takes ${seconds} s without quorum`
    return [wait, confirm]
  }

  const obstacle = whyNoQuorumFailover(state, vm)
  return obstacle
    ? [`quorum does not prove that the guest has stopped: ${obstacle}`, confirm]
    : [confirm]
}
