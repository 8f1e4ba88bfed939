/**
 * The Kubernetes tutorial, a tenant and an app in real pods, with Keelson's own images, manifests
 * and RBAC. One node without DRBD stands in for three, so volumes are local and in a file pool.
 */
import { cp, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest'
import {
  addImage,
  addKeelsonImages,
  HAPROXY,
  installSnapshotController,
  POOL_PATH,
  printDiagnostics,
  runCommand,
  startNode,
  startPodWithClaim,
  type TestNode,
  waitForAgent,
} from './index.ts'
import { openPage, shell } from './manual.ts'

const SLOWLY = { interval: 2_000 }
/** Growing a mounted ext4 takes CAP_SYS_RESOURCE, which some sandboxes withhold. */
const CAN_GROW = (await runCommand('setpriv', ['--dump'])).includes('sys_resource')
const tutorial = openPage('tutorial/first-kubernetes-volume.md')
let node: TestNode
let hasFailed = false

const sh = (script: string) => shell(node, script)
const withLocalClass = (block: string) => block.replace('Name: replicated', 'Name: local')

beforeAll(async () => {
  // The tutorial starts from an empty cluster, so a kept node will not do.
  node = await startNode('')
  await addKeelsonImages(node)
  const manifests = join(import.meta.dirname, '../../../deploy/kubernetes')
  await cp(manifests, join(node.directory, 'deploy/kubernetes'), { recursive: true })
}, 3_600_000)
afterAll(() => node?.[Symbol.asyncDispose]())

beforeEach(({ onTestFailed, skip }) => {
  skip(hasFailed, 'an earlier step has failed')
  onTestFailed(() => {
    hasFailed = true
    return printDiagnostics(node)
  })
})

it('deploys three coordinators, each with a working CLI context', async () => {
  const patches = await readFile(join(import.meta.dirname, 'single-node.yaml'), 'utf8')
  await writeFile(join(node.directory, 'kustomization.yaml'), tutorial.next('resources:') + patches)
  await sh("sed -i 's/node-[23]/node-1/' deploy/kubernetes/coordinator/volumes.yaml")
  await sh(tutorial.next('etcd-secret'))

  const status = tutorial.next('keelson cluster status')
  for (const pod of ['coordinator-2', 'coordinator-1', 'coordinator-0']) {
    await expect.poll(() => sh(status.replace('coordinator-0', pod)), SLOWLY).toContain('Leader:')
  }
})

it("enrolls the node, and refuses a file pool whose directory is inside the agent's container", async () => {
  await sh(tutorial.next('join-token create'))
  await waitForAgent(node)

  const create = tutorial.next('pool create').replace(' node-2 node-3', '')
  const at = (path: string) => create.replace(/LVM_THIN.*/, `FILE_THIN --path ${path}`)
  await expect(sh(at('/srv').replace('fast', 'lost'))).rejects.toThrow("the agent's container")
  await mkdir(join(node.root, POOL_PATH))
  await sh(at(POOL_PATH))
})

it('installs the CSI driver', async () => {
  // These commands download from GitHub.
  tutorial.next('external-snapshotter')
  await installSnapshotController(node)
  await sh("sed -i '/^resources:/s|]|, deploy/kubernetes/csi]|' kustomization.yaml")
  await sh(tutorial.next('keelson-access'))
  await expect.poll(() => sh('kubectl -n keelson-csi get deployment'), SLOWLY).toContain('1/1')
})

it('starts a pod with a volume', async () => {
  expect(await sh(withLocalClass(tutorial.next('kind: Pod')))).toContain('pvc-')
  await expect.poll(() => sh('kubectl exec app -- cat /data/starts'), SLOWLY).toContain('UTC')
})

it("snapshots the latest writes after the agent's pod is replaced", async () => {
  await sh(`kubectl -n keelson-agent rollout restart daemonset
    kubectl -n keelson-agent rollout status daemonset`)
  await waitForAgent(node)
  await sh("kubectl exec app -- sh -c 'echo unsynced >/data/latest'")

  const block = withLocalClass(tutorial.next('VolumeSnapshot'))
  await sh(CAN_GROW ? block : block.replace('storage: 2Gi', 'storage: 1Gi'))
  await startPodWithClaim(node, 'default', 'copy', 'restored')
  expect(await sh('kubectl exec copy -- cat /data/latest')).toBe('unsynced\n')
  expect(tutorial.remaining).toEqual([])
})

it('reports the new size of a claim only if its file system has grown', async () => {
  const outcome = CAN_GROW ? 'FileSystemResizeSuccessful' : 'VolumeResizeFailed'
  await expect.poll(() => sh('kubectl events --for pod/app'), SLOWLY).toContain(outcome)
  const capacity = () => sh('kubectl get pvc data -o jsonpath={.status.capacity.storage}')
  await expect.poll(capacity, SLOWLY).toBe(CAN_GROW ? '2Gi' : '1Gi')
  expect(/ (1\.9|2\.0)G /.test(await sh('kubectl exec app -- df -h /data'))).toBe(CAN_GROW)
})

it('creates a tenant, and enforces Pod Security in its namespace', async () => {
  const page = openPage('how-to/kubernetes/tenants.md')
  await expect.poll(() => sh('kubectl -n tenant-root get tenant root'), SLOWLY).toContain('root')
  await sh(page.next('kind: Tenant'))
  await sh(page.next('acme.kubeconfig'))
  expect(await sh('tenant get resourcequota')).toContain('tenant-quota')
  await expect(sh('tenant -n keelson-csi get secrets')).rejects.toThrow('Forbidden')

  const privileged = 'kubectl -n tenant-acme run root --image=busybox --privileged'
  await expect(sh(privileged)).rejects.toThrow('violates PodSecurity')
})

it("serves a client through the tenant's TCPBalancer, and removes it", async () => {
  await addImage(node, HAPROXY)
  await sh(`kubectl -n tenant-acme run web --image=busybox --port=8080 --expose -- \\
    sh -c 'echo hello >/tmp/index.html; httpd -f -p 8080 -h /tmp'`)

  const httpAndHttps = {
    endpoints: ['web.tenant-acme.svc.cluster.local'],
    targetPorts: { http: 8080 },
  }

  const app = {
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind: 'TCPBalancer',
    metadata: { name: 'front' },
    spec: { replicas: 1, httpAndHttps },
  }

  await sh(`tenant create -f - <<<'${JSON.stringify(app)}'
    tenant wait --for=condition=Ready tcpbalancer/front --timeout=5m`)

  const { body } = await node.ask('GET', '/api/v1/namespaces/tenant-acme/services')
  const address = body.items[0].spec.clusterIP
  expect(body.items[0].metadata.name).toContain('tcp-balancer-front')
  await expect.poll(() => sh(`curl -fsS -m 10 http://${address}`), SLOWLY).toBe('hello\n')

  await sh('tenant delete tcpbalancer front')
  await expect.poll(() => sh('tenant get pods,services -o name'), SLOWLY).not.toContain('front')
})
