/** Determines the engine that a VM's own record ties it to. */
import type { VirtualMachine, VirtualMachineSpec } from '@keelson/shared/model'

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
