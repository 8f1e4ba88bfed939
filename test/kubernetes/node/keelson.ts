/** Keelson on the test node, from its own images and its Helm chart. */
import { mkdir, mkdtempDisposable, readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import manifest from '../../../package.json' with { type: 'json' }
import { until } from '../../programs/index.ts'
import { applySnapshotKinds } from '../driver.ts'
import { kubernetesProgram } from '../programs.ts'
import { runCommand } from './command.ts'
import { addImage, extendImage } from './images.ts'
import { NODE_NAME, type TestNode } from './node.ts'
import { BUSYBOX, sidecarImages } from './stand-ins.ts'

const ROOT = join(import.meta.dirname, '../../..')
/** Where containerd lists the images as they were built. */
const BUILT = 'docker.io/library'
/** The chart's `image.registry` on the test node. */
export const REGISTRY = 'registry.example'
/** A directory on the node that outlives the agent's pod. */
export const POOL_PATH = '/var/lib/keelson-agent/pool'

/** Builds a checkout's images as `make image` does, and imports them with the CSI sidecars. */
export async function addKeelsonImages(node: TestNode, checkout = ROOT): Promise<void> {
  const { version } = JSON.parse(await readFile(join(checkout, 'package.json'), 'utf8'))
  await using output = await mkdtempDisposable(join(node.root, 'tmp/keelson-'))
  await runCommand('env', ['FORMAT=docker', join(checkout, 'deploy/image/build'), output.path])

  for (const name of ['keelson-coordinator', 'keelson-agent']) {
    const image = `${name}:${version}`
    await node.exec('ctr', 'images', 'import', `/tmp/${basename(output.path)}/${name}.docker.tar`)
    await node.exec('ctr', 'images', 'tag', '--force', `${BUILT}/${image}`, `${REGISTRY}/${image}`)
  }

  for (const image of [BUSYBOX, ...(await sidecarImages())]) await addImage(node, image)
}

/** Installs the chart, a FILE_THIN pool and the default StorageClass `local`, unless installed. */
export async function installKeelson(node: TestNode, checkout = ROOT): Promise<void> {
  const exists = async (path: string) => (await node.ask('GET', path)).status === 200
  if (!(await exists('/apis/apps/v1/namespaces/keelson-csi/deployments/keelson-kubernetes'))) {
    await addKeelsonImages(node, checkout)
    await applySnapshotKinds(node)
    await applyChart(node, checkout, ['--wait', '--set=settings.defaultStorageClass=local'])
  }

  if ((await node.ask('GET', '/apis/keelson.io/v1alpha1/storagepools')).body.items?.length) return

  await waitForAgent(node)
  await mkdir(join(node.root, POOL_PATH), { recursive: true })

  const pool = [`--node=${NODE_NAME}`, '--kind=FILE_THIN', `--path=${POOL_PATH}`]
  await keelson(node, 'pool', 'create', 'fast', ...pool)
  await node.kubectl('wait', '--for=create', 'storageclass/local', '--timeout=5m')

  const isDefault = 'storageclass.kubernetes.io/is-default-class=true'
  await node.kubectl('annotate', '--overwrite', 'storageclass/local', isDefault)
}

/** Installs or upgrades the release with this checkout's chart, and keeps earlier values. */
export function upgradeChart(node: TestNode, ...flags: readonly string[]): Promise<string> {
  return applyChart(node, ROOT, flags)
}

async function applyChart(
  node: TestNode,
  checkout: string,
  flags: readonly string[],
): Promise<string> {
  return node.run(await kubernetesProgram('helm'), [
    'upgrade',
    'keelson',
    join(checkout, 'deploy/kubernetes'),
    '--install',
    '--reset-then-reuse-values',
    '--namespace=keelson',
    '--create-namespace',
    '--timeout=10m',
    `--kubeconfig=${join(node.root, 'etc/kubernetes/kubeconfig.yaml')}`,
    `--set=image.registry=${REGISTRY}`,
    ...flags,
  ])
}

/** Restarts the layer with this checkout's code, apps and RBAC, without rebuilding the images. */
export async function updateLayer(node: TestNode): Promise<void> {
  await mkdir(join(ROOT, 'dist'), { recursive: true })
  const build = ['dist/npm.lock', process.execPath, 'deploy/npm/build.ts']
  await runCommand('flock', build, { cwd: ROOT })

  const paths = ['bundles', 'dist/npm', 'shared/src/gen/descriptors.binpb']
  const files = Object.fromEntries(paths.map((path) => [`/opt/keelson/${path}`, join(ROOT, path)]))
  const image = `keelson-coordinator:${manifest.version}`
  await extendImage(node, `${REGISTRY}/${image}`, `${BUILT}/${image}`, files)
  await upgradeChart(node)

  const layer = ['deployment/keelson-kubernetes', '--namespace=keelson-csi']
  await node.kubectl('rollout', 'restart', ...layer)
  await node.kubectl('rollout', 'status', '--timeout=10m', ...layer)
}

/** Runs the CLI as the administrator, in the first coordinator's pod. */
export function keelson(node: TestNode, ...args: readonly string[]): Promise<string> {
  const pod = ['--namespace=keelson', 'keelson-coordinator-0', '--container=coordinator']
  const context = 'KEELSON_CONFIG=/var/lib/keelson/coordinator/config.yaml'
  return node.kubectl('exec', ...pod, '--', 'env', context, '/opt/keelson/keelson', ...args)
}

/** Waits until the node is Online in Keelson. */
export async function waitForAgent(node: TestNode): Promise<void> {
  await until('the agent to join', async () => {
    const listing = await keelson(node, 'node', 'list').catch(() => '')
    return listing.includes('Online') || delay(5_000, undefined)
  })
}
