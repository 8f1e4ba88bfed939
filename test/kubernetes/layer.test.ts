/** What the layer keeps in Kubernetes, on a real API server. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type EndToEnd, poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { access, type Program, start, until } from '../programs/index.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { podOf } from './objects.ts'
import { applyShippedRbac } from './shipped-rbac.ts'

let cluster: EndToEnd
let kubernetes: ControlPlane
let layer: Program
let startLayer: () => Program
let port: number
let pool: string

beforeAll(async () => {
  port = await freePort()
  ;[cluster, kubernetes] = await Promise.all([
    startEndToEnd(),
    startControlPlane({ kwok: true, schedulerExtender: `http://127.0.0.1:${port}` }),
  ])
  pool = await poolDirectory(cluster, 'pool')

  const place = ['--node', cluster.node, '--kind', 'FILE_THIN', '--path', pool]
  expect(await cluster.keelson('pool', 'create', 'fast', ...place)).toMatchObject({ code: 0 })

  const { authority, server } = await access(join(cluster.directory, 'config.yaml'))
  const create = ['cluster', 'token', 'create', '--user', 'kubernetes', '--role', 'kubernetes']
  const { token } = (await cluster.keelson(...create, '-o', 'json')).json()
  const path = (name: string) => join(cluster.directory, name)
  await writeFile(path('ca.pem'), authority)
  await writeFile(path('layer-token'), token, { mode: 0o600 })

  const kubeconfig = await applyShippedRbac(kubernetes)
  startLayer = () =>
    start('deploy/bin/keelson-kubernetes', [
      'run',
      '--server',
      server,
      '--ca',
      path('ca.pem'),
      '--token-file',
      path('layer-token'),
      '--csi-socket',
      path('csi.sock'),
      '--kubeconfig',
      kubeconfig,
      '--scheduler-port',
      `${port}`,
    ])
  layer = startLayer()
})

afterAll(async () => {
  await layer?.stop()
  await kubernetes?.[Symbol.asyncDispose]()

  // What the tests made and kept.
  await cluster?.agent.stop()
  await cluster?.detachLoops(pool)
  await cluster?.[Symbol.asyncDispose]()
})

/** Node of Kubernetes that is the host, by another name. */
const NODE = 'ip-10-0-0-1'

/** A node whose pods all run, as kwok says. */
function fakeNode(name: string) {
  const annotations = { 'kwok.x-k8s.io/node': 'fake' }
  const labels = { 'kubernetes.io/hostname': name }
  return { apiVersion: 'v1', kind: 'Node', metadata: { name, annotations, labels } }
}

/** A pod that uses a claim. */
function podWith(claim: string, name: string, nodeSelector: object = {}) {
  const { spec, ...pod } = podOf(name, [{ name: claim, mib: 32 }])
  return { ...pod, spec: { ...spec, nodeSelector } }
}

/** Pods with their nodes, a line each. */
const PLACES = '{range .items[*]}{.metadata.name}:{.spec.nodeName}{"\\n"}{end}'

/** Waits until kubectl prints what is expected. */
async function shows(expected: RegExp, ...args: readonly string[]): Promise<string> {
  const ask = () => kubernetes.kubectl(...args).catch(({ message }) => message as string)
  return until(`${args.join(' ')} to show ${expected}`, async () => {
    const text = await ask()
    return expected.test(text) ? text : undefined
  })
}

it('publishes nodes, pools and volumes as Kubernetes objects while they exist', async () => {
  await shows(/^e2e +Online +Enabled +r1 +\d+ +[\d.]+Gi +\d+s/m, 'get', 'hosts')
  await shows(/^e2e\.fast +e2e +FILE_THIN +Ready /m, 'get', 'pools')

  const create = ['volume', 'create', 'db', '--size', '32MiB', '--label', 'tier=gold']
  expect(await cluster.keelson(...create)).toMatchObject({ code: 0 })
  await shows(/^db +32Mi +Ready +e2e /m, 'get', 'volumes', '--selector', 'tier=gold')
  await cluster.keelson('volume', 'delete', 'db')
  await shows(/^$/, 'get', 'volumes', '--output', 'name')
  expect(await kubernetes.kubectl('explain', 'volumes.status')).toMatch(/Nodes that hold a replica/)
})

