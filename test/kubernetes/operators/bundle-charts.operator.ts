/**
 * Every chart of the bundles renders with our values and applies in order to a real API server that
 * enforces the Pod Security level baseline, as Talos does. No pod runs.
 */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  type Bundle,
  type KubeObject,
  loadBundle,
  NO_BUNDLE_OPTIONS,
  prerequisiteObjects,
  type SelectedComponent,
  selectComponents,
} from '@keelson/shared/bundles'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { type ControlPlane, startControlPlane } from '../control-plane.ts'
import { everything, SPACE } from '../orders.ts'
import { installNetworkKind } from '../published-kinds.ts'
import { applyDocuments, documentsOf, fieldOf, renderChart } from './chart-installer.ts'
import { CHARTS, copyChart } from './local-charts.ts'
import { lacksCharts } from './supplied-parts.ts'

const ROOT = join(import.meta.dirname, '../../..')
const BASELINE = { 'pod-security.kubernetes.io/enforce': 'baseline' }
const SETTINGS = { 'root-host': 'example.org', 'keelson-registry': 'registry.example' }
const BUNDLES = ['paas-full', 'paas-hosted', 'distro-full', 'distro-hosted'].map((name) =>
  loadBundle(name, (one) => readFileSync(join(ROOT, `bundles/${one}.yaml`), 'utf8')),
)

let kubernetes: ControlPlane
/** The objects of each release. Bundles share most of them. */
const applied = new Map<string, readonly string[]>()

async function startCluster(): Promise<void> {
  kubernetes = await startControlPlane()
  await kubernetes.kill('kube-controller-manager')
  await kubernetes.kill('kube-scheduler')

  const labels = { 'node-role.kubernetes.io/control-plane': '', 'kubernetes.io/hostname': 'a' }
  await kubernetes.ask('POST', '/api/v1/nodes', {
    metadata: { name: 'a', labels },
    status: { addresses: [{ type: 'InternalIP', address: '127.0.0.1' }] },
  })

  // Their operators install these CRDs at run time.
  const kinds = ['VirtualMachineClusterInstancetype', 'VirtualMachineClusterPreference']
  await applyDocuments(kubernetes, 'default', kinds.map(instanceTypeDefinition))
  await installNetworkKind(kubernetes, 'CiliumClusterwideNetworkPolicy')
}

/** A CRD that accepts any fields: the tests' KubeVirt types are older than the bundle's. */
function instanceTypeDefinition(kind: string): string {
  const [group, plural] = ['instancetype.kubevirt.io', `${kind.toLowerCase()}s`]
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  const version = { name: 'v1beta1', served: true, storage: true, schema: { openAPIV3Schema } }
  return stringify({
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Cluster', names: { kind, plural }, versions: [version] },
  })
}

function withBaseline(object: KubeObject): KubeObject {
  if (object.kind !== 'Namespace') return object

  const labels = { ...BASELINE, ...object.metadata.labels }
  return { ...object, metadata: { ...object.metadata, labels } }
}

async function install({
  component,
  patches,
  values,
}: SelectedComponent): Promise<readonly string[]> {
  const { chart, ignore, namespace, registry, release: name } = component
  const key = JSON.stringify([name, values])
  const known = applied.get(key)
  if (known) return known

  const directory = registry
    ? join(ROOT, 'deploy/kubernetes')
    : await copyChart(chart, kubernetes.directory, ignore)

  const documents = await renderChart(kubernetes, { directory, name, namespace, patches, values })
  await applyDocuments(kubernetes, namespace, documents)
  applied.set(key, documents)
  return documents
}

/** API groups of a component and of all components that Flux installs before it. */
function apisOf(bundle: Bundle, name: string): readonly string[] {
  const { apis, dependsOn } = bundle.components.get(name)!
  return [...apis, ...dependsOn.flatMap((other) => apisOf(bundle, other))]
}

describe.skipIf(lacksCharts('bundle charts'))('with the charts in KEELSON_CHARTS', () => {
  beforeAll(startCluster)
  afterAll(() => kubernetes?.[Symbol.asyncDispose]())

  describe.each(BUNDLES)('$name', (bundle) => {
    const enable = [...bundle.components.keys()]
    const chosen = selectComponents(bundle, { ...NO_BUNDLE_OPTIONS, enable, settings: SETTINGS })
    const provided = [...BUNDLES[0]!.components.values()].flatMap(({ apis }) => apis)
    const foundation = prerequisiteObjects(bundle, chosen).map((object) =>
      stringify(withBaseline(object)),
    )

    beforeAll(() => applyDocuments(kubernetes, 'default', foundation))

    // Loki is licensed under the AGPL, so no test uses its chart.
    const tested = chosen.filter(({ component }) => component.chart !== 'loki')

    it.each(tested)('$component.name', async (one) => {
      const { name } = one.component
      const documents = await install(one)
      const groups = new Set(documents.map((text) => fieldOf(text, 'apiVersion').split('/')[0]!))
      const available = apisOf(bundle, name)
      expect(groups.size).toBeGreaterThan(0)
      expect(provided.filter((api) => groups.has(api) && !available.includes(api))).toEqual([])
      expect(documents.filter((text) => fieldOf(text, 'kind') === 'VMAgent')).toEqual([])
      expect(documents.filter((text) => text.includes('gcr.io/kubebuilder/'))).toEqual([])
    })
  })

  describe('tenant clusters and VPCs', tenantObjects)
})

function tenantObjects(): void {
  const made = everything().filter(({ by }) => /^(Kubernetes|VirtualPrivateCloud) /.test(by))
  const objects = made.map(({ object }) => object as KubeObject)
  const releases = objects.filter(({ kind }) => kind === 'HelmRelease')

  it('the objects of tenant clusters and VPCs are valid for the CRDs that the bundle installs', async () => {
    const files = globSync(join(CHARTS, 'packages/system/capi-providers-*/files/*-components.yaml'))
    const definitions = files
      .flatMap((file) => documentsOf(readFileSync(file, 'utf8')))
      .filter((text) => fieldOf(text, 'kind') === 'CustomResourceDefinition')
      // Without pods, there is no conversion webhook.
      .map((text) => text.replace(/^ {2}conversion:\n( {4}.*\n)+/m, ''))

    await applyDocuments(kubernetes, 'default', definitions)
    await kubernetes.ask('POST', '/api/v1/namespaces', {
      metadata: { name: SPACE, labels: BASELINE },
    })

    const documents = objects
      .filter(({ apiVersion }) => !apiVersion.includes('fluxcd.io'))
      .map((object) => stringify(object, { version: '1.1', aliasDuplicateObjects: false }))

    await applyDocuments(kubernetes, SPACE, [...new Set(documents)])
    expect(await kubernetes.kubectl('get', 'machinedeployments', '-n', SPACE)).toContain(
      'example-web',
    )
  })

  it.each([
    ...new Map<string, KubeObject>(
      releases.toReversed().map(({ spec }) => [spec.releaseName, spec]),
    ),
  ])('add-on %s applies', async (name, { chart, targetNamespace, values }) => {
    const namespace = `tenant-${targetNamespace}`
    await kubernetes.ask('POST', '/api/v1/namespaces', { metadata: { name: namespace } })

    const directory = await copyChart(chart.spec.chart, kubernetes.directory)
    const documents = await renderChart(kubernetes, { directory, name, namespace, values })
    expect(documents.length).toBeGreaterThan(0)
    await applyDocuments(kubernetes, namespace, documents)
  })
}
