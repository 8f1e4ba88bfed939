/** Reads a Talos node's state, and reads and stages its machine configuration. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  ApplyMode,
  MachineConfigSpec,
  MachineServiceService,
  StateService,
} from '@keelson/shared/talos-api'
import type { TalosConnection } from './connection.ts'
import { asBoolean, type Spec, textOf } from './spec.ts'
import { parseTalosVersion, type TalosVersion } from './versions.ts'

/** The state of a Talos node. */
export interface TalosMachine {
  readonly hostname: string
  readonly version: TalosVersion
  /** Such as "metal". */
  readonly platform: string
  readonly secureBoot: boolean
  /** Names without a vendor, such as "drbd". */
  readonly extensions: readonly string[]
  /** The ID of its image, if that is from an Image Factory. */
  readonly schematic: string | undefined
  /** The host of that factory, if the image records it. */
  readonly factory: string | undefined
  /** Such as "booting", "running" or "rebooting". */
  readonly stage: string
  /** Whether its services are healthy and its Kubernetes node is Ready. */
  readonly isReady: boolean
  /** Undefined on a worker. */
  readonly isEtcdHealthy: boolean | undefined
}

/** Entries that the image builder adds to the list of extensions. */
const VIRTUAL_EXTENSIONS = ['schematic', 'modules.dep']

/** Needs os:reader. Throws INVALID_ARGUMENT for an unsupported version. */
export async function readMachine(talos: TalosConnection): Promise<TalosMachine> {
  const [answer] = (await talos.call(MachineServiceService.version, {})).messages
  return readResources(talos, answer?.version?.tag ?? '', answer?.platform?.name)
}

/** The same in maintenance mode, in which the API has no method for the version. */
export async function readUnconfiguredMachine(talos: TalosConnection): Promise<TalosMachine> {
  const [version] = await talos.list('runtime', 'Versions.runtime.talos.dev')
  const [platform] = await talos.list('runtime', 'PlatformMetadatas.talos.dev')

  const tag = textOf(version?.spec ?? {}, 'version') ?? ''
  return readResources(talos, tag, textOf(platform?.spec ?? {}, 'platform'))
}

async function readResources(
  talos: TalosConnection,
  tag: string,
  platform: string | undefined,
): Promise<TalosMachine> {
  async function first(type: string, namespace = 'runtime'): Promise<Spec> {
    return (await talos.list(namespace, type))[0]?.spec ?? {}
  }

  const version = parseTalosVersion(tag)
  const [hostname, security, status, extensions, isEtcdHealthy] = await Promise.all([
    first('HostnameStatuses.net.talos.dev', 'network'),
    first('SecurityStates.talos.dev'),
    first('MachineStatuses.runtime.talos.dev'),
    talos.list('runtime', 'ExtensionStatuses.runtime.talos.dev'),
    readEtcdHealth(talos),
  ])

  const byName = new Map(
    extensions.map(({ spec }) => [textOf(spec, 'metadata', 'name') ?? '', spec]),
  )

  const schematic = byName.get('schematic') ?? {}
  return {
    hostname: textOf(hostname, 'hostname') ?? '',
    version,
    platform: platform || 'metal',
    secureBoot: asBoolean(security, 'secureBoot') ?? false,
    extensions: [...byName.keys()].filter((name) => !VIRTUAL_EXTENSIONS.includes(name)).sort(),
    schematic: textOf(schematic, 'metadata', 'version'),
    factory: /\(https?:\/\/([^/)]+)/.exec(textOf(schematic, 'metadata', 'author') ?? '')?.[1],
    stage: textOf(status, 'stage') ?? 'unknown',
    isReady: asBoolean(status, 'status', 'ready') ?? false,
    isEtcdHealthy,
  }
}

/** Whether the node's member of Kubernetes' etcd is healthy; undefined if it runs none. */
export async function readEtcdHealth(talos: TalosConnection): Promise<boolean | undefined> {
  const etcd = await readEtcdService(talos)
  return etcd && asBoolean(etcd, 'healthy') === true
}

/** Whether that member runs but has had no health check yet. Talos calls such a node ready. */
export async function isEtcdStarting(talos: TalosConnection): Promise<boolean> {
  const etcd = (await readEtcdService(talos)) ?? {}
  return asBoolean(etcd, 'running') === true && asBoolean(etcd, 'unknown') === true
}

/** Whether that member has been started, which needs a bootstrapped cluster. */
export async function isEtcdRunning(talos: TalosConnection): Promise<boolean> {
  return asBoolean((await readEtcdService(talos)) ?? {}, 'running') === true
}

async function readEtcdService(talos: TalosConnection): Promise<Spec | undefined> {
  const services = await talos.list('runtime', 'Services.v1alpha1.talos.dev')
  return services.find(({ id }) => id === 'etcd')?.spec
}

/** The boot ID, which the node's agent reports too. Needs os:admin. */
export async function readTalosBootId(talos: TalosConnection): Promise<string> {
  const path = '/proc/sys/kernel/random/boot_id'
  const chunks = await talos.collect(MachineServiceService.read, { path })
  return Buffer.concat(chunks.map(({ bytes }) => bytes))
    .toString()
    .trim()
}

/** Whether the node has joined a Keelson cluster. */
export async function hasAgent(talos: TalosConnection): Promise<boolean> {
  try {
    await talos.collect(MachineServiceService.list, {
      root: '/var/lib/keelson-agent/identity.json',
    })

    return true
  } catch (error) {
    if (KeelsonError.from(error).message.includes('no such file or directory')) return false
    throw error
  }
}

/** A node's machine configurations as YAML. They contain the cluster's secrets. */
export interface MachineConfigs {
  readonly active: string
  /** For the next boot, with any staged changes. */
  readonly next: string
}

/** Needs os:admin. */
export async function readMachineConfigs(talos: TalosConnection): Promise<MachineConfigs> {
  const request = { namespace: 'config', type: 'MachineConfigs.config.talos.dev' }
  const configs = await talos.collect(StateService.list, request)

  function find(id: string): string | undefined {
    const spec = configs.find(({ resource }) => resource?.metadata?.id === id)?.resource?.spec
    return spec && Buffer.from(MachineConfigSpec.decode(spec.protoSpec).yamlMarshalled).toString()
  }

  const active = find('v1alpha1')
  if (!active) throw new KeelsonError('FAILED_PRECONDITION', 'it has no machine configuration')
  return { active, next: find('persistent') ?? active }
}

/** Has Talos validate a configuration and store it for the next boot. */
export async function stageMachineConfig(
  talos: TalosConnection,
  yaml: string,
  { dryRun }: { readonly dryRun: boolean },
): Promise<void> {
  const request = { data: Buffer.from(yaml), mode: ApplyMode.STAGED, dryRun }
  await talos.call(MachineServiceService.applyConfiguration, request)
}
