/** Keelson's Helm chart in real pods: failover of the layer, upgrades and token rotation. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  installKeelson,
  keelson,
  printDiagnostics,
  startNode,
  startPodWithClaim,
  type TestNode,
  upgradeChart,
} from '../node/index.ts'

const NAMESPACE = 'chart-test'
const LAYER_LEASE = 'keelson-kubernetes'
const ATTACHER_LEASE = 'external-attacher-leader-csi-keelson-io'
const SLOWLY = { interval: 1_000, timeout: 300_000 }
let node: TestNode

const get = async (path: string) => (await node.ask('GET', path)).body
const secret = async (namespace: string, name: string) =>
  (await get(`/api/v1/namespaces/${namespace}/secrets/${name}`)).data

const inPod = (pod: string, script: string) =>
  node.kubectl('exec', '-n', NAMESPACE, pod, '--', 'sh', '-c', script)

async function holderOf(lease: string): Promise<string> {
  const { spec } = await get(`/apis/coordination.k8s.io/v1/namespaces/keelson-csi/leases/${lease}`)
  return spec.holderIdentity
}

/** Sends a signal to containers of the pod that holds a Lease, and returns the pod's name. */
async function signalLeader(lease: string, signal: string, container?: string): Promise<string> {
  await node.kubectl(
    'wait',
    '-n',
    'keelson-csi',
    '--for=condition=Ready',
    'pod',
    '--all',
    '--timeout=5m',
  )

  const pod = (await holderOf(lease)).split('_')[0]!
  const { status } = await get(`/api/v1/namespaces/keelson-csi/pods/${pod}`)
  for (const { containerID, name } of status.containerStatuses) {
    if (name === (container ?? name)) {
      await node.exec('ctr', 'tasks', 'kill', `--signal=${signal}`, containerID.split('//')[1])
    }
  }

  return pod
}

async function createVolume(name: string): Promise<void> {
  await node.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: { name, namespace: NAMESPACE },
    spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '64Mi' } } },
  })
  await startPodWithClaim(node, NAMESPACE, name, name)
}

beforeAll(async () => {
  node = await startNode()
  await installKeelson(node)
  await node.kubectl('create', 'namespace', NAMESPACE)
  await node.kubectl('wait', '-n', NAMESPACE, '--for=create', 'serviceaccount/default')
})
beforeEach(({ onTestFailed }) => onTestFailed(() => printDiagnostics(node)))
afterAll(async () => {
  await node?.ask('DELETE', `/api/v1/namespaces/${NAMESPACE}`)
  await node?.[Symbol.asyncDispose]()
})

it('attaches a volume after the leading pod dies without releasing its Leases', async () => {
  await createVolume('data')
  await inPod('data', 'echo kept >/data/file')

  const claim = await get(`/api/v1/namespaces/${NAMESPACE}/persistentvolumeclaims/data`)
  const attachment = async () =>
    (await get('/apis/storage.k8s.io/v1/volumeattachments')).items.find((item: object) =>
      JSON.stringify(item).includes(claim.spec.volumeName),
    )

  await node.kubectl('delete', 'pod', '-n', NAMESPACE, 'data')
  await expect.poll(attachment, SLOWLY).toBeUndefined()

  // Frozen containers neither shut down in order nor restart, as on a node without power.
  const pod = await signalLeader(ATTACHER_LEASE, 'SIGSTOP')
  const killedAt = performance.now()
  await node.ask('DELETE', `/api/v1/namespaces/keelson-csi/pods/${pod}?gracePeriodSeconds=1`)

  const started = startPodWithClaim(node, NAMESPACE, 'data', 'data')
  await expect
    .poll(attachment, { ...SLOWLY, interval: 250 })
    .toMatchObject({ status: { attached: true } })

  const seconds = (performance.now() - killedAt) / 1_000
  process.stdout.write(`attached ${seconds.toFixed(1)} s after the leading pod died\n`)
  await started
  expect(await inPod('data', 'cat /data/file')).toBe('kept\n')

  for (const lease of [ATTACHER_LEASE, LAYER_LEASE]) {
    await expect.poll(() => holderOf(lease), SLOWLY).not.toContain(pod)
  }
})