it('maintains a StorageClass for each Keelson storage class, plus the classes "local" and "replicated"', async () => {
  await shows(
    /^local +csi\.keelson\.io +Delete +WaitForFirstConsumer +true/m,
    'get',
    'storageclasses',
  )
  await cluster.keelson('class', 'create', 'gold', '--replicas', '2')
  await shows(/"class":"gold"/, 'get', 'storageclass', 'gold', '--output', 'jsonpath={.parameters}')
  await cluster.keelson('class', 'delete', 'gold')
  await shows(
    /^storageclass\S+local\nstorageclass\S+replicated$/m,
    'get',
    'storageclasses',
    '-o',
    'name',
  )
})

it('does not touch a StorageClass that Keelson does not manage', async () => {
  const foreign = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass', provisioner: 'other' }
  await kubernetes.apply({ ...foreign, metadata: { name: 'silver' } })
  await cluster.keelson('class', 'create', 'silver', '--replicas', '1')
  await shows(/class "silver" cannot be published/, 'get', 'events')
  await cluster.keelson('class', 'delete', 'silver')
  await cluster.keelson('class', 'create', 'later', '--replicas', '1')
  await shows(/later/, 'get', 'storageclasses')
  expect(await kubernetes.kubectl('get', 'storageclass', 'silver')).toMatch(/other/)
})

it("labels a Kubernetes node even if its name differs from the Keelson node's", async () => {
  const drivers = [{ name: 'csi.keelson.io', nodeID: cluster.node }]
  await kubernetes.apply(fakeNode(NODE), {
    apiVersion: 'storage.k8s.io/v1',
    kind: 'CSINode',
    metadata: { name: NODE },
    spec: { drivers },
  })

  const columns = ['--label-columns', 'keelson.io/host,topology.kubernetes.io/rack']
  await shows(/^ip-10-0-0-1 .* e2e +r1$/m, 'get', 'nodes', ...columns)
})

it('schedules pods only where their volumes can be mounted, and explains rejections', async () => {
  await kubernetes.apply(fakeNode('stranger'))
  await cluster.keelson('volume', 'create', 'web', '--size', '32MiB')

  const storage = { accessModes: ['ReadWriteOnce'], storageClassName: '' }
  const csi = { driver: 'csi.keelson.io', volumeHandle: 'web' }
  await kubernetes.apply(
    {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: 'web' },
      spec: { ...storage, capacity: { storage: '32Mi' }, csi },
    },
    {
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'web' },
      spec: { ...storage, resources: { requests: { storage: '32Mi' } }, volumeName: 'web' },
    },
  )
  await shows(/^web +Bound/m, 'get', 'persistentvolumeclaims')
  await kubernetes.apply(
    podWith('web', 'lost', { 'kubernetes.io/hostname': 'stranger' }),
    podWith('web', 'web'),
  )
  await shows(/^web:ip-10-0-0-1$/m, 'get', 'pods', '--output', `jsonpath=${PLACES}`)
  await shows(/node stranger has no Keelson agent/, 'describe', 'pod', 'lost')
})

it('rebinds a claim to its volume after the PersistentVolume is lost', async () => {
  await shows(/^web .* default\/web /m, 'get', 'volumes')
  await layer.stop()

  // Simulates a restore from a backup, where the object vanishes without an observed deletion.
  const finalizers = JSON.stringify({ metadata: { finalizers: null } })
  const gone = kubernetes.kubectl('delete', 'persistentvolume', 'web')
  await shows(/Terminating/, 'get', 'persistentvolume', 'web')
  await kubernetes.kubectl('patch', 'persistentvolume', 'web', '--patch', finalizers)
  await gone
  await shows(/^web +Lost/m, 'get', 'persistentvolumeclaims')
  layer = startLayer()
  await shows(/^web +32Mi +RWO +Retain +Bound +default\/web/m, 'get', 'persistentvolumes')
  expect((await cluster.keelson('volume', 'show', 'web')).stdout).toMatch(/claim-name=web/)
})

