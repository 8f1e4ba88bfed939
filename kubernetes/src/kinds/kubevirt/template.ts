/** Reads the size and claims of a KubeVirt VirtualMachine created outside Keelson. */
import type { InstanceTypeSpec } from '../instance-type/index.ts'
import type { KubeVirtVm } from './objects.ts'

interface Template {
  readonly domain?: {
    readonly cpu?: {
      readonly cores?: number
      readonly sockets?: number
      readonly threads?: number
      readonly dedicatedCpuPlacement?: boolean
      readonly isolateEmulatorThread?: boolean
    }
    readonly memory?: {
      readonly guest?: string
      readonly hugepages?: { readonly pageSize?: string }
    }
    readonly resources?: {
      readonly requests?: { readonly cpu?: string; readonly memory?: string }
      readonly limits?: { readonly memory?: string }
    }
    readonly devices?: {
      readonly gpus?: readonly { readonly deviceName: string }[]
      readonly hostDevices?: readonly { readonly deviceName: string }[]
    }
  }
}

/** Name of its instance type; undefined if its size is written out. */
export function instanceTypeName({ spec }: KubeVirtVm): string | undefined {
  const { instancetype } = spec as { readonly instancetype?: { readonly name?: string } }
  return instancetype?.name
}

/** Its size as it is written out; undefined if it has none. */
export function explicitSize({ spec }: KubeVirtVm): InstanceTypeSpec | undefined {
  const { cpu, devices, memory, resources } = (spec.template.spec as Template).domain ?? {}
  const guest = memory?.guest ?? resources?.requests?.memory ?? resources?.limits?.memory
  if (!guest) return undefined
  return {
    cpu: {
      guest: (cpu?.cores ?? 1) * (cpu?.sockets ?? 1) * (cpu?.threads ?? 1),
      ...(cpu?.dedicatedCpuPlacement && { dedicatedCPUPlacement: true }),
      ...(cpu?.isolateEmulatorThread && { isolateEmulatorThread: true }),
    },
    memory: { guest, ...(memory?.hugepages && { hugepages: memory.hugepages }) },
    ...(devices?.gpus && { gpus: devices.gpus }),
    ...(devices?.hostDevices && { hostDevices: devices.hostDevices }),
  }
}

/** Its disks that are in claims, by their names. */
export function diskClaims({ spec }: KubeVirtVm): readonly (readonly [string, string])[] {
  return (spec.template.spec.volumes ?? []).flatMap((volume) => {
    const claim = volume.persistentVolumeClaim?.claimName ?? volume.dataVolume?.name
    return claim ? [[volume.name, claim] as const] : []
  })
}
