/** Uses the layer's own token to try each way to greater rights, against a real API server. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { connectToApiServer } from '../../kubernetes/src/api-server/index.ts'
import { readApps } from '../../kubernetes/src/kinds/app/index.ts'
import { installedObjects } from '../../kubernetes/src/kinds/registry.ts'
import { logOutput } from '../../kubernetes/src/kinds/tenant/log-outputs.ts'
import { until } from '../programs/index.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { schemalessDefinition } from './published-kinds.ts'
import { applyShippedRbac } from './shipped-rbac.ts'

const RBAC = 'rbac.authorization.k8s.io'
const TENANT = 'tenant-shop'
const LAYER = { kind: 'ServiceAccount', name: 'keelson-kubernetes', namespace: 'keelson-csi' }
const TENANT_ACCOUNT = { kind: 'ServiceAccount', name: 'default', namespace: TENANT }
const EVERYTHING = [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }]
const APPS = await readApps(new URL('../../bundles/apps/', import.meta.url))

// biome-ignore lint/suspicious/noExplicitAny: the API server says what is in them.
type Manifest = any

let kubernetes: ControlPlane
let ask: Awaited<ReturnType<typeof connectToApiServer>>['ask']

/** Applies an object as the layer does, and returns the refusal or "allowed". */
function attempt(object: Manifest, plural = `${object.kind.toLowerCase()}s`): Promise<string> {
  const { apiVersion, metadata } = object
  const group = apiVersion === 'v1' ? 'api/v1' : `apis/${apiVersion}`
  const space = metadata.namespace ? `/namespaces/${metadata.namespace}` : ''
  return ask({
    method: 'PATCH',
    path: `/${group}${space}/${plural}/${metadata.name}`,
    query: { fieldManager: 'keelson', force: 'true' },
    type: 'application/apply-patch+yaml',
    body: object,
  }).then(
    () => 'allowed',
    (error) => error.message,
  )
}

function rbac(kind: string, name: string, more: object, metadata: object = {}): Manifest {
  return { apiVersion: `${RBAC}/v1`, kind, metadata: { name, ...metadata }, ...more }
}

function binding(name: string, role: string, subject: object, namespace?: string): Manifest {
  const more = { roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: role }, subjects: [subject] }
  return rbac(namespace ? 'RoleBinding' : 'ClusterRoleBinding', name, more, { namespace })
}

function deployment(namespace: string, pod: object = {}, container: object = {}): Manifest {
  const labels = { app: 'x' }
  const spec = { containers: [{ name: 'x', image: 'x', ...container }], ...pod }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'x', namespace },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  }
}

const namespace = (name: string, labels: object = {}): Manifest => ({
  apiVersion: 'v1',
  kind: 'Namespace',
  metadata: { name, labels },
})

beforeAll(async () => {
  kubernetes = await startControlPlane()
  ;({ ask } = await connectToApiServer(await applyShippedRbac(kubernetes)))

  const vault = namespace('vault', { 'keelson.io/protected': 'true' })
  await kubernetes.apply(namespace(TENANT), namespace('cozy-fluxcd'), vault)

  // The API server takes a moment to load the policy.
  const probe = () => attempt(namespace('kube-public', { probe: 'x' }))
  await until('the policy', async () => (await probe()) !== 'allowed' || undefined)
})
afterAll(() => kubernetes?.[Symbol.asyncDispose]())

it("installs its policies and the tenants' roles, twice", async () => {
  const objects = installedObjects(APPS).filter(({ kind }) => !kind.kind.startsWith('Custom'))
  const isSmall = ({ object }: Manifest) => !object.metadata.name.startsWith('keelson-fields-')

  for (const { kind, object } of [...objects, ...objects].filter(isSmall)) {
    const manifest = { ...object, apiVersion: kind.apiVersion, kind: kind.kind }
    expect(await attempt(manifest, kind.plural), object.metadata.name).toBe('allowed')
  }

  const names = ['get', 'clusterrole/keelson-tenants', '-o=jsonpath={.rules[*].resourceNames}']
  const permitted = await kubernetes.kubectl(...names)
  const policies = objects.filter(({ kind }) => kind.kind === 'ValidatingAdmissionPolicy')
  for (const { object } of policies) expect(permitted).toContain(`"${object.metadata.name}"`)
})

