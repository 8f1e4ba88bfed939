/** Queries the Talos API for a hardware report's data. The role os:reader is sufficient. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import {
  type CallOptions,
  type Channel,
  callStream,
  callUnary,
  createCertificateSource,
  createChannel,
} from '@keelson/shared/grpc'
import { type CPUInfo, MachineServiceService, StateService } from '@keelson/shared/talos-api'
import { parse } from 'yaml'
import type { TalosTarget } from './config.ts'
import { asRecord, type Spec } from './spec.ts'

/** One resource. */
export interface TalosResource {
  readonly id: string
  readonly spec: Spec
}

/** Resources by what they are to us: namespace and type in Talos's words. */
const RESOURCES = {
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

/** How to ask. */
export interface TalosQueryOptions {
  /** For each call. */
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** Servers reject pings unless they are configured to allow them. */
const KEEPALIVE = { idleMs: 300_000, timeoutMs: 10_000 }

/**
 * Queries one node. Throws UNAVAILABLE, UNAUTHENTICATED or PERMISSION_DENIED with the node's
 * message, and INVALID_ARGUMENT for unusable certificates.
 */
export async function queryTalos(
  target: TalosTarget,
  { timeoutMs, signal }: TalosQueryOptions,
): Promise<TalosResponses> {
  const { authorityPem, endpoints, identity, node } = target
  const certificates = createCertificateSource(authorityPem, identity)
  const channel = createChannel({ servers: endpoints, certificates, keepalive: KEEPALIVE })
  const options = { timeoutMs, signal, ...(node !== undefined && { metadata: { node } }) }
  try {
    const names = Object.keys(RESOURCES) as ResourceName[]
    const { cpuInfo, memory } = MachineServiceService
    const [{ messages: cpus }, { messages: memories }, ...lists] = await Promise.all([
      callUnary(channel, cpuInfo, {}, options),
      callUnary(channel, memory, {}, options),
      ...names.map(async (name) => [name, await list(channel, name, options)] as const),
    ])
    const usable = memories[0]?.meminfo?.memtotal
    return {
      resources: Object.fromEntries(lists) as TalosResponses['resources'],
      cpus: cpus[0]?.cpuInfo ?? [],
      memoryBytes: usable === undefined ? undefined : Number(usable) * 1024,
    }
  } finally {
    channel.close()
  }
}

/** A type that a version does not know yet, or no longer, must not cost the whole report. */
async function list(
  channel: Channel,
  name: ResourceName,
  options: CallOptions,
): Promise<readonly TalosResource[] | string> {
  const [namespace, type] = RESOURCES[name]
  const found: TalosResource[] = []
  try {
    for await (const { resource } of callStream(
      channel,
      StateService.list,
      { namespace, type },
      options,
    )) {
      const yaml = resource?.spec?.yamlSpec ?? ''
      // Without types: a serial number of digits stays a text.
      const spec = asRecord(parse(yaml, { schema: 'failsafe' }))
      found.push({ id: resource?.metadata?.id ?? '', spec })
    }
    return found
  } catch (error) {
    const known = KeelsonError.from(error)
    if (isCode(known, 'NOT_FOUND') || isCode(known, 'UNIMPLEMENTED') || isCode(known, 'UNKNOWN'))
      return `this host does not list ${type}: ${known.message}`
    throw known
  }
}
