/**
 * What tenants' pods reach, with real packets. A coordinator and the layer write the policies to a
 * real API server, and kube-router enforces them beside the firewall of `platform install`.
 */
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Namespace } from '../../agent/src/networks/ovn/testing/namespaces.ts'
import { type EndToEnd, startEndToEnd } from '../e2e/cluster.ts'
import type { Container } from './containers.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { startPod as startLayerPod } from './driver.ts'
import {
  ask,
  CONTROL_NODE,
  listen,
  NODE,
  POD_SUBNET,
  type Pod,
  type PodNetwork,
  startPodNetwork,
} from './pod-network.ts'
import { applyShippedRbac } from './shipped-rbac.ts'

/** All are addresses of the stand-in for the LAN. The first is in the nodes' subnet. */
const [NAS, BMC, OUTSIDE] = ['192.168.77.50', '172.16.0.9', '203.0.113.2']
/** The Services of the cluster's DNS and of the API server. */
const [DNS, API] = ['10.96.0.10:53', '10.96.0.1:443']
const [NFS, S3, WEB] = [`${NAS}:2049`, `${NAS}:9000`, `${OUTSIDE}:80`]
const TARGETS = [NFS, S3, `${BMC}:80`, WEB, DNS, API]
const BY_DEFAULT = [WEB, DNS, API]

let cluster: EndToEnd
let kubernetes: ControlPlane
let network: PodNetwork
let layer: Container
let [platform, web, db]: readonly Pod[] = []

async function reachedBy(pod: Namespace): Promise<readonly string[]> {
  const answers = await Promise.all(TARGETS.map((target) => ask(pod, target)))
  return TARGETS.filter((_, index) => answers[index] !== '')
}

const reaches = async (from: Pod, to: Pod) => (await ask(from, `${to.address}:80`)) !== ''

async function keelson(...args: readonly string[]): Promise<void> {
  expect(await cluster.keelson(...args)).toMatchObject({ code: 0 })
}

const allow = (value: string) =>
  keelson('cluster', 'settings', 'set', `network.tenant-lan-access=${value}`)

async function startLayer(): Promise<void> {
  layer = (await startLayerPod(kubernetes, cluster, ['keelson'])).get('keelson')!
}

const nodePortOf = ({ address }: Pod) => 30_000 + Number(address.split('.')[3])

async function startAppPod(name: string, app: string): Promise<Pod> {
  const pod = await network.startPod('tenant-shop', name, {
    'apps.cozystack.io/application.kind': 'Redis',
    'apps.cozystack.io/application.name': app,
  })

  listen(pod, 80)

  // As kube-proxy does for a load balancer that keeps the client's address.
  const forward = `ip daddr ${NODE} tcp dport ${nodePortOf(pod)} dnat to ${pod.address}:80`
  await network.node.run('nft', `add rule ip services prerouting ${forward}`)
  return pod
}

function applyGroup(rules: object, name = 'db'): Promise<void> {
  return kubernetes.apply({
    apiVersion: 'sdn.cozystack.io/v1alpha1',
    kind: 'SecurityGroup',
    metadata: { name, namespace: 'tenant-shop' },
    spec: { attachments: [{ kind: 'Redis', name: 'db' }], ...rules },
  })
}

const inShop = (...args: readonly string[]) => kubernetes.kubectl('-n', 'tenant-shop', ...args)
const groupNames = () => inShop('get', 'sg', '-o', 'jsonpath={.items[*].metadata.name}')
const warning = () =>
  inShop('get', 'redis/db', '-o', 'jsonpath={.status.conditions[?(@.type=="Warning")].message}')

/** No operator runs, so the app's only pods are those that the test starts. */
function orderApp(): Promise<void> {
  return kubernetes.apply({
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind: 'Redis',
    metadata: { name: 'db', namespace: 'tenant-shop' },
  })
}

beforeAll(async () => {
  ;[cluster, kubernetes] = await Promise.all([startEndToEnd(), startControlPlane()])
  await applyShippedRbac(kubernetes)
  await kubernetes.apply(
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'keelson-apps', namespace: 'keelson-csi' },
      data: { podSubnet: POD_SUBNET },
    },
    {
      apiVersion: 'discovery.k8s.io/v1',
      kind: 'EndpointSlice',
      metadata: { name: 'kubernetes', labels: { 'kubernetes.io/service-name': 'kubernetes' } },
      addressType: 'IPv4',
      endpoints: [{ addresses: [CONTROL_NODE] }],
      ports: [{ name: 'https', port: 6443 }],
    },
  )

  await startLayer()
  network = await startPodNetwork(kubernetes, [NAS, BMC, OUTSIDE])
  listen(network.lan, 80, 2049, 9000, 6443)

  platform = await network.startPod('kube-system', 'dns', { 'k8s-app': 'kube-dns' })
  listen(platform, 53)

  // As kube-proxy does.
  await network.node.run(
    'nft',
    `table ip services { chain prerouting { type nat hook prerouting priority dstnat
      ip daddr 10.96.0.10 dnat to ${platform.address}
      ip daddr 10.96.0.1 tcp dport 443 dnat to ${CONTROL_NODE}:6443; }; }`,
  )

  await keelson('tenant', 'create', 'shop')
  await kubernetes.kubectl('wait', '--for=create', 'namespace/tenant-shop', '--timeout=4m')
  web = await startAppPod('web', 'web')
  db = await startAppPod('db', 'db')
})

