import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { type Instance, loadApp, type Rendered } from './index.ts'

const file = new URL('../../../bundles/apps/kubernetes.yaml', import.meta.url)
const app = loadApp(readFileSync(file, 'utf8'), 'kubernetes.yaml')

const withStatus = (status: object): object => ({ metadata: { generation: 2 }, status })
const release = (status: string, observedGeneration = 2): object =>
  withStatus({ conditions: [{ type: 'Ready', status, observedGeneration, message: 'detail' }] })

const nodes = (readyReplicas: number, updatedReplicas = 1): object =>
  withStatus({ observedGeneration: 2, replicas: 1, readyReplicas, updatedReplicas })

const controlPlane = (version: string): object =>
  withStatus({ ready: true, readyReplicas: 2, version })

const failing = (type: string): object => ({
  metadata: { name: 'worker' },
  status: { conditions: [{ type, status: 'False', message: 'denied by a webhook' }] },
})

const AVAILABLE = withStatus({
  observedGeneration: 2,
  replicas: 1,
  updatedReplicas: 1,
  readyReplicas: 1,
  availableReplicas: 1,
})

const RUNNING = {
  controlPlane: controlPlane('v1.35.8'),
  cluster: withStatus({ phase: 'Provisioned' }),
  kubeconfig: { metadata: { name: 'kubernetes-a-admin-kubeconfig' } },
  cloud: AVAILABLE,
  autoscaler: AVAILABLE,
  volumes: AVAILABLE,
  'csi-check': AVAILABLE,
  guestSet: withStatus({ conditions: [{ type: 'ResourcesApplied', status: 'True' }] }),
  'type-md0': { spec: { cpu: { guest: 1 }, memory: { guest: '4Gi' } } },
  'group-md0': nodes(1),
  'chart-cilium': release('True'),
  'chart-metrics-server': release('True'),
  'chart-snapshot-controller': release('True'),
  'chart-vertical-pod-autoscaler': release('True'),
}

const INSTANCE: Instance = {
  name: 'a',
  namespace: 'tenant-shop',
  spec: {},
  live: {},
  platform: { tenant: { etcd: 'tenant-root', monitoring: 'tenant-root' } },
  passwords: {},
}

function render(changes: Instance['live'] = {}, spec: Instance['spec'] = {}): Rendered {
  return app.render({ ...INSTANCE, spec, live: { ...RUNNING, ...changes } })
}

it('a tenant Kubernetes cluster is ready when all its components are ready', () => {
  expect(render()).toMatchObject({
    isReady: true,
    progress: '2 of 2 control plane replicas are ready',
  })
})

it.each(Object.keys(RUNNING))(
  'a tenant cluster is not ready while its object %s is missing',
  (id) => {
    expect(render({ [id]: undefined }).isReady).toBe(false)
  },
)

it.each<[string, Instance['live'], Instance['spec']?]>([
  ['denied by a webhook', { controlPlane: failing('TenantControlPlaneCreated') }],
  ['kubernetes-a has no address', { controlPlane: failing('TenantControlPlaneAddressReady') }],
  [
    'no node is ready; VM worker: denied by a webhook',
    { 'group-md0': nodes(0), machines: { items: [failing('VMProvisioned')] } },
  ],
  ['1 of at least 2 nodes of group md0', {}, { nodeGroups: { md0: { minReplicas: 2 } } }],
  ['node group md0 is being updated', { 'group-md0': nodes(1, 0) }],
  ['instance type "u1.medium" of node group md0 does not exist', { 'type-md0': undefined }],
  ['being upgraded to 1.34.11', { controlPlane: controlPlane('v1.33.13') }],
  ['load balancer controller (Deployment kubernetes-a-cloud)', { cloud: withStatus({}) }],
  ['the CSI node plugin is not ready', { 'csi-check': withStatus({}) }],
  ['add-on cilium is not ready (detail)', { 'chart-cilium': release('False') }],
  ['add-on metrics-server is not ready', { 'chart-metrics-server': release('True', 1) }],
])('a tenant cluster that is not ready reports the cause "%s"', (cause, live, spec = {}) => {
  expect(render(live, spec)).toMatchObject({
    isReady: false,
    progress: expect.stringContaining(cause),
  })
})

it('a tenant cluster starts no pod before Kamaji has issued the kubeconfig', () => {
  const { waiting } = render({ kubeconfig: undefined })
  expect([...waiting.keys()].sort()).toEqual(['autoscaler', 'cloud', 'csi-check', 'volumes'])
})

