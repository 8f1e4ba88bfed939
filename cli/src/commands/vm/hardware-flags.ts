/** The flags of `vm update` that change existing virtual hardware. */
import type { DiskBus, VirtualMachineSpec } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { repeated, text } from '../../verb/index.ts'
import {
  GUEST_SYSTEMS,
  guestOs,
  type InterfaceChange,
  interfaceChanges,
  parseBus,
} from '../workload-flags/index.ts'

interface BusChange {
  readonly name: string
  readonly bus: DiskBus
}

interface HardwareValues {
  readonly cpuModel: string | undefined
  readonly guestOs: keyof typeof GUEST_SYSTEMS | undefined
  readonly diskBus: readonly BusChange[]
  readonly interface: readonly InterfaceChange[]
}

export const hardwareFlags = {
  cpuModel: text('name', 'guest CPU model from the next start, such as "baseline"'),
  guestOs,
  diskBus: repeated(
    'disk=bus',
    'move a disk to virtio, scsi or sata at the next start; may be repeated',
    (value): BusChange => {
      const [, name, bus] = /^([^=]+)=(virtio|scsi|sata)$/.exec(value) ?? []
      if (!name || !bus) throw usageError(`"${value}" is not disk=virtio, disk=scsi or disk=sata`)
      return { name, bus: parseBus(bus) }
    },
  ),
  interface: interfaceChanges,
} as const

/** The spec with the changes; a usage error for a disk or interface that it lacks. */
export function withHardwareChanges(
  spec: VirtualMachineSpec,
  flags: HardwareValues,
): VirtualMachineSpec {
  const compute = spec.compute && {
    ...spec.compute,
    cpuModel: flags.cpuModel ?? spec.compute.cpuModel,
    guestOs: flags.guestOs ? GUEST_SYSTEMS[flags.guestOs] : spec.compute.guestOs,
  }

  const disks = changeByName('disk', spec.disks, flags.diskBus)
  const interfaces = changeByName('interface', spec.interfaces, flags.interface)
  return { ...spec, compute, disks, interfaces }
}

function changeByName<T extends { readonly name: string }>(
  noun: string,
  devices: readonly T[],
  changes: readonly Partial<NoInfer<T>>[],
): T[] {
  const changed = [...devices]
  for (const change of changes) {
    const index = changed.findIndex(({ name }) => name === change.name)
    if (index < 0) throw usageError(`the VM has no ${noun} "${change.name}"`)

    changed[index] = { ...changed[index]!, ...change }
  }

  return changed
}