afterAll(async () => {
  await layer?.stop()
  await network?.[Symbol.asyncDispose]()
  await kubernetes?.[Symbol.asyncDispose]()
  await cluster?.[Symbol.asyncDispose]()
})

it("a tenant's pod reaches DNS, the API server and the outside, but no server on the LAN", async () => {
  await expect.poll(() => reachedBy(web!)).toEqual(BY_DEFAULT)
  await expect.poll(() => reaches(web!, db!)).toBe(true)

  const root = await network.startPod('tenant-root', 'ingress')
  await expect.poll(() => reachedBy(root)).toEqual(TARGETS)
  expect(await ask(platform!, NFS)).not.toBe('')
})

it("a control plane node reaches a Sentinel's port on another node, and nothing else does", async () => {
  const sentinel = await network.startPod('tenant-shop', 'sentinel', {
    'app.kubernetes.io/part-of': 'redis-failover',
    'app.kubernetes.io/component': 'sentinel',
  })

  listen(sentinel, 80, 26_379)
  listen(db!, 26_379)
  await network.lan.run('ip', 'route', 'add', POD_SUBNET, 'via', NODE)

  const answers = async (source: string, { address }: Pod, port: number) =>
    (await ask(network.lan, `${address}:${port}`, `bind=${source}`)) !== ''

  const attempts = () =>
    Promise.all([
      answers(CONTROL_NODE, sentinel, 26_379),
      answers(CONTROL_NODE, sentinel, 80),
      answers(CONTROL_NODE, db!, 26_379),
      answers(NAS, sentinel, 26_379),
    ])

  await expect.poll(attempts).toEqual([true, false, false, false])
  await network.lan.run('ip', 'route', 'delete', POD_SUBNET)
})

it('no pod can ping the LAN, even without a policy', async () => {
  const pings = (address: string) =>
    platform!.run('busybox', 'ping', '-c1', '-W2', address).then(
      () => true,
      () => false,
    )

  await expect.poll(() => pings(OUTSIDE)).toBe(true)
  expect([await pings(NAS), await pings(BMC)]).toEqual([false, false])
})

it('the administrator can allow one service, or everything, and a pod never keeps a privileged port', async () => {
  await allow(S3)
  await expect.poll(() => reachedBy(web!)).toEqual([S3, ...BY_DEFAULT])

  const [, port] = (await ask(web!, S3, 'sourceport=700')).split(' ')
  expect(Number(port)).toBeGreaterThanOrEqual(20_000)

  await allow('all')
  await expect.poll(() => reachedBy(web!)).toEqual(TARGETS)

  await allow('none')
  await expect.poll(() => reachedBy(web!)).toEqual(BY_DEFAULT)
})

it('a security group can narrow that, but not widen it', async () => {
  await applyGroup({ egress: [{ toCIDR: ['192.168.77.0/25', '172.0.0.0/8'] }] })
  await expect.poll(() => reachedBy(db!)).toEqual([DNS, API])

  const ports = ['80', '2049', '9000'].map((port) => ({ port }))
  await applyGroup({ egress: [{ toPorts: [{ ports }] }] })
  await expect.poll(() => reachedBy(db!)).toEqual([WEB, DNS])

  await allow(S3)
  await expect.poll(() => reachedBy(db!)).toEqual([S3, WEB, DNS])
})

it.each(['none', 'all'])(
  'a pod that starts while the layer is down is closed until its groups are known, with LAN access %s',
  async (access) => {
    await allow(access)
    await applyGroup({ ingress: [{ fromCIDR: [OUTSIDE] }], egress: [{ toCIDR: [OUTSIDE] }] })
    await expect.poll(() => reachedBy(web!)).toEqual(access === 'all' ? TARGETS : BY_DEFAULT)
    await expect.poll(() => reachedBy(db!)).toEqual([WEB, DNS])
    await expect.poll(() => reaches(web!, db!)).toBe(false)
    await expect
      .poll(() =>
        kubernetes.kubectl('get', 'netpol/tenant-open', '-n', 'tenant-shop', '-o', 'json'),
      )
      .toContain('groups-checked')

    await layer.stop()
    const member = await startAppPod(`db-${access}`, 'db')
    const other = await startAppPod(`cache-${access}`, 'cache')

    // The platform always gets through, once kube-router has the pod's rules.
    await expect.poll(() => reaches(platform!, other)).toBe(true)
    expect(await reaches(platform!, member)).toBe(true)
    expect(await reaches(web!, member)).toBe(false)
    expect(await reachedBy(member)).toEqual([])

    await startLayer()
    await expect.poll(() => reaches(web!, other)).toBe(true)
    await expect.poll(() => reachedBy(member)).toEqual([WEB, DNS])
    expect(await reaches(web!, member)).toBe(false)
  },
)

