/** Builds the objects that a new cluster needs: the pod network, and the CSI driver's pods. */
import { readdir, readFile } from 'node:fs/promises'
import type { KubeObject } from '@keelson/shared/bundles'
import { PLATFORM_API_SERVICE } from '@keelson/shared/model'
import { parseTexts } from '../../files/index.ts'
import { CONTROL_PORTS } from './layout.ts'
import type { PlatformPlan } from './survey.ts'

/** The namespace of the layer's account and of the CSI sidecars. */
export const LAYER_NAMESPACE = 'keelson-csi'

const CSI = new URL('../../../../deploy/kubernetes/csi/', import.meta.url)
const AGENT = new URL('../../../../deploy/kubernetes/agent/daemonset.yaml', import.meta.url)
const KUBE_ROUTER = new URL('../../../../deploy/platform/kube-router.yaml', import.meta.url)
const SIDECAR_ACCOUNT = 'keelson-csi-sidecars'

interface Container {
  readonly name: string
  readonly securityContext: object
  readonly volumeMounts: readonly { readonly name: string }[]
}

async function readObjects(file: URL): Promise<KubeObject[]> {
  return (await parseTexts(await readFile(file, 'utf8'), file.pathname)) as KubeObject[]
}

/** The named containers of one of the Helm chart's workloads. */
async function readContainers(file: URL, names: readonly string[]): Promise<Container[]> {
  const [workload] = await readObjects(file)
  const containers: Container[] = workload!.spec.template.spec.containers
  return containers.filter(({ name }) => names.includes(name))
}

/** The objects for kube-system. */
export async function podNetworkObjects({ serviceSubnet }: PlatformPlan): Promise<object[]> {
  const settings = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'kube-router' },
    data: { SERVICE_SUBNET: serviceSubnet },
  }

  return [settings, ...(await readObjects(KUBE_ROUTER))]
}

/** The objects for MetalLB's namespace. */
export function addressPoolObjects({ addresses }: Pick<PlatformPlan, 'addresses'>): object[] {
  const common = { apiVersion: 'metallb.io/v1beta1', metadata: { name: 'platform' } }
  return [
    { ...common, kind: 'IPAddressPool', spec: { addresses: [addresses] } },
    { ...common, kind: 'L2Advertisement', spec: { ipAddressPools: ['platform'] } },
  ]
}

/** Gives the API servers one address from MetalLB's pool. */
export const API_SERVICE: object = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: PLATFORM_API_SERVICE,
  spec: {
    type: 'LoadBalancer',
    // Only a node with a ready API server answers, so no request goes on to a node that has died.
    externalTrafficPolicy: 'Local',
    allocateLoadBalancerNodePorts: false,
    selector: { component: 'kube-apiserver', tier: 'control-plane' },
    ports: [{ name: 'https', port: CONTROL_PORTS.api }],
  },
}

/** The objects for the layer's namespace. Its rights and sidecars are those of the Helm chart. */
export async function layerObjects({
  domain,
  podSubnet,
  storageClass,
}: PlatformPlan): Promise<object[]> {
  const roleFiles = (await readdir(CSI)).filter((name) => name.startsWith('rbac'))
  const roles = await Promise.all(roleFiles.map((name) => readObjects(new URL(name, CSI))))

  // The sidecars mount the sockets of services on the host.
  const labels = { 'pod-security.kubernetes.io/enforce': 'privileged' }

  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: LAYER_NAMESPACE, labels } },
    ...roles.flat(),
    {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'keelson-apps' },
      data: { defaultStorageClass: storageClass, podSubnet, rootHost: domain || undefined },
    },
    await controllerSidecars(),
    daemonSet('csi-node', {
      automountServiceAccountToken: false,
      containers: await readContainers(AGENT, ['registrar']),
      volumes: [{ name: 'kubelet', hostPath: { path: '/var/lib/kubelet' } }],
    }),
  ]
}

async function controllerSidecars(): Promise<object> {
  const sidecars = await readContainers(new URL('deployment.yaml', CSI), [
    'provisioner',
    'attacher',
    'resizer',
  ])

  // The socket belongs to the layer's user, whose ID differs between servers.
  const access = { runAsUser: 0, capabilities: { drop: ['ALL'], add: ['DAC_OVERRIDE'] } }

  return daemonSet('csi-controller', {
    serviceAccountName: SIDECAR_ACCOUNT,
    nodeSelector: { 'node-role.kubernetes.io/control-plane': '' },
    containers: sidecars.map((one) => ({
      ...one,
      securityContext: { ...one.securityContext, ...access },
      // In a pod without the layer, they get a token that expires.
      volumeMounts: one.volumeMounts.filter(({ name }) => name === 'socket'),
    })),
    volumes: [{ name: 'socket', hostPath: { path: '/run/keelson-csi', type: 'Directory' } }],
  })
}

function daemonSet(name: string, pod: object): object {
  const labels = { 'app.kubernetes.io/name': name }
  const spec = {
    ...pod,
    priorityClassName: 'system-node-critical',
    tolerations: [{ operator: 'Exists' }],
  }

  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  }
}
