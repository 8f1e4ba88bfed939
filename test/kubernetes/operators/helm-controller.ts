/** Flux's real helm-controller, with a fake source-controller that serves local charts. */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import type { KubeObject } from '@keelson/shared/bundles'
import { startChartRepository } from '../chart-repository.ts'
import { startContainer } from '../containers.ts'
import type { ControlPlane } from '../control-plane.ts'
import { publishedKinds } from '../published-kinds.ts'
import { suppliedPart } from './supplied-parts.ts'

type Cluster = Omit<ControlPlane, 'kill'>

const SOURCES = '/apis/source.toolkit.fluxcd.io/v1'

/** Installs Flux's CRDs and starts the controller. `charts` are directories. */
export async function startHelmController(
  cluster: Cluster,
  charts: readonly string[],
): Promise<AsyncDisposable> {
  const { directory, kubeconfig, kubectl } = cluster
  await using resources = new AsyncDisposableStack()
  const { address } = resources.use(await startChartRepository(charts))
  const files = ['-f', suppliedPart('helmreleases.yaml'), ...(await publishedKinds('flux-source'))]
  await kubectl('apply', '--server-side', ...files)
  await kubectl('wait', '--for=condition=Established', '--timeout=5m', ...files)
  const controller = startContainer({
    program: suppliedPart('helm-controller'),
    args: [
      '--metrics-addr=127.0.0.1:0',
      '--health-addr=127.0.0.1:0',
      '--requeue-dependency=5s',
      '--graceful-shutdown-timeout=1s',
    ],
    environment: { KUBECONFIG: kubeconfig, HOME: directory },
    log: join(directory, 'helm-controller.log'),
  })
  resources.defer(() => controller.stop())
  const stop = new AbortController()
  const serving = publishArtifacts(cluster, address, stop.signal)
  resources.defer(() => {
    stop.abort()
    return serving
  })
  return resources.move()
}

/** Gives each HelmChart the artifact with its name and version. */
async function publishArtifacts(
  { ask }: Cluster,
  address: string,
  signal: AbortSignal,
): Promise<void> {
  while (!signal.aborted) {
    const { items = [] } = (await ask('GET', `${SOURCES}/helmcharts`)).body
    for (const { metadata, spec, status } of items) {
      if (status?.observedGeneration === metadata.generation) continue
      const path = `${SOURCES}/namespaces/${metadata.namespace}/helmcharts/${metadata.name}/status`
      await ask('PATCH', path, { status: await statusOf(address, spec, metadata.generation) })
    }
    await delay(2_000)
  }
}

async function statusOf(
  address: string,
  { chart, version }: KubeObject,
  observedGeneration: number,
): Promise<object> {
  const path = `${chart}-${version}.tgz`
  const url = `${address}/${path}`
  const response = await fetch(url)
  const digest = `sha256:${hash('sha256', await response.bytes())}`
  const time = new Date().toISOString()
  const ready = {
    type: 'Ready',
    status: response.ok ? 'True' : 'False',
    reason: 'Fetched',
    message: `${path}: ${response.statusText}`,
    lastTransitionTime: time,
    observedGeneration,
  }
  const artifact = { digest, path, url, revision: version, lastUpdateTime: time }
  return { observedGeneration, conditions: [ready], artifact }
}
