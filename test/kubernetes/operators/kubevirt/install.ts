/** Installs KubeVirt and CDI with their operators, from the charts of the bundle `paas-full`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  loadBundle,
  NO_BUNDLE_OPTIONS,
  prerequisiteObjects,
  selectComponents,
} from '@keelson/shared/bundles'
import { NODE_NAME, type TestNode } from '../../node/index.ts'
import { eventually } from '../apps/tenant.ts'
import { applyDocuments, fieldOf, renderChart } from '../chart-installer.ts'
import { copyChart } from '../local-charts.ts'

const BUNDLES = join(import.meta.dirname, '../../../../bundles')
const OPERATORS = {
  kubevirt: {
    deployment: 'virt-operator',
    path: '/apis/kubevirt.io/v1/namespaces/cozy-kubevirt/kubevirts/kubevirt',
  },
  'kubevirt-cdi': { deployment: 'cdi-operator', path: '/apis/cdi.kubevirt.io/v1beta1/cdis/cdi' },
} as const

const PREFERENCE = '/apis/instancetype.kubevirt.io/v1beta1/virtualmachineclusterpreferences/ubuntu'

/** A busy machine fails these probes. */
function withoutProbes(name: string): object {
  const container = { name, livenessProbe: null, startupProbe: null }
  return { template: { spec: { containers: [container] } } }
}

function customized(resourceType: string, resourceName: string): object {
  const patch = JSON.stringify({ spec: withoutProbes(resourceName) })
  return { resourceType, resourceName, type: 'strategic', patch }
}

/** Changes to the charts' objects, by component: emulation, and one replica on the first node. */
const OVERRIDES: Readonly<Record<string, { readonly kind: string; readonly spec: object }>> = {
  'kubevirt-operator': {
    kind: 'Deployment',
    spec: { replicas: 1, ...withoutProbes('virt-operator') },
  },
  'kubevirt-cdi-operator': { kind: 'Deployment', spec: withoutProbes('cdi-operator') },
  kubevirt: {
    kind: 'KubeVirt',
    spec: {
      configuration: { developerConfiguration: { useEmulation: true } },
      infra: { replicas: 1 },
      customizeComponents: {
        patches: [
          customized('Deployment', 'virt-controller'),
          customized('DaemonSet', 'virt-handler'),
        ],
      },
    },
  },
}

async function installComponent(node: TestNode, wanted: string): Promise<void> {
  const bundle = loadBundle('paas-full', (name) =>
    readFileSync(join(BUNDLES, `${name}.yaml`), 'utf8'),
  )

  const settings = { 'root-host': 'example.org', 'keelson-registry': 'registry.example' }
  const chosen = selectComponents(bundle, { ...NO_BUNDLE_OPTIONS, settings }).filter(
    ({ component }) => component.name.startsWith('kubevirt'),
  )

  for (const object of prerequisiteObjects(bundle, chosen)) {
    if (object.kind === 'Namespace') await node.ask('POST', '/api/v1/namespaces', object)
  }

  await node.ask('POST', '/api/v1/namespaces', { metadata: { name: 'cozy-public' } })

  const selected = chosen.find(({ component }) => component.name === wanted)!
  const { chart, ignore, namespace, release: name } = selected.component
  const patches: object[] = [...selected.patches]
  const override = OVERRIDES[wanted]
  if (override) {
    const patch = JSON.stringify({ apiVersion: 'apps/v1', metadata: { name }, ...override })
    patches.push({ target: { kind: override.kind }, patch })
  }

  const directory = await copyChart(chart, node.directory, ignore)
  const release = { directory, name, namespace, patches, values: selected.values }
  const documents = await renderChart(node, release)
  const supported = documents.filter((text) => fieldOf(text, 'kind') !== 'PrometheusRule')
  await applyDocuments(node, namespace, supported)
}

/** Installs the components that a kept node lacks, and stops their operators. */
export async function installOperated(
  node: TestNode,
  components: readonly (keyof typeof OPERATORS)[],
): Promise<void> {
  const label = 'node-role.kubernetes.io/control-plane='
  await node.kubectl('label', '--overwrite', 'node', NODE_NAME, label)

  for (const component of components) {
    if ((await node.ask('GET', OPERATORS[component].path)).status === 200) continue

    await installComponent(node, `${component}-operator`)
    await installComponent(node, component)
  }

  for (const component of components) {
    const { deployment, path } = OPERATORS[component]
    const phase = async () => (await node.ask('GET', path)).body.status?.phase
    await eventually(phase).toEqual('Deployed')

    // Its work is done, and the emulated guest needs the CPU.
    await node.kubectl('scale', 'deployment', deployment, '-n', `cozy-${component}`, '--replicas=0')
  }
}

/** Installs both on a cluster with two nodes, unless it has them. */
export async function installKubeVirtAndCdi(node: TestNode): Promise<void> {
  if ((await node.ask('GET', PREFERENCE)).status === 200) return

  // The tests drain the second node, so no controller may start there.
  await node.kubectl('cordon', 'node-2')

  // CDI is first, because KubeVirt's programs restart when its CRDs appear.
  await installOperated(node, ['kubevirt-cdi', 'kubevirt'])
  await node.kubectl('uncordon', 'node-2')
  await installComponent(node, 'kubevirt-instancetypes')
}
