/** Whether a node has a working hypervisor for the engine that runs a VM. */
import { isTalos } from '@keelson/shared/model'
import { engineOf, type StateView, vmEngineStatus } from '../../state/index.ts'
import type { PlacementSubject } from '../types.ts'
import type { FleetView } from '../view/index.ts'

/** Label of nodes that may emulate guests, which is ten times slower than KVM. */
export const EMULATION_LABEL = 'machine.keelson.io/emulation'

/** Whether the node's own libvirt would run the VM, as opposed to the libvirt inside KubeVirt. */
export function usesLibvirt(state: StateView, { kubernetes, name }: PlacementSubject): boolean {
  const vm = state.virtualMachines.get(name)
  if (vm) return engineOf(state, vm) === 'libvirt'
  return !kubernetes && vmEngineStatus(state).engine === 'libvirt'
}

/**
 * Explains why a node cannot run a VM; null if it has KVM, or may emulate guests instead.
 * `isLibvirt` is true if the node's own libvirt would run the VM, and false for KubeVirt.
 */
export function whyNoHypervisor(view: FleetView, node: number, isLibvirt: boolean): string | null {
  const { meta, status } = view.nodes[node] ?? {}
  const hypervisor = status?.hypervisor
  const mayEmulate = meta?.labels[EMULATION_LABEL] === 'true'
  const needsLibvirtOnTalos = isLibvirt && isTalos(status?.os) && !status?.simulated
  if (needsLibvirtOnTalos && !hypervisor?.accelerator) {
    return 'Talos has no libvirt; install KubeVirt to run VMs there'
  }

  // The agent's hypervisor report describes only libvirt, and may be missing.
  if (!isLibvirt || !hypervisor) {
    return whyCapabilitiesInsufficient(view, node, { isLibvirt, mayEmulate })
  }

  const { accelerator, problem } = hypervisor
  const canRunGuests = accelerator !== ''
  if (!canRunGuests) return problem
  if (accelerator === 'kvm' || mayEmulate) return null
  return `${problem}, or allow slow emulation with the label ${EMULATION_LABEL}=true`
}

/**
 * Explains why a node cannot run a VM, judging by its capability flags; null if it can. `isLibvirt`
 * is false for a KubeVirt VM. `mayEmulate` is true if the node's label allows running without KVM.
 */
function whyCapabilitiesInsufficient(
  view: FleetView,
  node: number,
  { isLibvirt, mayEmulate }: { readonly isLibvirt: boolean; readonly mayEmulate: boolean },
): string | null {
  const { capabilities = [] } = view.nodes[node]?.status ?? {}

  // Agents always report "machine-move", but report "machine" only while libvirt responds.
  const hasLibvirt = capabilities.includes('machine')
  const isLibvirtDown = !hasLibvirt && capabilities.includes('machine-move')
  if (isLibvirt && isLibvirtDown) {
    return 'libvirt does not respond; install libvirt-daemon-system and qemu-system-x86'
  }

  // KubeVirt brings its own QEMU, so it can emulate without the node's libvirt.
  const hasEmulator = hasLibvirt || !isLibvirt
  if (view.facts(node).kvm || (mayEmulate && hasEmulator)) return null
  if (!hasLibvirt) return 'node cannot run VMs (no KVM)'
  return `node has no KVM, and emulates guests only with the label ${EMULATION_LABEL}=true`
}
