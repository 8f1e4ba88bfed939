/** A Kubernetes app with real Cluster API, Kamaji and KubeVirt, and an emulated worker. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Answer } from '../api.ts'
import { CTL, runCommand } from '../node/index.ts'
import { CORE, curl, eventually, list, NAMESPACE, readSecret, testApp } from './apps/tenant.ts'
import { type Platform, startPlatform } from './kubevirt/platform.ts'
import { dataFile } from './kubevirt/shared-disks.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'
import { PROVIDERS } from './tenant-cluster/cluster-api.ts'
import { FORMER_VERSION, VERSION } from './tenant-cluster/images.ts'
import {
  assignAddress,
  etcdctl,
  installManagement,
  relaxControlPlane,
  reportAddOnsReady,
} from './tenant-cluster/management.ts'

const TITLE = 'a tenant cluster'
const PARTS = [
  'cdi',
  'kamaji',
  'kubevirt',
  'kubevirt-cloud-provider',
  'kubevirt-csi-driver',
  ...Object.keys(PROVIDERS),
]

const NAME = 'kubernetes-shop'
const WORKERS = {
  minReplicas: 0,
  maxReplicas: 0,
  diskSize: '2Gi',
  resources: { cpu: 1, memory: '2Gi' },
  roles: ['web'],
}

const SPEC = {
  version: FORMER_VERSION,
  // Debian's etcd does not send the progress notifications that WatchList needs.
  controlPlane: { replicas: 1, apiServer: { extraArgs: ['--feature-gates=WatchList=false'] } },
  nodeGroups: { web: WORKERS },
  nodeHealthCheck: { nodeStartupTimeout: '1h', readyUnknownTimeout: '1h', readyFalseTimeout: '1h' },
}

let platform: Platform
const app = testApp(() => platform, 'Kubernetes', 'shop')
const manage = (...args: string[]): Promise<string> =>
  platform.node.kubectl('-n', NAMESPACE, ...args)

/** Runs kubectl with the kubeconfig that the tenant can read, and with the node's DNS server. */
async function kubectl(args: readonly string[], input = ''): Promise<string> {
  const { root } = platform.node
  const file = '/tmp/tenant-cluster.conf'
  const secret = await readSecret(platform, `${NAME}-admin-kubeconfig`)
  await writeFile(join(root, file), secret['admin.conf']!)

  return runCommand(CTL, [root, 'exec', 'kubectl', `--kubeconfig=${file}`, ...args], { input })
}

async function apply(kind: string, metadata: object, spec: object): Promise<void> {
  const object = JSON.stringify({ apiVersion: 'v1', kind, metadata, spec })
  await kubectl(['apply', '--server-side', '--validate=false', '--filename=-'], object)
}

async function get(path: string): Promise<Answer['body']> {
  return JSON.parse(await kubectl(['get', '--raw', `/api/v1/${path}`]))
}

/** CoreDNS and the Konnectivity agent have no image, and their retries would slow the worker. */
async function blockSystemPods(): Promise<void> {
  const scope = { scopeName: 'PriorityClass', operator: 'In', values: ['system-cluster-critical'] }
  const spec = { hard: { pods: '0' }, scopeSelector: { matchExpressions: [scope] } }
  await apply('ResourceQuota', { name: 'test', namespace: 'kube-system' }, spec)

  const system = '--namespace=kube-system'
  await kubectl([
    'wait',
    'quota/test',
    system,
    '--for=jsonpath={.status.hard.pods}',
    '--timeout=10m',
  ])
  await kubectl(['delete', 'pods', system, '--selector=k8s-app', '--wait=false'])
}

