import { expect, it } from 'vitest'
import { loadBundle } from './bundle.ts'
import type { KubeObject } from './flux.ts'
import { type BundleClusterState, planBundle } from './plan.ts'
import { selectComponents } from './select-components.ts'
import { NO_BUNDLE_OPTIONS, readSettings, writeSettings } from './settings.ts'

const bundle = loadBundle(
  'small',
  () => `
needs: { kubernetes: v1.31, talos: v1.10 }
settings: { host: { description: Domain. }, cluster-domain: { description: Services., default: local } }
components:
  net: { address: "https://net.io", chart: net, version: 1.0.0, namespace: n, first: true, network: true }
  flux: { address: "oci://flux.io/charts", chart: flux, version: 2.0.0, namespace: f, first: true, dependsOn: [net] }
  db:
    address: https://db.io
    chart: db
    version: 3.0.0
    namespace: d
    apis: [db.io]
    dependsOn: [net]
    values: { domain: '\${settings["cluster-domain"]}', size: 1 }
  backup: { address: "https://git.io/x.git", chart: a/b, version: v4, namespace: d, optional: true, dependsOn: [store] }
  store: { address: "https://db.io", chart: store, version: 5.0.0, namespace: d, optional: true }
  site: { address: "https://db.io", chart: site, version: 6.0.0, namespace: d, dependsOn: [db], values: { host: '\${settings["host"]}' } }
`,
)

const baseOptions = { ...NO_BUNDLE_OPTIONS, settings: { host: 'example.org' } }
const bare: BundleClusterState = {
  version: 'v1.34.3',
  nodes: [{ name: 'a', isReady: false, system: 'Talos (v1.13.6)' }],
  apis: new Set(),
  installed: new Set(),
  drivers: ['csi.keelson.io'],
  objects: [],
}

const withFlux: BundleClusterState = {
  ...bare,
  nodes: [{ name: 'a', isReady: true, system: 'Debian GNU/Linux 13 (trixie)' }],
  apis: new Set(['helm.toolkit.fluxcd.io']),
  installed: new Set(['n/net', 'f/flux']),
}

const outcomes = (found: BundleClusterState, wanted = baseOptions) =>
  planBundle(bundle, wanted, found).steps.map(({ action, component }) => `${component} ${action}`)

it('a bundle plan includes the enabled components, and drops their dependencies on disabled components', () => {
  const names = (change: Partial<typeof baseOptions>) =>
    selectComponents(bundle, { ...baseOptions, ...change }).map(
      ({ component, dependsOn }) => `${component.name}(${dependsOn.join()})`,
    )

  expect(names({ disable: ['net'] })).toEqual(['flux()', 'db()', 'site(db)'])
  expect(names({ enable: ['backup'] })).toEqual([
    'net()',
    'flux(net)',
    'db(net)',
    'store()',
    'backup(store)',
    'site(db)',
  ])
  expect(() => names({ enable: ['bakcup'] })).toThrow('did you mean "backup"?')
  expect(() => names({ values: { db: 5 as never } })).toThrow(
    'values for component "db" must be a YAML mapping',
  )
  expect(() => names({ settings: {} as never })).toThrow(
    expect.objectContaining({ details: ['--set host=…: Domain.'] }),
  )
})

it('on a bare cluster, Helm installs the CNI plugin and Flux, and Flux installs the remaining components', () => {
  expect(outcomes(bare)).toEqual(['net first', 'flux first', 'db create', 'site create'])
  expect(outcomes(withFlux)).toEqual(['net create', 'flux create', 'db create', 'site create'])
})

it('skips components that other tools installed, unless asked to take them over', () => {
  const others = { ...withFlux, apis: new Set([...withFlux.apis, 'db.io']), installed: new Set('') }
  const { releases, steps } = planBundle(bundle, baseOptions, others)
  expect(steps.map(({ component, message }) => [component, message])).toEqual([
    ['flux', ''],
    ['site', ''],
    ['net', 'the cluster has another CNI plugin'],
    ['db', 'db.io is served already'],
  ])

  const site = releases.find(({ metadata }) => metadata.name === 'site')
  expect(site?.spec.dependsOn).toBeUndefined()

  const consent = { takeOver: ['db'], replace: false }
  const { steps: taken } = planBundle(bundle, baseOptions, others, consent)
  expect(taken.find(({ component }) => component === 'db')?.action).toBe('create')
})

