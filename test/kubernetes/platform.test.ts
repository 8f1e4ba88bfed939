/** The layer's part of a platform installation, on a real API server with the shipped RBAC. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { KubeObject } from '@keelson/shared/bundles'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import { until } from '../programs/index.ts'
import { createAsk } from './api.ts'
import { type Driver, startDriver } from './driver.ts'
import { schemalessDefinition } from './published-kinds.ts'

const APPS = 'apps.cozystack.io/v1alpha1'
const TENANTS = `/apis/${APPS}/namespaces/tenant-root/tenants`
const CLASSES = '/apis/storage.k8s.io/v1/storageclasses'
const INFRASTRUCTURE = 'infrastructure.cluster.x-k8s.io/v1alpha1'
const DEFAULT = 'storageclass.kubernetes.io/is-default-class'

let driver: Driver
const get = async (path: string) => (await driver.kubernetes.ask('GET', path)).body

function configMap(namespace: string, name: string, data: object = {}): KubeObject {
  return { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, namespace }, data }
}

function app(kind: string, name: string, spec: object, namespace = 'tenant-root'): KubeObject {
  return { apiVersion: APPS, kind, metadata: { name, namespace }, spec }
}

async function create(path: string, object: object): Promise<void> {
  const { ask } = driver.kubernetes
  await until(path, async () => (await ask('POST', path, object)).status === 201 || undefined)
}

async function createClusterKind(apiVersion: string, kind: string): Promise<void> {
  const definition = schemalessDefinition(apiVersion, kind)
  const spec = { ...definition.spec, scope: 'Cluster' }
  await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', { ...definition, spec })
}

/** Creates or patches objects. kubectl would make the server build its whole OpenAPI document. */
async function put(...objects: readonly KubeObject[]): Promise<void> {
  const { ask } = driver.kubernetes
  for (const object of objects) {
    const { apiVersion, kind, metadata } = object
    const group = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`
    const path = `${group}/namespaces/${metadata.namespace}/${kind.toLowerCase()}s`
    const { body, status } = await ask('PATCH', `${path}/${metadata.name}`, object)
    if (status === 404) await create(path, object)
    else if (status !== 200) throw new Error(body.message)
  }
}

beforeAll(async () => {
  driver = await startDriver()
  await create(
    '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
    schemalessDefinition(INFRASTRUCTURE, 'KubevirtCluster'),
  )

  for (const name of ['cozy-monitoring', 'cozy-public']) {
    await create('/api/v1/namespaces', { metadata: { name } })
  }

  await until('the root tenant', async () => (await get(`${TENANTS}/root`)).status?.namespace)
})
afterAll(() => driver?.[Symbol.asyncDispose]())

it("updates the root tenant's domain and the default StorageClass when the keelson-apps ConfigMap changes", async () => {
  for (const [rootHost, defaultStorageClass] of [
    ['example.org', 'replicated'],
    ['example.net', 'local'],
  ]) {
    const settings = { rootHost, defaultStorageClass }
    await put(configMap('keelson-csi', 'keelson-apps', settings))
    await expect.poll(() => get(`${TENANTS}/root`)).toMatchObject({ status: { host: rootHost } })
    await expect
      .poll(() => get(`${CLASSES}/${defaultStorageClass}`))
      .toMatchObject({ metadata: { annotations: { [DEFAULT]: 'true' } } })
  }

  await expect
    .poll(() => get(`${CLASSES}/replicated`))
    .not.toHaveProperty(['metadata', 'annotations', DEFAULT])
})

it("fills in CDI's StorageProfiles", async () => {
  const schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true }
  await create('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'storageprofiles.cdi.kubevirt.io' },
    spec: {
      group: 'cdi.kubevirt.io',
      scope: 'Cluster',
      names: { kind: 'StorageProfile', plural: 'storageprofiles' },
      versions: [
        { name: 'v1beta1', served: true, storage: true, schema: { openAPIV3Schema: schema } },
      ],
    },
  })

  const apiVersion = 'cdi.kubevirt.io/v1beta1'
  const profiles = `/apis/${apiVersion}/storageprofiles`
  const modes = { local: 'ReadWriteOnce', replicated: 'ReadWriteMany' }
  for (const name of Object.keys(modes)) {
    await create(profiles, { apiVersion, kind: 'StorageProfile', metadata: { name }, spec: {} })
  }

  for (const [name, mode] of Object.entries(modes)) {
    await expect
      .poll(async () => (await get(`${profiles}/${name}`)).spec.claimPropertySets?.[0])
      .toEqual({ accessModes: [mode], volumeMode: 'Block' })
  }
})

it('routes pod logs to a tenant while it has its own monitoring', async () => {
  const outputs = async (): Promise<string | undefined> =>
    (await get('/api/v1/namespaces/cozy-monitoring/configmaps/tenant-log-outputs')).data?.[
      'tenants.conf'
    ]

  await put(
    configMap('cozy-monitoring', 'platform-log-outputs'),
    app('Tenant', 'shop', { monitoring: true }),
  )
  await expect.poll(outputs).toMatch('Host vlinsert-generic.tenant-shop.svc')
  await put(app('Tenant', 'shop', { monitoring: false }))
  await expect.poll(outputs).toBeUndefined()
})

it('reports which fields of a Tenant have no effect', async () => {
  await put(app('Tenant', 'shop', { gateway: true, schedulingClass: 'gold' }))
  await expect
    .poll(async () => JSON.stringify((await get(`${TENANTS}/shop`)).status))
    .toMatch('spec.gateway does nothing; spec.schedulingClass does nothing')
})

it("clones a tenant's disk from a golden image in cozy-public", async () => {
  const size = { storage: '32Mi', storageClass: 'local' }
  await put(
    app('VMDisk', 'debian', size, 'cozy-public'),
    app('VMDisk', 'root', { ...size, source: { image: { name: 'debian' } } }, 'tenant-shop'),
  )
  await expect
    .poll(
      async () =>
        (await get(`/apis/${APPS}/namespaces/tenant-shop/vmdisks/root`)).status?.conditions[0],
    )
    .toEqual(expect.objectContaining({ type: 'Ready', status: 'True' }))
  await driver.kubernetes.kubectl('delete', 'vmdisks', '--all', '--all-namespaces')
})

it('accepts the subnets of a VPC as a map or a list, and validates both', async () => {
  const apply = (subnets: object): Promise<void> =>
    put(app('VirtualPrivateCloud', 'net', { subnets }))

  const path = `/apis/${APPS}/namespaces/tenant-root/virtualprivateclouds/net`
  const rendered = async (): Promise<string> => JSON.stringify((await get(path)).status.objects)
  await apply({ web: { cidr: '10.1.0.0/24' }, data: { cidr: '10.2.0.0/24' } })
  await expect.poll(rendered).toMatch(/subnet-data.*subnet-web/)
  await apply([{ name: 'web', cidr: '10.1.0.0/24' }])
  await expect.poll(rendered).not.toMatch('subnet-data')
  await expect(apply({ web: { cidr: 'any' } })).rejects.toThrow('spec.subnets.web.cidr')
  await expect(apply([{ name: 'web' }])).rejects.toThrow('spec.subnets[0].cidr: Required')

  const list = [{ name: 'web', cidr: '10.1.0.0/24' }]
  for (const subnets of [list, { web: { cidr: '10.1.0.0/24' } }]) {
    const file = join(driver.kubernetes.directory, 'vpc.json')
    await writeFile(file, JSON.stringify(app('VirtualPrivateCloud', 'gitops', { subnets })))
    await driver.kubernetes.kubectl(
      'apply',
      '--server-side',
      '--validate=false',
      '--warnings-as-errors',
      '-f',
      file,
    )
  }
})

it('deletes the load balancers and snapshots of a tenant cluster, but not those of other clusters', async () => {
  const { ask } = driver.kubernetes
  const path = `/apis/${APPS}/namespaces/tenant-root/kuberneteses`
  await create(path, app('Kubernetes', 'a', {}))
  await expect.poll(() => get(`${path}/a`)).toHaveProperty('status.objects')

  // Cluster API has to become its controller, and it is no sign of --cascade=orphan.
  const adopted = `/apis/${INFRASTRUCTURE}/namespaces/tenant-root/kubevirtclusters/kubernetes-a`
  await expect.poll(() => get(adopted)).toHaveProperty('metadata.uid')
  expect(await get(adopted)).not.toHaveProperty('metadata.ownerReferences')

  const apiVersion = 'snapshot.storage.k8s.io/v1'
  const services = '/api/v1/namespaces/tenant-root/services'
  const snapshots = `/apis/${apiVersion}/namespaces/tenant-root/volumesnapshots`
  for (const name of ['a', 'b']) {
    const metadata = { name, labels: { 'cluster.x-k8s.io/cluster-name': `kubernetes-${name}` } }
    const source = { volumeSnapshotContentName: name }
    await create(services, { metadata, spec: { type: 'LoadBalancer', ports: [{ port: 80 }] } })
    await create(snapshots, { apiVersion, kind: 'VolumeSnapshot', metadata, spec: { source } })
  }

  await ask('DELETE', `${path}/a`)
  await expect.poll(async () => (await ask('GET', `${path}/a`)).status).toBe(404)

  for (const list of [services, snapshots]) {
    expect((await get(list)).items).toMatchObject([{ metadata: { name: 'b' } }])
  }

  expect((await ask('GET', adopted)).status).toBe(404)
})

it("keeps a tenant's pods out of other tenants' networks", async () => {
  const { ask, server } = driver.kubernetes
  const core = '/api/v1/namespaces/tenant-root'
  const account = '/api/v1/namespaces/kube-system/serviceaccounts'

  // Kubernetes binds this account to a role that may create pods.
  await ask('POST', account, { metadata: { name: 'job-controller' } })

  const { token } = (await ask('POST', `${account}/job-controller/token`, {})).body.status
  const [{ cluster }] = parse(await readFile(driver.kubernetes.kubeconfig, 'utf8')).clusters
  const controller = createAsk({
    authority: atob(cluster['certificate-authority-data']),
    server,
    token,
  })

  async function admit(key: string, value: string): Promise<string> {
    const metadata = { name: 'vm', annotations: { [key]: value } }
    const spec = { containers: [{ name: 'vm', image: 'vm' }], serviceAccountName: 'tenant-root' }
    const { body } = await controller('POST', `${core}/pods?dryRun=All`, { metadata, spec })
    return body.message ?? 'admitted'
  }

  const networks = 'k8s.v1.cni.cncf.io/networks'
  const subnet = 'subnet-1.tenant-root.ovn.kubernetes.io/logical_switch'
  for (const [key, value] of [
    [networks, 'own, tenant-bank/lan@eth1'],
    [networks, '[{"name": "lan", "NameSpace" : "tenant-root-a"}]'],
    [networks, String.raw`[{"name": "lan", "namespace": "\u0074enant-bank"}]`],
    ['v1.multus-cni.io/default-network', 'tenant-bank/lan'],
    ['ovn.kubernetes.io/logical_switch', 'subnet-2'],
    [subnet, 'subnet-2'],
  ] as const) {
    await expect.poll(() => admit(key, value)).toContain(`${key} must name networks of tenant-root`)
  }

  for (const [key, value] of [
    ['ovn.kubernetes.io/port_security', 'false'],
    ['ovn.kubernetes.io/port_security', ''],
    ['ovn.kubernetes.io/port_vips', '10.244.0.1'],
    ['shared.default.ovn.kubernetes.io/layer2_forward', 'true'],
  ] as const) {
    expect(await admit(key, value)).toContain(`administrator can set annotation ${key}`)
  }

  for (const [key, value] of [
    ['ovn.kubernetes.io/port_security', 'true'],
    ['subnet-1.tenant-root.ovn.kubernetes.io/port_security', 'false'],
    [networks, 'tenant-lan, tenant-root/lan, default/shared'],
    [networks, '[{"name":"tenant-lan","namespace":"tenant-root","ips":["10.1.0.2/24"]}]'],
    [subnet, 'subnet-1'],
    ['note', 'tenant-bank/lan'],
  ] as const) {
    expect(await admit(key, value)).toBe('admitted')
  }
})

it('refuses to delete an Etcd that holds the data of a cluster', async () => {
  const { ask } = driver.kubernetes
  const kamaji = 'kamaji.clastix.io/v1alpha1'
  await createClusterKind(kamaji, 'DataStore')
  await put(app('Tenant', 'root', { etcd: true }))

  const etcd = `/apis/${APPS}/namespaces/tenant-root/etcds/etcd`
  const use = async (...usedBy: string[]) =>
    (await ask('PATCH', `/apis/${kamaji}/datastores/tenant-root`, { status: { usedBy } })).status

  const refusal = async (options = '') =>
    (await ask('DELETE', `${etcd}?dryRun=All${options}`)).body.message

  await expect.poll(() => use('tenant-a/kubernetes-shop')).toBe(200)
  await expect.poll(() => refusal()).toContain('it holds the data of tenant-a/kubernetes-shop')
  expect(await refusal('&propagationPolicy=Orphan')).toBeUndefined()
  await use()
  await expect.poll(() => refusal()).toBeUndefined()
})

it("refuses to let one tenant's SeaweedFS remove the finalizer from another tenant's bucket", async () => {
  const cosi = 'objectstorage.k8s.io/v1alpha1'
  await createClusterKind(cosi, 'Bucket')
  await create(`/apis/${cosi}/buckets`, {
    apiVersion: cosi,
    kind: 'Bucket',
    metadata: { name: 'photos', finalizers: ['cosi.objectstorage.k8s.io/bucket-protection'] },
    spec: { driverName: 'tenant-a-b.seaweedfs.objectstorage.k8s.io' },
  })

  const release = (namespace: string) =>
    driver.kubernetes.kubectl(
      'patch',
      'buckets.objectstorage.k8s.io/photos',
      '--type=merge',
      '--patch={"metadata":{"finalizers":null}}',
      `--as=system:serviceaccount:${namespace}:seaweedfs-buckets`,
      '--as-group=system:masters',
    )

  await expect(release('tenant-a')).rejects.toThrow("belongs to another tenant's SeaweedFS")
  expect(await release('tenant-a-b')).toContain('patched')
})

it("refuses a malformed network in a TCPBalancer's whitelist", async () => {
  const path = `/apis/${APPS}/namespaces/tenant-root/tcpbalancers?dryRun=All`
  const refusal = async (...whitelist: string[]) =>
    (await driver.kubernetes.ask('POST', path, app('TCPBalancer', 'a', { whitelist }))).body.message

  await expect.poll(() => refusal('192.0.2.0/33')).toContain('must be an IP address or a CIDR')
  expect(await refusal('192.0.2.1/24', '192.0.2.0/255.255.255.0', '::1')).toBeUndefined()
})