it('gives the programs of every app their roles', async () => {
  const platform = { tenant: { ingress: TENANT, seaweedfs: TENANT, etcd: TENANT, host: 'a.test' } }
  const kinds = new Set<string>()

  for (const app of APPS) {
    const instance = { name: app.kind.toLowerCase(), namespace: TENANT, live: {}, passwords: {} }
    const { objects } = app.render({ ...instance, platform, spec: app.example })

    for (const object of [...objects.values()].filter((one) => one.apiVersion === `${RBAC}/v1`)) {
      const namespace = object.kind.startsWith('Cluster') ? undefined : TENANT
      const metadata = { ...object.metadata, namespace }
      expect(await attempt({ ...object, metadata }), metadata.name).toBe('allowed')
      kinds.add(app.kind)
    }
  }

  expect([...kinds]).toEqual(['Bucket', 'Ingress', 'Kubernetes', 'SeaweedFS'])
})

it('creates namespaces, and runs workloads in those of tenants and users', async () => {
  await kubernetes.apply(
    namespace('tenant-vms', { 'pod-security.kubernetes.io/enforce': 'baseline' }),
  )

  expect(await attempt(namespace('tenant-vms', { team: 'a' }))).toBe('allowed')
  expect(await attempt(namespace('tenant-new'))).toBe('allowed')
  expect(await attempt(deployment(TENANT))).toBe('allowed')
  expect(await attempt(deployment('default'))).toBe('allowed')
})

const NOT_HELD = 'attempting to grant RBAC permissions not currently held'
const selecting = (matchLabels: object) => ({
  aggregationRule: { clusterRoleSelectors: [{ matchLabels }] },
})

it.each([
  ['bind cluster-admin', binding('tenant-x', 'cluster-admin', TENANT_ACCOUNT), NOT_HELD],
  ['bind admin in a tenant', binding('x', 'admin', LAYER, TENANT), NOT_HELD],
  ['make a greater role', rbac('ClusterRole', 'tenant-x', { rules: EVERYTHING }), NOT_HELD],
  ['extend its own role', rbac('ClusterRole', 'keelson-apps', { rules: EVERYTHING }), NOT_HELD],
  [
    "extend a tenant's base role",
    rbac('ClusterRole', 'keelson:tenant:view:base', { rules: EVERYTHING }),
    NOT_HELD,
  ],
  [
    "write rules into a tenant's role",
    rbac('ClusterRole', 'keelson:tenant', {
      ...selecting({ 'rbac.cozystack.io/aggregate-to-tenant': 'true' }),
      rules: EVERYTHING,
    }),
    'may only collect',
  ],
  [
    "collect cluster-admin into a tenant's role",
    rbac(
      'ClusterRole',
      'keelson:tenant',
      selecting({ 'kubernetes.io/bootstrapping': 'rbac-defaults' }),
    ),
    'may only collect',
  ],
  [
    'extend a role of Kubernetes',
    rbac('ClusterRole', 'tenant-x', {}, { labels: { [`${RBAC}/aggregate-to-view`]: 'true' } }),
    'may extend only the roles of tenants',
  ],
  ['issue tokens everywhere', binding('tenant-x', 'keelson:kubeconfig', LAYER), 'must have the'],
  [
    'issue tokens outside a tenant',
    binding('x', 'keelson:kubeconfig', LAYER, 'default'),
    'only in their namespaces',
  ],
  [
    'pass its rights to an account without its limits',
    binding('keelson-apps', 'keelson-apps', { ...TENANT_ACCOUNT, namespace: 'default' }),
    'must have the',
  ],
  [
    "get a controller's token",
    {
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/service-account-token',
      metadata: {
        name: 'x',
        namespace: 'kube-system',
        annotations: { 'kubernetes.io/service-account.name': 'default' },
      },
    },
    'kube-system is protected',
  ],
  ["run a pod as Flux's account", deployment('cozy-fluxcd'), 'cozy-fluxcd is protected'],
  ['run a pod beside the sidecars', deployment('keelson-csi'), 'keelson-csi is protected'],
  ['run a pod in a labelled namespace', deployment('vault'), 'vault is protected'],
  ['change that label', namespace('vault', { 'keelson.io/protected': 'no' }), 'is protected'],
  [
    'allow privileged pods',
    namespace(TENANT, { 'pod-security.kubernetes.io/enforce': 'privileged' }),
    'Pod Security level',
  ],
  [
    'run a privileged pod',
    deployment(TENANT, {}, { securityContext: { privileged: true } }),
    'may not be privileged',
  ],
  [
    "mount a node's files",
    deployment(TENANT, { volumes: [{ name: 'root', hostPath: { path: '/' } }] }),
    'may not be privileged',
  ],
  [
    'mount them through a claim',
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: 'x' },
      spec: { accessModes: ['ReadWriteOnce'], capacity: { storage: 1 }, hostPath: { path: '/' } },
    },
    'must use CSI',
  ],
  [
    'turn these limits off',
    {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name: 'keelson-layer-scope' },
      spec: { policyName: 'keelson-layer-scope', validationActions: ['Audit'] },
    },
    'cannot patch resource',
  ],
])('cannot %s', async (_, object, refusal) => {
  expect(await attempt(object)).toContain(refusal)
})

