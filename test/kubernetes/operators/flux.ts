/** The images and the chart mirror with which the test node can install Flux and cert-manager. */
import { join } from 'node:path'
import { type ChartRepository, startChartRepository } from '../chart-repository.ts'
import { startContainer } from '../containers.ts'
import { addImage, type ImageSpec, runCommand, type TestNode } from '../node/index.ts'
import { CHARTS, copyChart } from './local-charts.ts'
import { relay } from './relay.ts'
import { suppliedPart } from './supplied-parts.ts'

/** The mirror's address in the node's network. */
export const MIRROR = 'http://10.244.0.1:5000'

const COZYSTACK_TAG = 'v1.6.2'
const LONG_LEASE = ['--leader-election-lease-duration=2m', '--leader-election-renew-deadline=100s']
/**
 * Saves the 10 minutes for which a correction waits behind a failing attempt. The bundles leave it
 * off, because it also cancels some healthy upgrades.
 */
const CANCEL_ATTEMPTS = '--feature-gates=CancelHealthCheckOnNewRevision=true'
/** Images by their program in KEELSON_PARTS. Other versions in a bundle fail the test. */
const IMAGES: Readonly<Record<string, string>> = {
  'flux-operator': 'ghcr.io/controlplaneio-fluxcd/flux-operator:v0.50.0',
  'source-controller': 'ghcr.io/fluxcd/source-controller:v1.8.5',
  'helm-controller': 'ghcr.io/fluxcd/helm-controller:v1.5.5',
  'kustomize-controller': 'ghcr.io/fluxcd/kustomize-controller:v1.8.5',
  'notification-controller': 'ghcr.io/fluxcd/notification-controller:v1.8.4',
  'cert-manager-controller': 'quay.io/jetstack/cert-manager-controller:v1.20.3',
  'cert-manager-cainjector': 'quay.io/jetstack/cert-manager-cainjector:v1.20.3',
  'cert-manager-webhook': 'quay.io/jetstack/cert-manager-webhook:v1.20.3',
  'cert-manager-startupapicheck': 'quay.io/jetstack/cert-manager-startupapicheck:v1.20.3',
  'redis-operator': 'ghcr.io/freshworks-oss/redis-operator:v3.3.5',
}

/** The files that `addBundleImages` needs in KEELSON_PARTS. */
export const BUNDLE_PARTS: readonly string[] = [...Object.keys(IMAGES), 'flux-manifests']

/** Imports the images of `distro-hosted` and of one optional component. */
export async function addBundleImages(node: TestNode): Promise<void> {
  for (const [part, name] of Object.entries(IMAGES)) await addImage(node, imageOf(part, name))
}

/** The programs of Flux that the bundle `platform` runs. */
export const PLATFORM_FLUX_PARTS: readonly string[] = [
  'flux-operator',
  'source-controller',
  'helm-controller',
]

export function platformFluxImages(): ImageSpec[] {
  return PLATFORM_FLUX_PARTS.map((part) => imageOf(part, IMAGES[part]!))
}

function imageOf(part: string, name: string): ImageSpec {
  const image: ImageSpec = {
    name,
    files: { '/program': suppliedPart(part) },
    // The node's API server has no WatchList.
    env: { KUBE_FEATURE_WatchListClient: 'false' },
    entrypoint: ['/program', ...(name.includes('fluxcd/') ? LONG_LEASE : [])],
    user: 65532,
  }
  if (part === 'helm-controller') {
    return { ...image, entrypoint: ['/program', ...LONG_LEASE, CANCEL_ATTEMPTS] }
  }

  if (part !== 'flux-operator') return image

  // The operator expects FIPS mode and two files of its official image.
  return {
    ...image,
    files: { ...image.files, '/data/flux': suppliedPart('flux-manifests') },
    env: { ...image.env, GODEBUG: 'fips140=on' },
    script: `mkdir data/flux-images && echo v2.8.8 >data/flux-images/VERSION
      (echo ID=distroless && echo VERSION_ID=12) >etc/os-release`,
  }
}

/** Gives liveness probes 30 s, so that a busy machine does not restart pods. */
export async function relaxLivenessProbes(node: TestNode): Promise<void> {
  const apiVersion = 'admissionregistration.k8s.io/v1beta1'
  const metadata = { name: 'slow-probes' }
  const rule = { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] }
  const expression = `Object{spec: Object.spec{
    containers: object.spec.containers.map(one, has(one.livenessProbe), Object.spec.containers{
      name: one.name,
      livenessProbe: Object.spec.containers.livenessProbe{periodSeconds: 30, timeoutSeconds: 30}
    })
  }}`

  const spec = {
    matchConstraints: { resourceRules: [rule] },
    reinvocationPolicy: 'Never',
    mutations: [{ patchType: 'ApplyConfiguration', applyConfiguration: { expression } }],
  }

  const binding = { policyName: metadata.name }
  await node.apply(
    { apiVersion, kind: 'MutatingAdmissionPolicy', metadata, spec },
    { apiVersion, kind: 'MutatingAdmissionPolicyBinding', metadata, spec: binding },
  )
}

/** Serves Keelson's chart, the named ones and Cozystack's Git repository at MIRROR. */
export async function startMirror(
  node: TestNode,
  names: readonly string[],
  resources: AsyncDisposableStack,
): Promise<ChartRepository> {
  const { directory, root } = node
  const charts = await Promise.all(names.map((name) => copyChart(name, directory)))
  charts.push(join(import.meta.dirname, '../../../deploy/kubernetes'))

  const mirror = resources.use(await startChartRepository(charts, await commitCharts(directory)))

  // A Unix socket is reachable from both networks.
  const path = join(directory, 'mirror.sock')
  const outside = relay({ path }, { host: '127.0.0.1', port: Number(new URL(mirror.address).port) })
  resources.defer(() => void outside.close())

  const { hostname, port } = new URL(MIRROR)
  const listen = `TCP-LISTEN:${port},bind=${hostname},fork,reuseaddr`
  const inside = startContainer({
    program: join(import.meta.dirname, '../node/ctl'),
    args: [root, 'net', 'socat', listen, `UNIX-CONNECT:${path}`],
    environment: {},
    log: join(directory, 'mirror.log'),
  })

  resources.defer(() => inside.stop())
  return mirror
}

/** Creates a Git repository with the packages of KEELSON_CHARTS, which need not be a clone. */
async function commitCharts(parent: string): Promise<string> {
  const repository = join(parent, 'cozystack.git')
  const env = { GIT_DIR: repository, GIT_WORK_TREE: '.' }
  const git = (...args: readonly string[]) => runCommand('git', args, { cwd: CHARTS, env })
  await git('init')
  await git('config', 'pack.window', '0')
  await git('config', 'core.compression', '1')
  await git('add', '--force', 'packages')
  await git('-c', 'user.name=test', '-c', 'user.email=test@example.org', 'commit', '-qm', 'charts')
  await git('tag', COZYSTACK_TAG)
  return repository
}
