/** Builds the coordinator requests that create or update the VM of a VMInstance. */
import {
  type DeepPartial,
  type NewVolume,
  type VirtualMachine,
  VirtualMachineSpec,
} from '@keelson/shared/api'
import { sameData } from '@keelson/shared/model'
import { toRunPolicy } from '../kubevirt/index.ts'
import type { VmInstance } from './definition.ts'
import type { InstanceSize } from './size.ts'

/** A disk that the VM is to have. */
export interface Disk {
  readonly name: string
  readonly volume: string
  /** The volume to create together with the VM; absent if it exists. */
  readonly make?: DeepPartial<NewVolume>
  readonly isReadOnly: boolean
}

/**
 * The VM to make, in these networks of Keelson. A disk outlives its VM: it belongs to an object of
 * its own.
 */
export function newVm(
  { spec }: VmInstance,
  { compute }: InstanceSize,
  disks: readonly Disk[],
  networks: readonly string[] = [],
) {
  return {
    compute,
    runPolicy: toRunPolicy(spec),
    disks: disks.map(({ isReadOnly, make, name, volume }) => ({
      name,
      readOnly: isReadOnly,
      source: make
        ? { $case: 'newVolume' as const, value: { ...make, keep: true } }
        : { $case: 'volume' as const, value: volume },
    })),
    ...(networks.length > 0 && {
      interfaces: networks.map((name) => ({ name, network: name })),
    }),
  } satisfies DeepPartial<VirtualMachineSpec>
}

/** The changed spec of a VM that is there; undefined if it is as it should be. */
export function changedSpec(
  vm: VirtualMachine,
  instance: VmInstance,
  { compute }: InstanceSize,
  disks: readonly Disk[],
  networks: readonly string[] = [],
): VirtualMachineSpec | undefined {
  const before = vm.spec!
  const places = new Map(vm.status!.disks.map(({ volume }, index) => [volume, index]))
  const after: DeepPartial<VirtualMachineSpec> = {
    ...before,
    runPolicy: toRunPolicy(instance.spec),
    compute: { ...before.compute, ...compute },
    disks: disks.map(({ isReadOnly, name, volume }) => {
      const there = before.disks[places.get(volume) ?? -1]
      const source = there?.source ?? { $case: 'volume' as const, value: volume }
      return { ...there, name, source, readOnly: isReadOnly }
    }),
    interfaces: networks.map(
      (name) => before.interfaces.find((one) => one.network === name) ?? { name, network: name },
    ),
  }

  const changed = VirtualMachineSpec.fromPartial(after)
  return sameData(changed, before) ? undefined : changed
}