it('catches up after the API server is killed, and recreates deleted objects', async () => {
  const restart = await kubernetes.kill('kube-apiserver')
  await cluster.keelson('volume', 'create', 'meanwhile', '--size', '32MiB')
  restart()
  await shows(/^meanwhile /m, 'get', 'volumes')
  await kubernetes.kubectl('delete', 'volumes', '--all')
  await shows(/^meanwhile /m, 'get', 'volumes')
})

it('reports mismatches between Keelson and Kubernetes', async () => {
  const csi = { driver: 'csi.keelson.io', volumeHandle: 'nowhere' }
  await kubernetes.apply({
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'orphan' },
    spec: { accessModes: ['ReadWriteOnce'], capacity: { storage: '1Gi' }, csi },
  })
  await until('the disagreement', async () => {
    const { code, stdout } = await cluster.keelson('cluster', 'verify')
    return (code !== 0 && /orphan +Keelson has no volume "nowhere"/.test(stdout)) || undefined
  })
  await shows(/VolumeMissing/, 'get', 'events')
})

it('evicts the pods of a drained node, and admits new pods after its return', async () => {
  const resources = { requests: { cpu: '500m', memory: '100Mi' } }
  const containers = [{ name: 'app', image: 'app', resources }]
  const spec = { containers, nodeName: NODE }
  await kubernetes.apply({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'idle' }, spec })

  // Until then machines of Keelson leave its room free.
  await until('the room of the pod to be known', async () => {
    const shown = (await cluster.keelson('node', 'show', cluster.node, '-o', 'json')).json()
    return shown.node.status.podUse?.cpuMillis === '500' || undefined
  })

  const drained = cluster.keelson('node', 'drain', cluster.node, '--timeout', '5m')
  await shows(/NotFound/, 'get', 'pod', 'idle')

  const isClosed = ['get', 'node', NODE, '--output', 'jsonpath={.spec.unschedulable}']
  expect(await kubernetes.kubectl(...isClosed)).toBe('true')
  await drained
  expect(await cluster.keelson('node', 'resume', cluster.node)).toMatchObject({ code: 0 })
  await shows(/^$/, ...isClosed)
})

it('taints a lost node as out of service, which releases its pods, as soon as "node confirm-off" is run', async () => {
  const taints = ['get', 'node', NODE, '--output', 'jsonpath={.spec.taints}']
  const { spec, ...pod } = podWith('web', 'again')
  await kubernetes.apply({ ...pod, spec: { ...spec, nodeName: NODE } })
  await cluster.agent.stop('SIGKILL')

  // Its kubelet is silent, too; Kubernetes itself would see that after most of a minute.
  await kubernetes.kill('kwok')

  const conditions = [{ type: 'Ready', status: 'Unknown' }]
  const silent = ['--subresource', 'status', '--patch', JSON.stringify({ status: { conditions } })]
  await kubernetes.kubectl('patch', 'node', NODE, ...silent)
  await shows(
    /to web\. If it is powered off, run: keelson node confirm-off e2e/,
    'describe',
    'pod',
    'again',
  )
  expect(await kubernetes.kubectl(...taints)).not.toMatch(/out-of-service/)
  expect(await cluster.keelson('node', 'confirm-off', cluster.node)).toMatchObject({ code: 0 })
  await shows(/"key":"node.kubernetes.io\/out-of-service","value":"keelson"/, ...taints)
  cluster.agent = cluster.startAgent()
  await shows(/^((?!out-of-service).)*$/, ...taints)
})
