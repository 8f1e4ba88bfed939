/** Recognizes a VM whose stop or deletion waits for a node that is offline. */
import type { VirtualMachine } from '@keelson/shared/model'
import { interruptedPower, type StateView } from '../../../state/index.ts'
import { LIBVIRT } from './libvirt.ts'
import { isActiveOnNode, isOff, needsPlacement, powerStateOf } from './phase.ts'

/** Whether the VM is to leave its node altogether. */
export function isHaltedOrDeleted({ meta, spec }: VirtualMachine): boolean {
  return !needsPlacement(spec) || meta.deletionRequestedAt !== undefined
}

/** Why the VM's spec keeps it on its node; undefined if it may fail over. */
export function whyTiedToNode({ spec }: VirtualMachine): string | undefined {
  if (spec.rules.pinned) return 'it is pinned to its node'
  return spec.evictionPolicy === 'Block' ? 'its eviction policy is Block' : undefined
}

/** Whether the VM was stopped or deleted, and its node has yet to confirm that. */
export function awaitsStop(vm: VirtualMachine): boolean {
  const { engine, node } = vm.status
  if (!engine) return false

  // KubeVirt goes on reporting a halted VM, and an operation keeps the node of a VM that it halts.
  if (engine.name !== LIBVIRT) return isHaltedOrDeleted(vm) && node !== '' && !interruptedPower(vm)
  if (isHaltedOrDeleted(vm)) return true

  // A stopped VM with the run policy Manual keeps a node, so it fails over instead if it may.
  return isActiveOnNode(vm) && isOff(powerStateOf(vm)) && whyTiedToNode(vm) !== undefined
}

/**
 * If the VM's stop or deletion waits for an offline node, returns the VM with that node, for use
 * with the failover functions. The node may have failed after it stopped the guest, but before it
 * removed the VM. The VM's record then names it only as `lastNode`.
 */
export function asStoppingOnOfflineNode(
  state: StateView,
  vm: VirtualMachine,
): VirtualMachine | undefined {
  const node = vm.status.node || (vm.status.lastNode ?? '')
  const isWaiting = awaitsStop(vm) && state.nodes.get(node)?.status.phase === 'Offline'
  return isWaiting ? { ...vm, status: { ...vm.status, node } } : undefined
}
