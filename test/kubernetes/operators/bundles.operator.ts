/** What bundles render, taken by Flux's own controllers. */
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { execute } from '../../e2e/cluster.ts'
import { until } from '../../programs/index.ts'
import { type ChartRepository, startChartRepository } from '../chart-repository.ts'
import { type ControlPlane, startControlPlane } from '../control-plane.ts'
import { moduleDirectory } from '../published-kinds.ts'
import { RELEASES } from '../releases.ts'
import { startFlux, startRegistry } from './flux.ts'
import { lacksParts } from './supplied-parts.ts'

const KEELSON = fileURLToPath(new URL('../../../keelson', import.meta.url))
const METALLB = 'go.universe.tf/metallb@v0.16.1'

let kubernetes: ControlPlane
let flux: AsyncDisposable
let charts: ChartRepository
beforeAll(async () => {
  kubernetes = await startControlPlane()
  await kubernetes.apply(RELEASES)
  flux = await startFlux(kubernetes)
  charts = await startChartRepository([join(await moduleDirectory(METALLB), 'charts/metallb')])
})
afterAll(async () => {
  await flux?.[Symbol.asyncDispose]()
  await charts?.[Symbol.asyncDispose]()
  await kubernetes?.[Symbol.asyncDispose]()
})

/** Waits until an object says that it is ready. */
const ready = (...object: readonly string[]) =>
  kubernetes.kubectl('wait', '--for=condition=Ready', '--timeout=120s', ...object)

const isSkipped = lacksParts('bundle render', 'source-controller', 'kustomize-controller')

it.skipIf(isSkipped)('applies a whole platform, and finds its charts at the mirror', async () => {
  const mirror = ['--mirror', charts.address]
  const line = ['bundle', 'render', 'paas-full', '--set', 'root-host=example.org', ...mirror]
  const rendered = await execute(KEELSON, line, { PATH: process.env.PATH ?? '' })
  expect(rendered.stderr).toBe('')
  await using registry = await startRegistry(rendered.stdout)
  const metadata = { name: 'platform', namespace: 'default' }
  await kubernetes.apply(
    {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: 'OCIRepository',
      metadata,
      spec: { interval: '1h', url: registry.address, insecure: true, ref: { tag: 'v1' } },
    },
    {
      apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
      kind: 'Kustomization',
      metadata,
      spec: {
        interval: '1h',
        prune: false,
        path: './',
        sourceRef: { kind: 'OCIRepository', name: 'platform' },
      },
    },
  )
  await ready('kustomization/platform')
  const releases = JSON.parse(await kubernetes.kubectl('get', 'helmreleases', '-A', '-o', 'json'))
  expect(releases.items.length).toBeGreaterThan(35)

  // As helm-controller would.
  const { spec } = releases.items.find(
    (release: { readonly metadata: { readonly name: string } }) =>
      release.metadata.name === 'metallb',
  )
  const { sourceRef, ...chart } = spec.chart.spec
  await kubernetes.apply({
    apiVersion: 'source.toolkit.fluxcd.io/v1',
    kind: 'HelmChart',
    metadata: { name: 'metallb', namespace: sourceRef.namespace },
    spec: { ...chart, interval: '1h', sourceRef: { kind: sourceRef.kind, name: sourceRef.name } },
  })
  await ready('helmchart/metallb', '--namespace', sourceRef.namespace)
  await until('the repositories', async () => {
    const { items } = JSON.parse(
      await kubernetes.kubectl('get', 'helmrepositories', '-A', '-o', 'json'),
    )
    const plain = items.filter(
      (one: { readonly spec: { readonly type?: string } }) => !one.spec.type,
    )
    expect(plain.length).toBeGreaterThan(10)
    const isReady = (one: { readonly status?: { readonly conditions?: readonly object[] } }) =>
      JSON.stringify(one.status?.conditions ?? []).includes('"status":"True","type":"Ready"')
    return plain.every(isReady) || undefined
  })
})