it('plans no changes for an applied bundle, and describes each later change', () => {
  const { foundation, releases } = planBundle(bundle, baseOptions, withFlux)
  // The API server adds fields.
  const objects = [...foundation, ...releases].map(
    (object): KubeObject => ({
      ...object,
      uid: '1',
      status: {},
    }),
  )

  const after = { ...withFlux, objects }
  const again = planBundle(bundle, baseOptions, after)
  expect([again.foundation, again.releases]).toEqual([[], []])

  const older = objects.map((object) =>
    object.metadata.name === 'db'
      ? { ...object, spec: { ...object.spec, chart: { spec: { version: '2.9.0' } } } }
      : object,
  )

  const { steps } = planBundle(
    bundle,
    { ...baseOptions, disable: ['site'], values: { db: { size: 2 } } },
    { ...after, objects: older },
  )

  expect(steps.map(({ action, component, message }) => [component, action, message])).toEqual([
    ['net', 'keep', ''],
    ['flux', 'keep', ''],
    ['db', 'change', 'version 2.9.0 to 3.0.0, values'],
    ['site', 'spare', 'keeps running; kubectl delete helmrelease -n d site removes it'],
  ])
})

it('a bundle plan lists the prerequisites that the cluster lacks', () => {
  const old = {
    ...bare,
    version: 'v1.30.9',
    drivers: [],
    nodes: [{ name: 'a', isReady: true, system: 'Talos (v1.9.5)' }],
    objects: [
      {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        data: { 'bundle-name': 'large' },
        metadata: { name: 'bundle', namespace: 'keelson-bundle' },
      },
    ],
  }

  expect(planBundle(bundle, baseOptions, old).lacks).toEqual([
    { what: 'Kubernetes is v1.30.9, and v1.31 is needed', isFatal: true },
    { what: 'a has Talos v1.9.5, not v1.10', isFatal: true },
    { what: 'the cluster has the bundle large: --replace changes it', isFatal: true },
    { what: expect.stringContaining('the Keelson CSI driver is not installed'), isFatal: false },
  ])
})

it("bundle settings are accepted in both Cozystack's format and Keelson's format", () => {
  const data = {
    'bundle-name': 'paas-full',
    'bundle-enable': 'store, dashboard',
    'bundle-disable': '',
    host: 'example.org\n',
    'telemetry-enabled': 'true',
    'values-db': 'db:\r\n  size: 2\r\nother: 1\r\n',
  }

  const read = readSettings(data, bundle, true)
  expect(read).toMatchObject({
    bundle: 'paas-full',
    enable: ['store'],
    disable: [],
    values: { db: { size: 2 } },
    settings: { host: 'example.org', 'cluster-domain': 'cozy.local' },
    ignored: ['telemetry-enabled', 'values-db: other', 'bundle-enable: dashboard'],
  })

  const again = { ...baseOptions, enable: ['store'], values: { db: { size: 2 } }, mirror: 'm:5000' }
  expect(readSettings(writeSettings('small', again), bundle, false)).toEqual({
    ...again,
    bundle: 'small',
    ignored: [],
  })
})

/** A cluster to which the bundle was applied with these options. */
function appliedWith(options: typeof baseOptions, status: object): BundleClusterState {
  const { foundation, releases } = planBundle(bundle, options, withFlux)
  const objects = [...foundation, ...releases].map((object) => ({ ...object, status }))
  return { ...withFlux, objects }
}

const ADOPTED = { lastAttemptedRevision: '1' }

it("a bundle plan detects removed settings: a release's only value, its only dependency, or the mirror's http:// prefix", () => {
  const before = { ...baseOptions, mirror: 'http://m.example', values: { net: { debug: true } } }
  const after = { ...baseOptions, mirror: 'm.example', disable: ['db'] }
  const { releases, steps } = planBundle(bundle, after, appliedWith(before, ADOPTED))
  expect(steps.filter(({ action }) => action === 'change')).toMatchObject([
    { component: 'net', message: 'values' },
    { component: 'site', message: 'dependsOn' },
  ])
  expect(releases.map(({ metadata }) => metadata.name)).toEqual(
    expect.arrayContaining(['flux-io-charts', 'net', 'site']),
  )
})

it('changed values of a bootstrap release are applied directly with Helm until Flux has adopted the release', () => {
  const wrong = { ...baseOptions, values: { flux: { registry: 'typo' }, db: { size: 2 } } }
  const unadopted = appliedWith(wrong, {})
  expect(outcomes(unadopted)).toEqual(['net keep', 'flux first', 'db change', 'site keep'])
  expect(outcomes(unadopted, wrong)).toContain('flux keep')
  expect(outcomes(appliedWith(wrong, ADOPTED))).toContain('flux change')
})

it('a failed Helm release is retried without being uninstalled, if the installed Flux supports that', () => {
  const retries = (found: BundleClusterState) => {
    const { install, upgrade } = planBundle(bundle, baseOptions, found).releases.at(-1)!.spec
    expect(upgrade).toEqual(install)
    return [install.strategy?.name, install.remediation?.retries]
  }

  expect(retries(withFlux)).toEqual(['RetryOnFailure', undefined])
  expect(retries({ ...withFlux, isFluxOld: true })).toEqual([undefined, -1])
})