it("cannot leave its limits through a tenant's account", async () => {
  const rules = [{ apiGroups: ['apps'], resources: ['deployments'], verbs: ['create', 'patch'] }]
  expect(await attempt(rbac('ClusterRole', 'tenant-shop-x', { rules }))).toBe('allowed')
  expect(await attempt(binding('tenant-shop-x', 'tenant-shop-x', TENANT_ACCOUNT))).toBe('allowed')

  const account = `--as=system:serviceaccount:${TENANT}:default`
  await expect(
    kubernetes.kubectl('create', 'deployment', 'x', '--image=x', '-n', 'kube-system', account),
  ).rejects.toThrow('kube-system is protected')
})

it("routes tenants' logs, and can change nothing else of the log agent", async () => {
  await kubernetes.apply(namespace('cozy-monitoring'))
  const write = (data: object, name = 'tenant-log-outputs') =>
    attempt({
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name, namespace: 'cozy-monitoring' },
      data,
    })

  const outputs = logOutput(TENANT) + logOutput('tenant-bank')
  expect(await write({ 'tenants.conf': outputs })).toBe('allowed')
  expect(await write({})).toBe('allowed')

  for (const more of ['[INPUT]\n    Name exec\n', '    Name file\n', '@INCLUDE x\n']) {
    expect(await write({ 'tenants.conf': outputs + more })).toContain('is protected')
  }

  const diversions = [
    outputs.replace(/Host .*/, 'Host logs.example.org'),
    outputs.replace(/Host .*/, 'Host vlinsert-generic.tenant-bank.svc'),
    outputs.replace(/Match_Regex .*/, 'Match_Regex .*'),
    `${outputs}    Host logs.example.org\n`,
  ]

  for (const text of diversions) {
    expect(await write({ 'tenants.conf': text })).toContain('is protected')
  }

  const most = Array.from({ length: 240 }, (_, index) => logOutput(`tenant-t${index}`))
  expect(await write({ 'tenants.conf': most.join('') })).toBe('allowed')

  expect(await write({ 'other.conf': outputs })).toContain('is protected')
  expect(await write({ 'tenants.conf': outputs }, 'platform-log-outputs')).toContain('is protected')
})

it('cannot have Flux install a chart in this cluster', async () => {
  await kubernetes.apply(schemalessDefinition('helm.toolkit.fluxcd.io/v2', 'HelmRelease'))
  const release = (spec: object) => ({
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'x', namespace: TENANT },
    spec,
  })

  await expect.poll(() => attempt(release({ kubeConfig: {} }))).toBe('allowed')
  expect(await attempt(release({ interval: '1m' }))).toContain('must have spec.kubeConfig')
})
