/** Inspects the nodes and the bundle, and decides what is left to do. Changes nothing. */
import { resolve } from 'node:path'
import { KEELSON_COMPONENT, selectComponents } from '@keelson/shared/bundles'
import { errorChain } from '@keelson/shared/errors'
import { usageError } from '../../../errors/index.ts'
import type { Report } from '../../../servers/index.ts'
import {
  readDisks,
  readMachine,
  readUnconfiguredMachine,
  type TalosRole,
} from '../../../talos/index.ts'
import type { Session } from '../../../verb/index.ts'
import { bundleOptionsFromFlags, readBundle } from '../../bundle/index.ts'
import { atPort, type InitOptions, type NodeAddress, valuesFor } from './options.ts'
import { type Installation, planInstallation } from './plan-node.ts'
import type { Workspace } from './workspace.ts'

const KUBERNETES_PORT = 6443

/** One node of the cluster. */
export interface PlannedNode extends NodeAddress {
  readonly type: 'controlplane' | 'worker'
  /** Undefined if the node is configured already. */
  readonly installation: Installation | undefined
  readonly poolDisks: readonly string[]
  /** Paths of the operator's patches. */
  readonly patches: readonly string[]
}

/** The bundle, as it is applied. */
export interface PlannedBundle {
  readonly name: string
  /** Keelson's version. */
  readonly version: string
  /** The settings to pass, and the bundle's defaults. */
  readonly settings: Readonly<Record<string, string>>
  readonly defaults: Readonly<Record<string, string | undefined>>
  readonly role: TalosRole
}

/** The whole plan. */
export interface InitPlan {
  readonly endpoint: string
  readonly nodes: readonly PlannedNode[]
  readonly bundle: PlannedBundle
  readonly registry: string
  /** The directory with the images and the chart. */
  readonly artifacts: string
}

/** Adds the problems of nodes to `report`, and throws for invalid flags. */
export async function planInit(
  session: Session,
  workspace: Workspace,
  addresses: readonly NodeAddress[],
  options: InitOptions,
  report: Report,
): Promise<InitPlan> {
  const locate = (path: string): string => resolve(session.terminal.directory, path)
  const hosts = addresses.map(({ host }) => host)
  const { controlPlanes, endpoint } = chooseControlPlane(workspace, hosts, options)
  const bundle = await planBundle(session, options, controlPlanes, hosts.length > 1)

  async function planNode(address: NodeAddress): Promise<PlannedNode> {
    const { host } = address
    const installation = await inspect(workspace, address, options, bundle.role).catch((error) => {
      session.terminal.signal.throwIfAborted()
      report.fail(host, errorChain(error))
      return undefined
    })

    const patches = options.patch.filter(({ node = host }) => node === host)
    return {
      ...address,
      type: controlPlanes.includes(host) ? 'controlplane' : 'worker',
      installation,
      poolDisks: valuesFor(host, options.poolDisk).map(({ value }) => value),
      patches: patches.map(({ value }) => locate(value)),
    }
  }

  const nodes = await Promise.all(addresses.map(planNode))
  const artifacts = locate(options.from ?? 'dist')
  return { artifacts, bundle, endpoint, nodes, registry: options.registry }
}

/** Keeps the choices of the first run, whatever the order of the addresses is now. */
function chooseControlPlane(
  { directory, name, state }: Workspace,
  hosts: readonly string[],
  options: InitOptions,
): { readonly controlPlanes: readonly string[]; readonly endpoint: string } {
  const chosen = state() ?? {
    controlPlanes: hosts.slice(0, hosts.length >= 3 ? 3 : 1),
    endpoint: options.endpoint ?? `https://${atPort(hosts[0]!, KUBERNETES_PORT)}`,
  }

  const advice = `its files are in ${directory}; for another cluster, pass --name`

  const missing = chosen.controlPlanes.filter((host) => !hosts.includes(host))
  if (missing.length > 0) {
    throw usageError(`list the control plane of cluster "${name}": ${missing.join(', ')}`, advice)
  }

  if (options.endpoint && options.endpoint !== chosen.endpoint) {
    throw usageError(`cluster "${name}" has the endpoint ${chosen.endpoint}`, advice)
  }

  return chosen
}

async function planBundle(
  session: Session,
  options: InitOptions,
  controlPlanes: readonly string[],
  replicated: boolean,
): Promise<PlannedBundle> {
  const name = options.bundle ?? 'paas-full'
  const bundle = await readBundle(session, name)
  const given = await bundleOptionsFromFlags(session, bundle, options)
  const settings: Record<string, string> = {
    ...(options.domain && { 'root-host': options.domain }),
    ...(!replicated && { 'default-storage-class': 'local' }),
    'keelson-addresses': controlPlanes.join(','),
    ...given.settings,
    'keelson-registry': options.registry,
  }
  if (!settings['root-host']) throw usageError('--domain is required')

  const selected = selectComponents(bundle, { ...given, settings })
  const components = selected.map(({ component }) => component.name)
  if (!components.includes(KEELSON_COMPONENT)) throw usageError(`${name} does not install Keelson`)

  if (options.addresses && !components.includes('metallb')) {
    throw usageError('--addresses needs the component metallb')
  }

  // A node can run only one Open vSwitch, and Kube-OVN brings its own.
  settings['keelson-openvswitch'] ??= String(!components.includes('kubeovn'))

  const defaults = Object.entries(bundle.settings).map(([key, setting]) => [key, setting.default])
  return {
    name,
    settings,
    defaults: Object.fromEntries(defaults),
    version: bundle.components.get(KEELSON_COMPONENT)!.version,
    role: { components, coordinator: true, kinds: ['LVM_THIN'], replicated },
  }
}

/** Undefined for a node that already belongs to the cluster. */
async function inspect(
  workspace: Workspace,
  address: NodeAddress,
  options: InitOptions,
  role: TalosRole,
): Promise<Installation | undefined> {
  if (await workspace.onNode(address, readMachine).catch(() => undefined)) return undefined

  const { host } = address
  const node = await workspace
    .inMaintenance(address, async (talos) => ({
      host,
      machine: await readUnconfiguredMachine(talos),
      disks: await readDisks(talos),
    }))
    .catch((cause: unknown) => {
      // A node has no API while it installs and reboots.
      if (workspace.state()?.configured.includes(host)) return undefined
      throw new Error('it is off, unreachable or not in maintenance mode', { cause })
    })

  return node && planInstallation(node, options, role.replicated)
}

/** The plan for people. */
export function describeInitPlan(plan: InitPlan, { directory, name }: Workspace): string[] {
  const nodes = plan.nodes.flatMap(({ host, installation, poolDisks, type }) => {
    const action = installation?.erases ? 'ERASE' : 'keep Talos on'
    return [
      `${host} (${type === 'worker' ? 'worker' : 'control plane'})`,
      `  System:   ${installation ? `${action} ${installation.description}` : 'already configured'}`,
      ...(installation?.erases ? [`  Install:  ${installation.installer.image}`] : []),
      `  Pool:     ${poolDisks.join(', ') || 'none; see --pool-disk'}`,
    ]
  })

  return [
    `Cluster:    ${name}, with its Kubernetes API at ${plan.endpoint}`,
    `Secrets:    ${directory}`,
    `Push:       Keelson ${plan.bundle.version} to ${plan.registry}`,
    `Bundle:     ${plan.bundle.name}`,
    ...nodes,
  ]
}
