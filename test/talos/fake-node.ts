/** The state of a fake Talos node, and the resources that it derives from it. */
import { randomUUID } from 'node:crypto'

/** A resource, as `talosctl get -o yaml` prints it. */
export interface Resource {
  readonly metadata: { readonly namespace: string; readonly type: string; readonly id: string }
  readonly spec: unknown
}

/** What an installer image installs. */
export interface FakeImage {
  version: string
  extensions: readonly string[]
  schematic: string | undefined
}

/** A control plane node. Tests may change it at any time. */
export interface FakeNode extends FakeImage {
  readonly address: string
  hostname: string
  bootId: string
  /** A stage of Talos, or "off". */
  stage: string
  /** Undefined before the first health check. */
  isEtcdHealthy: boolean | undefined
  hasAgent: boolean
  config: string
  /** Absent after a boot from disk, until a configuration is applied. */
  stagedConfig: string | undefined
  /** Recorded resources, and a root with /proc/cpuinfo and /proc/meminfo. */
  hardware?: { readonly resources: readonly Resource[]; readonly sysroot: string }
  /** Whether etcd waits for a bootstrap. */
  isEtcdWaiting?: boolean
  /** Further resources, such as disks. */
  resources?: readonly Resource[]
  /** Runs during a reboot, and returns the new boot ID. */
  powerCycle(): Promise<string>
}

/** A healthy node with the default image. */
export function createFakeNode(address: string, changes: Partial<FakeNode> = {}): FakeNode {
  return {
    address,
    hostname: `talos-${address.split('.').at(-1)}`,
    version: 'v1.13.9',
    extensions: [],
    schematic: undefined,
    bootId: randomUUID(),
    stage: 'running',
    isEtcdHealthy: true,
    hasAgent: false,
    config: 'version: v1alpha1\nmachine:\n    type: controlplane\n',
    stagedConfig: undefined,
    powerCycle: async () => randomUUID(),
    ...changes,
  }
}

/** All resources except the machine configuration. */
export function resourcesOf(node: FakeNode): readonly Resource[] {
  if (node.hardware) return node.hardware.resources

  const { hostname, isEtcdHealthy, schematic, stage } = node
  const etcd = {
    running: !node.isEtcdWaiting,
    healthy: isEtcdHealthy === true,
    unknown: isEtcdHealthy === undefined,
  }

  const ready = etcd.healthy || etcd.unknown
  const extensions = [
    ...node.extensions.map((name) => ({ name, version: node.version })),
    ...(schematic ? [{ name: 'schematic', version: schematic, author: 'Image Factory' }] : []),
    ...(node.extensions.length > 0 ? [{ name: 'modules.dep' }] : []),
  ]

  return [
    ...(node.resources ?? []),
    resource('HostnameStatuses.net.talos.dev', 'hostname', { hostname }, 'network'),
    resource('SecurityStates.talos.dev', 'securitystate', { secureBoot: false }),
    resource('MachineStatuses.runtime.talos.dev', 'machine', { stage, status: { ready } }),
    resource('Services.v1alpha1.talos.dev', 'etcd', etcd),
    ...extensions.map((metadata, index) =>
      resource('ExtensionStatuses.runtime.talos.dev', String(index), { metadata }),
    ),
  ]
}

export function resource(type: string, id: string, spec: object, namespace = 'runtime'): Resource {
  return { metadata: { namespace, type, id }, spec }
}
