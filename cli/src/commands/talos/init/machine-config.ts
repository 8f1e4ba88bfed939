/** Generates a cluster's secrets and machine configurations with talosctl. */
import { existsSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { parse, stringify } from 'yaml'
import { KUBERNETES } from '../../../servers/index.ts'
import { parseTalosVersion, patchDocuments, talosPatch } from '../../../talos/index.ts'
import type { InitPlan, PlannedNode } from './plan.ts'
import type { Workspace } from './workspace.ts'

/** The newest Kubernetes that each older minor version of Talos runs. */
const OLDER_KUBERNETES: Readonly<Record<number, string>> = {
  10: 'v1.33.13',
  11: 'v1.34.11',
  12: 'v1.35.12',
}

/**
 * Talos 1.14 moves several of the patched settings to documents of their own. It still accepts this
 * format, which an upgraded node has too.
 */
const NEWEST_FORMAT = parseTalosVersion('v1.13.0')

/** Control plane nodes hold storage and VMs too, so they also announce load balancer addresses. */
const CONTROL_PLANE_PATCH = {
  cluster: { allowSchedulingOnControlPlanes: true },
  // The only label is exclude-from-external-load-balancers. A patch cannot delete a key with dots.
  machine: { nodeLabels: { $patch: 'delete' } },
}

/** Creates the secrets and the talosconfig unless they exist, and lists all nodes in the latter. */
export async function writeCredentials(workspace: Workspace, plan: InitPlan): Promise<void> {
  const { name, path, run, write } = workspace

  // New secrets would lock us out of the nodes that have the earlier ones.
  if (!workspace.state() && !existsSync(path('secrets.yaml'))) {
    await mkdir(workspace.directory, { recursive: true, mode: 0o700 })
    await run('talosctl', 'gen', 'secrets', `--output-file=${path('secrets.yaml')}`)
  }

  const flags = ['--output-types=talosconfig', `--with-secrets=${path('secrets.yaml')}`]

  // A node whose clock is behind would refuse a new client certificate until it has caught up.
  const config = parse(
    existsSync(path('talosconfig'))
      ? await readFile(path('talosconfig'), 'utf8')
      : await generate(workspace, plan, flags),
  )

  const controlPlanes = plan.nodes.filter(({ type }) => type === 'controlplane')
  config.contexts[name].endpoints = controlPlanes.map(({ endpoint }) => endpoint)
  config.contexts[name].nodes = plan.nodes.map(({ host }) => host)
  await write('talosconfig', stringify(config))
}

/** The configuration of a node in maintenance mode. `secrets` is a file. */
export function machineConfigOf(
  workspace: Workspace,
  plan: InitPlan,
  node: PlannedNode,
  secrets: string,
): Promise<string> {
  const { disk, installer } = node.installation!
  const { image } = installer
  const version = installer.version.minor > NEWEST_FORMAT.minor ? NEWEST_FORMAT : installer.version
  const kubernetes = OLDER_KUBERNETES[version.minor] ?? KUBERNETES.version

  const own = [
    ...patchDocuments(talosPatch(plan.bundle.role), version, image),
    ...clusterPatches(plan),
    ...(node.type === 'controlplane' ? [CONTROL_PLANE_PATCH] : []),
  ]

  const patches = [
    ...own.map((patch) => JSON.stringify(patch)),
    ...node.patches.map((file) => `@${file}`),
  ]

  return generate(workspace, plan, [
    `--output-types=${node.type}`,
    `--talos-version=${version.tag}`,
    `--kubernetes-version=${kubernetes}`,
    `--install-disk=${disk}`,
    `--additional-sans=${node.host}`,
    `--with-secrets=${secrets}`,
    ...patches.map((patch) => `--config-patch=${patch}`),
  ])
}

function generate(workspace: Workspace, plan: InitPlan, flags: readonly string[]): Promise<string> {
  const output = ['--output=-', '--with-docs=false', '--with-examples=false']
  return workspace.run(
    'talosctl',
    'gen',
    'config',
    workspace.name,
    plan.endpoint,
    ...output,
    ...flags,
  )
}

/** Gives Talos the bundle's networks, and what the nodes need for Keelson's pods. */
function clusterPatches({ bundle, registry }: InitPlan): readonly object[] {
  const settings = { ...bundle.defaults, ...bundle.settings }
  const network = {
    dnsDomain: settings['cluster-domain'],
    podSubnets: settings['ipv4-pod-cidr']?.split(','),
    serviceSubnets: settings['ipv4-svc-cidr']?.split(','),
  }

  const patches: object[] = [{ cluster: { network } }]

  // Pods cannot load kernel modules on Talos.
  if (settings['keelson-openvswitch'] === 'true') {
    patches.push({ machine: { kernel: { modules: [{ name: 'openvswitch' }] } } })
  }

  if (registry.startsWith('http://')) {
    const { host, origin } = new URL(registry)
    patches.push({ machine: { registries: { mirrors: { [host]: { endpoints: [origin] } } } } })
  }

  return patches
}
