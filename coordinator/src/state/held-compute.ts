/**
 * Determines the compute resources that a VM occupies, which lag behind its spec while the guest
 * runs.
 */
import type { ComputeDemand, DeviceDemand, VirtualMachine } from '@keelson/shared/model'

/** The larger of the spec and of what the running guest has had, resource by resource. */
export function heldCompute({ spec: { compute }, status }: VirtualMachine): ComputeDemand {
  const had = status.reserved?.heldCompute
  if (!had) return compute

  const devices = byType(compute.devices)
  for (const [type, device] of byType(had.devices)) {
    if (device.count > (devices.get(type)?.count ?? 0)) devices.set(type, device)
  }

  return {
    ...compute,
    vcpus: Math.max(compute.vcpus, had.vcpus),
    memoryBytes: Math.max(compute.memoryBytes, had.memoryBytes),
    devices: [...devices.values()],
  }
}

function byType(devices: readonly DeviceDemand[]): Map<string, DeviceDemand> {
  const sums = new Map<string, DeviceDemand>()
  for (const device of devices) {
    const type = device.resource || device.pciId
    sums.set(type, { ...device, count: device.count + (sums.get(type)?.count ?? 0) })
  }

  return sums
}
