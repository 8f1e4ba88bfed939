/** The shipped bundles. `make operators` also applies them with the real charts. */
import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { loadBundle } from './bundle.ts'
import type { KubeObject } from './flux.ts'
import { type BundleClusterState, type BundlePlan, kubeObjectKey, planBundle } from './plan.ts'
import type { BundleOptions } from './select-components.ts'
import { NO_BUNDLE_OPTIONS } from './settings.ts'

const read = (path: string): string =>
  readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8')

const HOST = { 'root-host': 'example.org' }
const KEELSON = 'HelmRelease keelson/keelson'
const CILIUM = 'HelmRelease cozy-cilium/cilium'
const AGENTS = 'HelmRelease cozy-monitoring/monitoring-agents'

function plan(
  options: Partial<BundleOptions> = {},
  name = 'paas-full',
  apis: string[] = [],
): BundlePlan {
  const bundle = loadBundle(name, (one) => read(`bundles/${one}.yaml`))
  const found: BundleClusterState = {
    version: 'v1.34.3',
    nodes: [],
    apis: new Set(apis),
    installed: new Set(),
    drivers: [],
    objects: [],
  }

  return planBundle(bundle, { ...NO_BUNDLE_OPTIONS, settings: HOST, ...options }, found)
}

function find({ foundation, releases }: BundlePlan, key: string): KubeObject | undefined {
  return [...foundation, ...releases].find((object) => kubeObjectKey(object) === key)
}

const withRegistry = (address: string): Partial<BundleOptions> => ({
  settings: { ...HOST, 'keelson-registry': address },
})

it.each(['distro-full', 'distro-hosted', 'paas-full', 'paas-hosted'])(
  'the bundle %s installs Keelson only if a registry for Keelson is configured',
  (name) => {
    const without = plan({ settings: name === 'paas-full' ? HOST : {} }, name)
    expect(find(without, KEELSON)).toBeUndefined()
    expect(without.lacks[0]?.what).toContain('--set keelson-registry=ADDRESS')

    const given = plan(withRegistry('registry.example/k'), name)
    expect(given.lacks).toEqual([])

    const { spec } = find(given, KEELSON)!
    expect(spec.chart.spec.version).toBe(JSON.parse(read('package.json')).version)
    expect(spec.values.settings).toEqual({
      rootHost: 'example.org',
      clusterDomain: 'cluster.local',
      defaultStorageClass: 'replicated',
    })

    // Remediation would uninstall the coordinators, or roll them back over a newer store.
    expect([spec.install.remediation, spec.upgrade.remediation]).toEqual([undefined, undefined])
  },
)

it.each([
  ['', undefined],
  ['oci://', undefined],
  ['https://', undefined],
  ['http://', true],
])(
  'Keelson\'s chart and images come from its registry "%sregistry.example:5000/k", even if a mirror is set',
  (scheme, insecure) => {
    const planned = plan({
      ...withRegistry(`${scheme}registry.example:5000/k`),
      mirror: 'm.example',
    })

    const { spec } = find(planned, 'HelmRepository keelson-bundle/keelson-registry')!
    expect([spec.url, spec.insecure]).toEqual(['oci://registry.example:5000/k', insecure])
    expect(find(planned, KEELSON)?.spec.values.image.registry).toBe('registry.example:5000/k')
  },
)

it('the registry setting refuses a full image reference', () => {
  expect(() => plan(withRegistry('registry.example/keelson-agent:0.3.0'))).toThrow(
    'invalid value "registry.example/keelson-agent:0.3.0" for setting keelson-registry',
  )
})

it('the platform bundle skips Keelson and metrics-server if other tools have already installed them', () => {
  const { steps } = plan(withRegistry('r.example'), 'paas-hosted', ['keelson.io', 'metrics.k8s.io'])
  const skipped = steps.filter(({ action }) => action === 'leave').map(({ component }) => component)
  expect(skipped).toEqual(['metrics-server', 'keelson'])
})

it('Cilium is set to detect NICs, and its host firewall is on only if cilium-networkpolicy is enabled', () => {
  expect(find(plan(), CILIUM)?.spec.values).toMatchObject({
    forceDeviceDetection: true,
    hostFirewall: { enabled: true },
  })

  const { values } = find(plan({ disable: ['cilium-networkpolicy'] }), CILIUM)!.spec
  expect([values.hostFirewall, values.image]).toEqual([undefined, undefined])
})

it('the platform bundle provides the namespaces and files that its Helm charts need', () => {
  const planned = plan()
  expect(find(planned, 'Namespace cozy-public')).toBeDefined()
  expect(find(planned, 'Namespace cozy-system')?.metadata.labels).toMatchObject({
    'pod-security.kubernetes.io/enforce': 'privileged',
  })

  const source = find(planned, 'GitRepository keelson-bundle/github-com-cozystack-cozystack')
  expect(source?.spec.ignore).toBe('/*\n!/packages\n/packages/system/kamaji/.helmignore\n')
})

it('the vmagent of the monitoring-agents chart is removed unless the user configures it', () => {
  expect(JSON.stringify(find(plan(), AGENTS)?.spec.postRenderers)).toContain('VMAgent')
  const values = { 'monitoring-agents': { vmagent: { remoteWrite: { urls: ['http://own'] } } } }
  expect(find(plan({ values }), AGENTS)!.spec.postRenderers).toBeUndefined()
})

it('Flux is installed with its status page disabled, and without a download that would bypass the mirror', () => {
  const release = (name: string, values = {}) =>
    find(plan({ values }), `HelmRelease cozy-fluxcd/${name}`)!.spec

  expect(release('fluxcd-operator').values.web.enabled).toBe(false)
  expect(release('fluxcd').values.instance.distribution.artifact).toBe('')
  expect(release('fluxcd').postRenderers).toHaveLength(1)

  const fluxcd = { instance: { distribution: { artifact: 'oci://m.example/flux' } } }
  expect(release('fluxcd', { fluxcd }).postRenderers).toBeUndefined()
})