describe.skipIf(lacksCharts(TITLE) || lacksParts(TITLE, ...PARTS))(TITLE, () => {
  beforeAll(async () => {
    platform = await startPlatform()

    // Only the first node gets the images.
    await platform.node.ask('PATCH', '/api/v1/nodes/node-2', { spec: { unschedulable: true } })
  }, 3_600_000)
  beforeAll(() => installManagement(platform.node))
  afterAll(() => platform?.[Symbol.asyncDispose]())

  it("answers kubectl at the tenant's inherited domain, through the parent tenant's ingress", async () => {
    await app.apply(SPEC, /./)
    await relaxControlPlane(platform.node, NAME)
    await app.reaches(/^Ready/)

    expect(await kubectl(['config', 'view'])).toMatch(`https://${NAME}.apps.example.org:443`)
    await eventually(() => kubectl(['get', 'services', '-A'])).toMatch(/kube-dns .* 10\.95\.0\.10/)
    await blockSystemPods()
  })

  it('keeps its objects through an upgrade', async () => {
    expect(await kubectl(['version'])).toMatch(`Server Version: ${FORMER_VERSION}`)

    await app.apply({ version: VERSION })

    await eventually(() => kubectl(['version'])).toMatch(`Server Version: ${VERSION}`)
    expect(await kubectl(['get', 'quota', '-A'])).toMatch(/^kube-system +test/m)
  })

  it('becomes ready when it is scaled to one worker', async () => {
    const web = { minReplicas: 1, maxReplicas: 1 }
    await app.apply({ nodeGroups: { web } }, /add-on cilium is not ready/)
    expect(await kubectl(['get', 'nodes'])).toMatch(/^kubernetes-shop-web-\S+ +Ready +web /m)
    await reportAddOnsReady(platform.node)
    await app.reaches(/^Ready/)
    expect(await kubectl(['get', 'pods', '-A'])).toMatch(/kubevirt-csi-\w+ +2\/2/)
  }, 1_800_000)

  it('gives a LoadBalancer Service an address that curl reaches', async () => {
    // The worker has no Cilium to forward a node port, so the pod listens on that port itself.
    const nodePort = 30_080
    const serve = `echo hello >/tmp/index.html; exec httpd -f -h /tmp -p ${nodePort}`
    const command = ['sh', '-c', serve]
    const containers = [{ name: 'web', image: 'busybox', imagePullPolicy: 'Never', command }]
    const labels = { app: 'web' }
    const ports = [{ port: 80, nodePort }]
    await apply('Pod', { name: 'web', labels }, { containers, hostNetwork: true })
    await apply('Service', { name: 'web' }, { type: 'LoadBalancer', selector: labels, ports })

    const outer = () => list(platform, 'services', 'cluster.x-k8s.io/tenant-service-name=web')
    await eventually(async () => (await outer()).length).toEqual(1)
    await assignAddress(platform.node, (await outer())[0].metadata.name, '10.96.0.201')

    await eventually(async () => {
      const { status } = await get('namespaces/default/services/web')
      return curl(platform, `http://${status.loadBalancer.ingress[0].ip}`)
    }).toEqual('hello\n')
  })

  it('runs a pod that writes to a Keelson volume', async () => {
    const resources = { requests: { storage: '32Mi' } }
    await apply(
      'PersistentVolumeClaim',
      { name: 'data' },
      { accessModes: ['ReadWriteOnce'], resources },
    )

    const container = {
      name: 'writer',
      image: 'busybox',
      imagePullPolicy: 'Never',
      command: ['sh', '-ec', 'echo "written by $(id -u)" >/data/note; sync'],
      volumeMounts: [{ name: 'data', mountPath: '/data' }],
    }

    await apply(
      'Pod',
      { name: 'writer' },
      {
        restartPolicy: 'Never',
        securityContext: { runAsUser: 1000, fsGroup: 1000 },
        containers: [container],
        volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
      },
    )
    await kubectl([
      'wait',
      'pod/writer',
      '--for=jsonpath={.status.phase}=Succeeded',
      '--timeout=15m',
    ])

    const inner = await get('namespaces/default/persistentvolumeclaims/data')
    const outer = await platform.ask(
      'GET',
      `${CORE}/persistentvolumeclaims/${inner.spec.volumeName}`,
    )

    const { body } = await platform.node.ask(
      'GET',
      `/api/v1/persistentvolumes/${outer.body.spec.volumeName}`,
    )

    const volume = platform.keelson.cluster.volumes.all().get(body.spec.csi.volumeHandle)!
    const file = dataFile(platform.node, volume.meta!.uid)
    expect(await runCommand('grep', ['-ao', 'written by [0-9]*', file])).toMatch('written by 1000')
  })

  it('deleting a tenant cluster leaves nothing behind', async () => {
    const keys = (): Promise<string> => etcdctl(platform.node, 'get / --prefix --keys-only')
    expect(await keys()).toMatch('/namespaces/default')

    const deleteEtcd = (): Promise<string> => manage('delete', 'etcd/etcd', '--dry-run=server')
    await expect(deleteEtcd()).rejects.toThrow(`it holds the data of ${NAMESPACE}/${NAME}`)
    await manage('delete', 'kubernetes/shop', '--timeout=15m')
    expect(await keys()).toBe('')
    await eventually(deleteEtcd).toMatch('deleted')

    const kinds = await manage('api-resources', '--namespaced', '--verbs=list', '-oname')
    const lasting = kinds
      .trim()
      .split('\n')
      .filter((kind) => !kind.startsWith('events'))

    await eventually(async () => platform.keelson.cluster.volumes.all().size).toEqual(0)
    await eventually(async () => {
      const objects = await manage(
        'get',
        `${lasting},clusterroles,clusterrolebindings,pv`,
        '--show-labels',
      )

      return objects.split('\n').filter((line) => /shop|pvc-[0-9a-f]{8}/.test(line))
    }).toEqual([])
  })
})
