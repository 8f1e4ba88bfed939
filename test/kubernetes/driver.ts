/**
 * Kubernetes with Keelson volumes: a real control plane, a coordinator, an agent on loop
 * devices, and the pod of `deploy/kubernetes/csi` with its own rights. kwok plays the kubelet of
 * the node, so that nothing is mounted.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { DRIVER, NODE_SEGMENT } from '@keelson/shared/csi'
import { parse } from 'yaml'
import { type EndToEnd, poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { access } from '../programs/index.ts'
import { type Container, startContainer } from './containers.ts'
import { type ControlPlane, startControlPlane } from './control-plane.ts'
import { kubernetesProgram } from './programs.ts'
import { layerKubeconfig } from './shipped-rbac.ts'

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const NAMESPACE = 'keelson-csi'
/** One replica runs here, without a network of its own for the probes' ports. */
const REPLICA_FLAGS = /^--(leader-|health-port|http-endpoint)/

/** Both clusters. */
export interface Driver extends AsyncDisposable {
  readonly kubernetes: ControlPlane
  readonly keelson: EndToEnd
  /** The containers by their names; "keelson" is the Kubernetes layer. */
  readonly containers: ReadonlyMap<string, Container>
  /** Directory with the devices of the host's volumes. */
  readonly devices: string
}

/** Starts everything. The host has a pool, and is a node of Kubernetes. */
export async function startDriver(): Promise<Driver> {
  await using started = new AsyncDisposableStack()
  const kubernetes = started.use(await startControlPlane({ kwok: true }))
  const devices = join(kubernetes.directory, 'devices')
  const keelson = started.use(await startEndToEnd(undefined, ['--device-dir', devices]))
  const pool = await poolDirectory(keelson, 'pool')
  const place = ['--node', keelson.node, '--kind', 'FILE_THIN', '--path', pool]
  const { code, stderr } = await keelson.keelson('pool', 'create', 'local', ...place)
  if (code !== 0) throw new Error(stderr)

  await register(kubernetes, keelson.node)

  await applySnapshotKinds(kubernetes)
  await kubernetes.kubectl('apply', '--kustomize', join(ROOT, 'deploy/kubernetes/csi'))

  const containers = await startPod(kubernetes, keelson)
  for (const container of containers.values()) started.defer(() => container.stop())
  const all = started.move()
  const end = () => all.disposeAsync()
  return { containers, devices, keelson, kubernetes, [Symbol.asyncDispose]: end }
}

/** Kubernetes has no snapshots by itself. */
export async function applySnapshotKinds({
  kubectl,
}: Pick<ControlPlane, 'kubectl'>): Promise<void> {
  const kinds = join(dirname(await kubernetesProgram('snapshot-controller')), 'snapshots.yaml')
  await kubectl('apply', '--filename', kinds)

  // kubectl fails when it waits for a condition of a CRD that has none yet.
  await kubectl(
    'wait',
    '--for=jsonpath={.status.conditions[0].type}',
    'crd',
    '--all',
    '--timeout=5m',
  )
  await kubectl('wait', '--for=condition=Established', 'crd', '--all', '--timeout=5m')
}

/** Makes the host a node that has the driver, as its kubelet would. */
export async function register({ apply }: ControlPlane, name: string): Promise<void> {
  const annotations = {
    'kwok.x-k8s.io/node': 'fake',
    'volumes.kubernetes.io/controller-managed-attach-detach': 'true',
  }

  const labels = { [NODE_SEGMENT]: name }
  await apply(
    { apiVersion: 'v1', kind: 'Node', metadata: { name, annotations, labels } },
    {
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSINode',
      metadata: { name },
      spec: { drivers: [{ name: DRIVER, nodeID: name, topologyKeys: [NODE_SEGMENT] }] },
    },
  )
}

interface Spec {
  readonly name: string
  readonly image: string
  readonly command?: readonly string[]
  readonly args: readonly string[]
}

/** Starts the Deployment's containers and the snapshot controller, or `only` some containers. */
export async function startPod(
  kubernetes: Omit<ControlPlane, 'kill'>,
  keelson: Pick<EndToEnd, 'directory' | 'keelson'>,
  only?: readonly string[],
): Promise<Map<string, Container>> {
  const { directory, kubeconfig } = kubernetes
  const path = (name: string) => join(directory, name)
  const { authority, server } = await access(join(keelson.directory, 'config.yaml'))
  const user = ['--user', 'kubernetes', '--role', 'kubernetes', '-o', 'json']
  const { token } = (await keelson.keelson('cluster', 'token', 'create', ...user)).json()
  await writeFile(path('ca.pem'), authority)
  await writeFile(path('token'), token, { mode: 0o600 })

  const environment = { KEELSON_SERVER: server, NAMESPACE }

  const deployment = await readFile(join(ROOT, 'deploy/kubernetes/csi/deployment.yaml'), 'utf8')
  const { containers } = parse(deployment).spec.template.spec
  const account = await layerKubeconfig(kubernetes)
  const sidecars = await layerKubeconfig(kubernetes, 'keelson-csi-sidecars')

  const here = (text: string) =>
    text
      .replace('/run/csi', directory)
      .replace('/etc/keelson', directory)
      .replace('--in-cluster', `--kubeconfig=${account}`)

  // Those who test have less patience than those who run clusters.
  const patience = ['--retry-interval-max=2s']
  const started = new Map<string, Container>()
  for (const { args, command, image, name } of containers as Spec[]) {
    if (only && !only.includes(name)) continue

    const [, program = ''] = /([^/]+):/.exec(image) ?? []
    const own = command?.[0]?.replace('/opt/keelson/', ROOT)
    const given = own ? [] : [`--kubeconfig=${sidecars}`, ...patience]
    const container = startContainer({
      program: own ?? (await kubernetesProgram(program)),
      args: [...args.filter((arg) => !REPLICA_FLAGS.test(arg)).map(here), ...given],
      environment,
      log: path(`${name}.log`),
    })

    started.set(name, container)
  }

  if (only) return started

  const controller = startContainer({
    program: await kubernetesProgram('snapshot-controller'),
    args: [`--kubeconfig=${kubeconfig}`, ...patience],
    environment,
    log: path('snapshot-controller.log'),
  })

  return started.set('snapshot-controller', controller)
}