/** Whether a client on the internet reaches a pod, as through a load balancer. */
const isPublic = async (pod: Pod) =>
  (await ask(network.lan, `${NODE}:${nodePortOf(pod)}`, `bind=${OUTSIDE}`)) !== ''

it('an app stays closed when its last group is deleted, also for pods that start later', async () => {
  await allow('none')
  await orderApp()
  await applyGroup({
    ingress: [{ fromCIDR: ['198.51.100.0/24'] }],
    egress: [{ toCIDR: [OUTSIDE] }],
  })
  await expect.poll(() => isPublic(db!)).toBe(false)
  await expect.poll(() => reachedBy(db!)).toEqual([WEB, DNS])
  await expect.poll(() => isPublic(web!)).toBe(true)

  // Every version of the pod: packets could miss a short gap.
  const { ask: api } = kubernetes
  const pod = '/api/v1/namespaces/tenant-shop/pods'
  const since = (await api('GET', pod)).body.metadata.resourceVersion
  await inShop('delete', 'sg/db', '--timeout=4m')
  await expect.poll(warning).toMatch(/closed for ingress and egress .* attach it to a new Sec/)

  // Deleting the stand-in opens nothing either.
  await inShop('delete', 'sg', '--all', '--timeout=4m')
  expect(await groupNames()).toMatch(/^closed-redis-db-\w+$/)

  const query = `watch=true&timeoutSeconds=2&fieldSelector=metadata.name=db&resourceVersion=${since}`
  const versions = (await kubernetes.kubectl('get', '--raw', `${pod}?${query}`)).trim().split('\n')
  for (const version of versions) {
    expect(JSON.parse(version).object.metadata.labels).toMatchObject({
      'keelson.io/limited-egress': '',
      'keelson.io/limited-ingress': '',
    })
  }

  await expect.poll(() => reachedBy(db!)).toEqual([DNS])
  expect([await isPublic(db!), await reaches(web!, db!)]).toEqual([false, false])

  await layer.stop()
  const replica = await startAppPod('db-later', 'db')
  await expect.poll(() => reaches(platform!, replica)).toBe(true)
  await expect.poll(() => isPublic(replica)).toBe(false)

  await startLayer()
  await expect.poll(() => reaches(replica, db!)).toBe(true)
  await expect.poll(() => reaches(db!, replica)).toBe(true)
  expect(await reachedBy(replica)).toEqual([DNS])
  expect([await isPublic(replica), await reaches(web!, replica)]).toEqual([false, false])
  expect(await reaches(platform!, replica)).toBe(true)
})

it('a closed app opens when it joins a group without rules', async () => {
  await applyGroup({}, 'open')
  await expect.poll(() => isPublic(db!)).toBe(true)
  await expect.poll(() => reachedBy(db!)).toEqual(BY_DEFAULT)
  await expect.poll(groupNames).toBe('open')
  await expect.poll(warning).not.toContain('closed')
})

it('an app that a group stops naming stays closed in that direction, whatever other groups it is in', async () => {
  const ingress = [{ fromCIDR: ['198.51.100.0/24'] }]
  await applyGroup({ ingress })
  await expect.poll(() => isPublic(db!)).toBe(false)

  await applyGroup({ ingress, attachments: [] })
  await expect.poll(warning).toContain('closed for ingress since')
  await expect
    .poll(() => inShop('get', 'pods', '--selector=securitygroup.sdn.cozystack.io/db', '-o', 'name'))
    .toBe('')
  expect(await inShop('get', 'pod/db', '--show-labels')).toContain('keelson.io/limited-ingress')
  expect(await reachedBy(db!)).toEqual(BY_DEFAULT)
  expect(await isPublic(db!)).toBe(false)
})

it('a new app with the name of a closed one starts open', async () => {
  await layer.stop()
  await inShop('patch', 'redis/db', '--type=merge', '--patch={"metadata":{"finalizers":null}}')
  await inShop('delete', 'redis/db')
  await orderApp()
  await startLayer()

  await expect.poll(groupNames).toBe('db open')
  await expect.poll(() => isPublic(db!)).toBe(true)
  expect(await warning()).not.toContain('closed')
})

it('a tenant with a closed app can be deleted', async () => {
  await applyGroup({ ingress: [{}] })
  await expect.poll(() => isPublic(db!)).toBe(false)
  await inShop('delete', 'sg/db', '--timeout=4m')
  expect(await groupNames()).toContain('closed-redis-db')

  // No kubelet confirms that pods have ended.
  await inShop('delete', 'pods', '--all', '--force')
  const inRoot = (...args: string[]) => kubernetes.kubectl('-n', 'tenant-root', ...args)
  await inRoot('label', 'tenant/shop', 'keelson.io/read-only-')
  await expect
    .poll(() => inRoot('get', 'tenant/shop', '-o', 'json'))
    .toContain('"keelson.io/tenant"')
  await inRoot('delete', 'tenant/shop', '--timeout=4m')
  expect(await kubernetes.kubectl('get', 'namespaces')).not.toContain('tenant-shop')
})
