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
  const { capabilities = [], hypervisor } = status ?? {}
  const mayEmulate = meta?.labels[EMULATION_LABEL] === 'true'
  if (isLibvirt && isTalos(status?.os) && !status?.simulated && !hypervisor?.accelerator) {
    return 'Talos has no libvirt; install KubeVirt to run VMs there'
  }

  // Use the agent's hypervisor report if there is one. No accelerator means that no guest can run.
  if (isLibvirt && hypervisor) {
    const { accelerator, problem } = hypervisor
    if (accelerator === '') return problem
    if (accelerator === 'kvm' || mayEmulate) return null
    return `${problem}, or allow slow emulation with the label ${EMULATION_LABEL}=true`
  }

  // Otherwise rely on capabilities. Older agents always report "machine-move", but report "machine"
  // only while libvirt responds. So the first without the second means that libvirt is down.
  const hasLibvirt = capabilities.includes('machine')
  if (isLibvirt && !hasLibvirt && capabilities.includes('machine-move')) {
    return 'libvirt does not respond; install libvirt-daemon-system and qemu-system-x86'
  }

  if (view.facts(node).kvm || (mayEmulate && (hasLibvirt || !isLibvirt))) return null
  if (!hasLibvirt) return 'node cannot run VMs (no KVM)'
  return `node has no KVM, and emulates guests only with the label ${EMULATION_LABEL}=true`
}
