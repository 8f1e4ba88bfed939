/**
 * Determines what runs a VM: libvirt through the node's agent, or KubeVirt through
 * keelson-kubernetes.
 */
import type { VirtualMachine, VmEngineStatus } from '@keelson/shared/model'
import { boundEngine } from './bound-engine.ts'
import type { StateView } from './cluster-state.ts'
import type { ClusterInfo } from './records.ts'
import { createTally } from './selections.ts'

const countByEngine = createTally(({ status }: VirtualMachine) => status.engine?.name ?? '')

/** The setting and the engine for new VMs. */
export function vmEngineStatus(
  state: StateView,
  info: ClusterInfo | undefined = state.cluster.get('info'),
): VmEngineStatus {
  // A store of 0.2.0 lacks the field until the layer reports, but its VMs prove KubeVirt.
  const kubevirtInstalled =
    info?.kubevirtInstalled ?? countByEngine(state.virtualMachines).has('KubeVirt')

  const engine = info?.vmEngine ?? (kubevirtInstalled ? 'KubeVirt' : 'libvirt')
  return { setting: info?.vmEngine ?? 'auto', kubevirtInstalled, engine }
}

/** The engine that runs a VM, or would start it. */
export function engineOf(state: StateView, vm: VirtualMachine): string {
  return boundEngine(vm) ?? vmEngineStatus(state).engine
}
