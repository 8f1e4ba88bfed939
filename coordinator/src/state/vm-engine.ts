/**
 * Determines what runs a VM: libvirt through the node's agent, or KubeVirt through
 * keelson-kubernetes.
 */
import type { VirtualMachine, VirtualMachineSpec, VmEngineStatus } from '@keelson/shared/model'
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

/** Whether a spec has settings that only libvirt carries out. */
export function needsLibvirt({ cloudInit, compute, disks }: VirtualMachineSpec): boolean {
  const hasFirmware = compute.firmware || disks.some(({ bus }) => bus === 'Firmware')

  // Vendor data installs the guest agent, and KubeVirt's seed has none.
  return Boolean(hasFirmware || cloudInit?.installGuestAgent)
}

/** The engine that a VM keeps whatever the setting is; undefined until it has one. */
export function boundEngine({ meta, spec, status }: VirtualMachine): string | undefined {
  if (status.engine) return status.engine.name
  if (meta.kubernetes) return 'KubeVirt'

  // KubeVirt reports a VM until it is deleted. Agents stop reporting one when it is halted.
  return status.startedAt !== undefined || needsLibvirt(spec) ? 'libvirt' : undefined
}

/** The engine that runs a VM, or would start it. */
export function engineOf(state: StateView, vm: VirtualMachine): string {
  return boundEngine(vm) ?? vmEngineStatus(state).engine
}
