/** Queries the Talos API for a hardware report's data. The role os:reader is sufficient. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type CPUInfo, MachineServiceService } from '@keelson/shared/talos-api'
import type { TalosTarget } from './config.ts'
import {
  type TalosConnection,
  type TalosQueryOptions,
  type TalosResource,
  withTalos,
} from './connection.ts'

/** Resources by what they are to us: namespace and type in Talos's words. */
export const RESOURCES = {
  system: ['hardware', 'SystemInformations.hardware.talos.dev'],
  processors: ['hardware', 'Processors.hardware.talos.dev'],
  memoryModules: ['hardware', 'MemoryModules.hardware.talos.dev'],
  pciDevices: ['hardware', 'PCIDevices.hardware.talos.dev'],
  disks: ['runtime', 'Disks.block.talos.dev'],
  volumes: ['runtime', 'DiscoveredVolumes.block.talos.dev'],
  systemDisk: ['runtime', 'SystemDisks.block.talos.dev'],
  links: ['network', 'LinkStatuses.net.talos.dev'],
  hostname: ['network', 'HostnameStatuses.net.talos.dev'],
  version: ['runtime', 'Versions.runtime.talos.dev'],
  bootId: ['runtime', 'BootIDs.runtime.talos.dev'],
  modules: ['runtime', 'LoadedKernelModules.runtime.talos.dev'],
  security: ['runtime', 'SecurityStates.talos.dev'],
  time: ['runtime', 'TimeStatuses.v1alpha1.talos.dev'],
} as const satisfies Readonly<Record<string, readonly [namespace: string, type: string]>>

/** A kind of resource. */
export type ResourceName = keyof typeof RESOURCES

/** The responses of a Talos node. */
export interface TalosResponses {
  /** Resources in order of their names, or why this version of Talos has none. */
  readonly resources: Readonly<Record<ResourceName, readonly TalosResource[] | string>>
  readonly cpus: readonly CPUInfo[]
  /** Usable memory. */
  readonly memoryBytes: number | undefined
}

/**
 * Queries one node. Throws UNAVAILABLE, UNAUTHENTICATED or PERMISSION_DENIED with the node's
 * message, and INVALID_ARGUMENT for unusable certificates.
 */
export function queryTalos(
  target: TalosTarget,
  options: TalosQueryOptions,
): Promise<TalosResponses> {
  return withTalos(target, options, async (talos) => {
    const names = Object.keys(RESOURCES) as ResourceName[]
    const [{ messages: cpus }, { messages: memories }, ...lists] = await Promise.all([
      talos.call(MachineServiceService.cpuInfo, {}),
      talos.call(MachineServiceService.memory, {}),
      ...names.map(async (name) => [name, await list(talos, name)] as const),
    ])

    const usable = memories[0]?.meminfo?.memtotal
    return {
      resources: Object.fromEntries(lists) as TalosResponses['resources'],
      cpus: cpus[0]?.cpuInfo ?? [],
      memoryBytes: usable === undefined ? undefined : Number(usable) * 1024,
    }
  })
}

/** A type that a version does not know yet, or no longer, must not cost the whole report. */
async function list(
  talos: TalosConnection,
  name: ResourceName,
): Promise<readonly TalosResource[] | string> {
  const [namespace, type] = RESOURCES[name]
  try {
    return await talos.list(namespace, type)
  } catch (error) {
    const known = KeelsonError.from(error)
    if (isCode(known, 'NOT_FOUND') || isCode(known, 'UNIMPLEMENTED') || isCode(known, 'UNKNOWN')) {
      return `this node does not list ${type}: ${known.message}`
    }

    throw known
  }
}
