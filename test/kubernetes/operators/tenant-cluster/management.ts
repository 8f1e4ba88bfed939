/** Adds what tenant clusters need to the KubeVirt platform, and stands in for the rest. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { installTools } from '../../../suites/packages.ts'
import type { TestNode } from '../../node/index.ts'
import { schemalessDefinition } from '../../published-kinds.ts'
import { installKamaji, startEtcd } from '../apps/kamaji-operator.ts'
import { CORE, eventually, NAMESPACE } from '../apps/tenant.ts'
import { installClusterApi } from './cluster-api.ts'
import { addManagementImages, workerImages } from './images.ts'
import { makeWorkerDisk } from './worker-disk.ts'

const HELM = 'helm.toolkit.fluxcd.io/v2'

/** Installs Kamaji and Cluster API, and gives the tenant an etcd and its parent an ingress. */
export async function installManagement(node: TestNode): Promise<void> {
  installTools(['test/kubernetes/operators/tenant-cluster'])
  const disk = join(node.root, 'var/www/worker.qcow2')
  if (!existsSync(disk)) await makeWorkerDisk(disk, await workerImages())

  await addManagementImages(node)

  const lacks = async (path: string) => (await node.ask('GET', path)).status === 404
  if (await lacks('/apis/kamaji.clastix.io')) await installKamaji(node)

  if (await lacks(`${CORE}/pods/etcd-client`)) {
    await startEtcd(node, NAMESPACE)

    // As in the Etcd app. Otherwise a stopping API server could write after Kamaji's cleanup.
    await eventually(() => etcdctl(node, 'user add root --no-password')).toMatch('created')
    await etcdctl(node, 'auth enable')
  }

  await installClusterApi(node)

  const releases = schemalessDefinition(HELM, 'HelmRelease')
  Object.assign(releases.spec.versions[0]!, { subresources: { status: {} } })

  const repositories = schemalessDefinition('source.toolkit.fluxcd.io/v1', 'HelmRepository')
  for (const definition of [releases, repositories]) {
    await node.ask('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', definition)
  }

  const policy = join(import.meta.dirname, 'local-disk.yaml')
  await node.kubectl('apply', '--server-side', '--validate=false', `--filename=${policy}`)

  const tenant = '/apis/apps.cozystack.io/v1alpha1/namespaces/tenant-root/tenants/apps'
  await patch(node, tenant, { spec: { etcd: true } })

  const root = '/apis/apps.cozystack.io/v1alpha1/namespaces/tenant-root'
  await patch(node, `${root}/tenants/root`, { spec: { host: 'example.org', ingress: true } })
  await patch(node, `${root}/ingresses/ingress`, { spec: { replicas: 1 } })

  // The node's DNS server has this address for the domain.
  await assignAddress(node, 'ingress-controller', '10.96.0.200', 'tenant-root')
}

/** Runs a command against the tenant's etcd, as root. */
export function etcdctl(node: TestNode, command: string): Promise<string> {
  const flags = [
    `--endpoints=https://etcd-client.${NAMESPACE}.svc:2379`,
    '--cacert=/tls/ca.crt',
    '--cert=/tls/tls.crt',
    '--key=/tls/tls.key',
    '--dial-timeout=1m',
    '--command-timeout=1m',
  ]

  const args = ['etcdctl', ...flags, ...command.split(' ')]
  return node.kubectl('exec', '-n', NAMESPACE, 'etcd-client', '--', ...args)
}

/** Patches an object as soon as it exists. */
async function patch({ ask }: TestNode, path: string, change: object): Promise<void> {
  await eventually(async () => (await ask('PATCH', path, change)).body.message).toEqual(undefined)
}

/**
 * Keeps a busy machine from restarting the control plane's containers. Returns when the pod with
 * these settings has replaced any earlier one, whose shutdown would break a client's connection.
 */
export async function relaxControlPlane(node: TestNode, name: string): Promise<void> {
  const patient = { failureThreshold: 90, timeoutSeconds: 30 }
  const probes = { liveness: patient, readiness: patient, startup: patient }
  const timing = ['lease-duration=5m', 'renew-deadline=4m', 'retry-period=30s']
  const elected = { probes, extraArgs: timing.map((flag) => `--leader-elect-${flag}`) }
  const group = '/apis/controlplane.cluster.x-k8s.io/v1alpha1'
  await patch(node, `${group}/namespaces/${NAMESPACE}/kamajicontrolplanes/${name}`, {
    spec: {
      deployment: { probes },
      apiServer: { probes },
      controllerManager: elected,
      scheduler: elected,
    },
  })

  const pods = `${CORE}/pods?labelSelector=kamaji.clastix.io/name=${name}`
  const isRelaxed = (pod: object): boolean => JSON.stringify(pod).includes(elected.extraArgs[0]!)
  await eventually(async () => (await node.ask('GET', pods)).body.items.map(isRelaxed)).toEqual([
    true,
  ])
}

/** Stands in for MetalLB. The node has a route only for the range of Services. */
export async function assignAddress(
  node: TestNode,
  service: string,
  ip: string,
  namespace = NAMESPACE,
): Promise<void> {
  const status = { loadBalancer: { ingress: [{ ip }] } }
  await patch(node, `/api/v1/namespaces/${namespace}/services/${service}/status`, { status })
}

/** Stands in for Flux: reports the add-ons as installed. */
export async function reportAddOnsReady(node: TestNode): Promise<void> {
  const path = `/apis/${HELM}/namespaces/${NAMESPACE}/helmreleases`
  for (const { metadata } of (await node.ask('GET', path)).body.items) {
    const ready = {
      type: 'Ready',
      status: 'True',
      observedGeneration: metadata.generation,
      message: '',
    }

    await patch(node, `${path}/${metadata.name}/status`, { status: { conditions: [ready] } })
  }
}