it('moves the controllers off a hung pod of the Kubernetes layer, and restarts that pod', async () => {
  const pod = await signalLeader(LAYER_LEASE, 'SIGSTOP', 'keelson')
  const restarts = () =>
    node.kubectl(
      'get',
      'pod',
      '-n',
      'keelson-csi',
      pod,
      '-o',
      'jsonpath={.status.containerStatuses[?(@.name=="keelson")].restartCount}',
    )

  const before = await restarts()
  const host = '/apis/keelson.io/v1alpha1/hosts/node-1'
  expect(await node.ask('DELETE', host)).toMatchObject({ status: 200 })
  await expect.poll(() => get(host), SLOWLY).toMatchObject({ kind: 'Host' })
  expect(await holderOf(LAYER_LEASE)).not.toContain(pod)
  await expect.poll(restarts, { ...SLOWLY, interval: 5_000 }).not.toBe(before)
})

it('keeps certificates, tokens and the state volumes in an upgrade', async () => {
  const secrets = () =>
    Promise.all([secret('keelson', 'keelson-etcd'), secret('keelson-csi', 'keelson-access')])

  const before = await secrets()
  await upgradeChart(node, '--wait')
  expect(await secrets()).toEqual(before)
  await expect(upgradeChart(node, '--set=coordinator.nodes={node-2}')).rejects.toThrow(
    'the cluster state is stored on node-1',
  )
})

it("replaces the Kubernetes layer's token after it is revoked", async () => {
  const tokenId = async () =>
    atob((await secret('keelson-csi', 'keelson-access')).token).split('.')[1]!

  const revoked = await tokenId()
  await keelson(node, 'cluster', 'token', 'delete', revoked)
  await expect.poll(tokenId, SLOWLY).not.toBe(revoked)
  await createVolume('after-rotation')
})

it("installs the udev rules on the node from the agent's pod", async () => {
  const agent = await get('/apis/apps/v1/namespaces/keelson-agent/daemonsets/keelson-agent')
  // The node's udevd. It is unprivileged and has no stock rules, so it touches no device.
  const udevd = {
    name: 'udevd',
    image: agent.spec.template.spec.containers[0].image,
    command: ['sh', '-c', 'rm -r /lib/udev/rules.d && exec /lib/systemd/systemd-udevd --debug'],
    env: [{ name: 'SYSTEMD_LOG_TARGET', value: 'console' }],
    readinessProbe: { exec: { command: ['test', '-S', '/run/udev/control'] } },
    volumeMounts: [{ name: 'run', mountPath: '/run/udev' }],
  }

  const volumes = [{ name: 'run', hostPath: { path: '/run/udev', type: 'DirectoryOrCreate' } }]
  const pod = ['pod/udevd', '--namespace=kube-system']
  await node.apply({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'udevd', namespace: 'kube-system' },
    spec: { containers: [udevd], hostPID: true, volumes },
  })

  try {
    await node.kubectl('wait', '--for=condition=Ready', '--timeout=5m', ...pod)
    await node.kubectl('delete', 'pods', '--all', '--namespace=keelson-agent')
    await expect
      .poll(() => node.kubectl('logs', ...pod), { ...SLOWLY, interval: 3_000 })
      .toContain('Reading rules file: /run/udev/rules.d/59-keelson.rules')

    const persistent = join(node.root, 'etc/udev/rules.d/59-keelson.rules')
    expect(await readFile(persistent, 'utf8')).toContain('keelson_volume')
  } finally {
    await node.kubectl('delete', ...pod)
    await node.exec('rm', '-rf', '/run/udev', '/etc/udev')
  }
})
