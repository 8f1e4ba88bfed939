/** The charts of the bundle `platform`, and a stand-in for Flux unless KEELSON_PARTS has it. */
import { setTimeout as delay } from 'node:timers/promises'
import type { KubeObject } from '@keelson/shared/bundles'
import { quoteShellWord } from '@keelson/shared/exec'
import { type ChartRepository, startChartRepository } from '../kubernetes/chart-repository.ts'
import { suppliedFluxImages } from '../kubernetes/operators/flux.ts'
import { copyChart } from '../kubernetes/operators/local-charts.ts'
import { RELEASES } from '../kubernetes/releases.ts'

interface Server {
  ok(script: string): Promise<string>
}

const TOOLS =
  'export HOME=/root KUBECONFIG=/etc/kubernetes/admin.conf PATH=/opt/keelson-kubernetes/bin:$PATH'
const SOURCES = {
  ExternalArtifact: 'externalartifacts',
  GitRepository: 'gitrepositories',
  HelmChart: 'helmcharts',
  HelmRepository: 'helmrepositories',
}
const hasFlux = suppliedFluxImages().length > 0

function chartOf(name: string, version: string, objects: readonly object[]) {
  const files = {
    'Chart.yaml': JSON.stringify({ apiVersion: 'v2', name, version }),
    'templates/all.yaml': objects.map((one) => JSON.stringify(one)).join('\n---\n'),
  }
  return { name, files }
}

/** Also serves a chart with one ConfigMap in place of the optional `mongodb-operator`. */
export async function servePlatformCharts(directory: string): Promise<ChartRepository> {
  const group = 'source.toolkit.fluxcd.io'
  const versions = [{ ...RELEASES.spec.versions[0], name: 'v1' }]
  const sources = Object.entries(SOURCES).map(([kind, plural]) => ({
    ...RELEASES,
    metadata: { name: `${plural}.${group}` },
    spec: { ...RELEASES.spec, group, names: { kind, plural }, versions },
  }))
  const flux = [
    chartOf('flux-operator', '0.50.0', sources),
    chartOf('flux-instance', '0.50.0', [RELEASES]),
  ]
  const real = ['metallb', 'cloudnative-pg', ...(hasFlux ? flux.map(({ name }) => name) : [])]

  return startChartRepository([
    ...(await Promise.all(real.map((name) => copyChart(name, directory)))),
    ...(hasFlux ? [] : flux),
    chartOf('psmdb-operator', '1.22.0', [
      { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'installed' } },
    ]),
  ])
}

/** Installs each HelmRelease with the server's Helm until `command` ends. */
export async function withFlux<T>(server: Server, command: Promise<T>): Promise<T> {
  const ended = Promise.allSettled([command])

  while (!hasFlux && !(await Promise.race([ended, delay(10_000)]))) {
    const text = await server.ok(
      `${TOOLS}; kubectl get helmreleases,helmrepositories -A -o json || true`,
    )
    const objects: KubeObject[] = text ? JSON.parse(text).items : []
    for (const one of objects) {
      if (one.kind === 'HelmRelease' && !one.status) await install(server, one, objects)
    }
  }
  return command
}

async function install(
  server: Server,
  { metadata, spec }: KubeObject,
  objects: readonly KubeObject[],
): Promise<void> {
  const { chart, sourceRef, version } = spec.chart.spec
  const { url } = objects.find((one) => one.metadata.name === sourceRef.name)!.spec
  const from = url.startsWith('oci:') ? `${url}/${chart} --plain-http` : `${chart} --repo ${url}`
  const status = { conditions: [{ type: 'Ready', status: 'True' }] }

  await server.ok(`set -e; ${TOOLS}
    printf %s ${quoteShellWord(JSON.stringify(spec.values ?? {}))} |
      helm upgrade --install ${spec.releaseName} ${from} --version ${version} \\
        -n ${metadata.namespace} -f - --wait
    kubectl patch helmrelease ${metadata.name} -n ${metadata.namespace} --subresource status \\
      --type merge -p '${JSON.stringify({ status })}'`)
}