it('a tenant cluster checks its CSI node plugin only once a worker node is ready', () => {
  const isChecked = (ready: number): boolean =>
    render({ 'group-md0': nodes(ready) }).objects.has('csi-check')

  expect([0, 1].map(isChecked)).toEqual([false, true])
})

it('a tenant cluster counts its CSI node plugin as available only after it has run for 30 s', () => {
  const manifests = render().objects.get('guests')!.data as Record<string, string>
  expect(JSON.parse(manifests['nodes.yaml']!).spec.minReadySeconds).toBe(30)
})

it('a tenant cluster with monitoring agents enabled is not ready until vmagent is ready', () => {
  const spec = { addons: { monitoringAgents: { enabled: true } } }
  const charts = ['kube-state-metrics', 'prometheus-node-exporter', 'fluent-bit']
  const live = Object.fromEntries(charts.map((name) => [`chart-${name}`, release('True')]))
  expect(render(live, spec).progress).toContain('vmagent is not ready')
  expect(render({ ...live, 'vmagent-check': AVAILABLE }, spec).isReady).toBe(true)
})

it('a tenant cluster without node groups does not wait for its add-ons', () => {
  expect(render({ 'chart-cilium': undefined }, { nodeGroups: {} }).isReady).toBe(true)
})

it.each([
  ['autoscaler-role', '"resources":["machinedeployments/scale"],"verbs":["patch"]'],
  ['cloud', '--authentication-skip-lookup=true'],
  ['volumes', '--default-fstype=ext4'],
  ['machine-md0', '"evictionStrategy":"LiveMigrateIfPossible"'],
  ['chart-fluent-bit', '"dnsPolicy":"Default"'],
  ['guests', String.raw`\"dnsPolicy\":\"Default\"`],
])('a tenant cluster renders its object %s with the setting %s', (id, text) => {
  expect(JSON.stringify(render({}, { addons: app.example.addons }).objects.get(id))).toContain(text)
})

it("users of a tenant cluster can override a Helm chart's defaults, but not the values that Keelson requires", () => {
  const valuesOverride = { operator: { replicas: 2 }, k8sServicePort: 1 }
  const { objects } = render({}, { addons: { cilium: { valuesOverride } } })
  expect(objects.get('chart-cilium')?.spec).toMatchObject({
    values: { operator: { replicas: 2 }, k8sServicePort: 6443 },
  })
})

it.each([{}, { etcd: 'tenant-shop' }])(
  "an existing tenant cluster keeps its etcd data store when the tenant's settings change to %o",
  (tenant) => {
    const live = { currentControlPlane: render().objects.get('controlPlane') }
    const { objects } = app.render({ ...INSTANCE, live, platform: { tenant } })
    expect(objects.get('controlPlane')?.spec).toMatchObject({ dataStoreName: 'tenant-root' })
  },
)

it('a new tenant cluster whose name could collide gets its own etcd key prefix, and an existing cluster keeps its prefix', () => {
  const after = (currentControlPlane?: object): object | undefined =>
    app
      .render({ ...INSTANCE, name: 'kubernetes-a', live: { currentControlPlane } })
      .objects.get('controlPlane')

  const created = after()
  expect(created).toHaveProperty('spec.dataStoreSchema', 'tenant-shop.kubernetes-kubernetes-a')
  expect(after(created)).toEqual(created)
  expect(after({ spec: {} })).not.toHaveProperty('spec.dataStoreSchema')
})

it.each([
  [0, [{ metadata: { name: 'kubernetes-a-md0' }, spec: { replicas: 0 } }]],
  [2, [{ spec: { replicas: 2 } }]],
  [3, []],
])(
  'a node group of three nodes is scaled down only if it exceeds maxReplicas (%i)',
  (maxReplicas, patches) => {
    const live = { 'group-md0': { spec: { replicas: 3 } } }
    expect(render(live, { nodeGroups: { md0: { maxReplicas } } }).patches).toMatchObject(patches)
  },
)

it('a node group below minReplicas is scaled up, and a larger group is left unchanged', () => {
  const patchesFor = (group: object) =>
    render({ 'group-md0': group }, { nodeGroups: { md0: { minReplicas: 2 } } }).patches

  expect(patchesFor({ spec: { replicas: 0 } })).toMatchObject([{ spec: { replicas: 2 } }])
  expect(patchesFor({ spec: { replicas: 3 } })).toEqual([])
  expect(patchesFor({})).toEqual([])
})
