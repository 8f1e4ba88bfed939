/** The bundles' VictoriaMetrics operator and Fluent Bit, and the images of a Monitoring app. */
import { addImage, type ImageSpec, type TestNode } from '../../node/index.ts'
import { schemalessDefinition } from '../../published-kinds.ts'
import { installComponent, partImage } from '../apps/bundled-operator.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { installDatabaseKind, reportStatus, startWebServer } from './stand-ins.ts'

const GRAFANA = 'grafana.integreatly.org/v1beta1'
const GRAFANA_KINDS = ['Grafana', 'GrafanaDashboard', 'GrafanaDatasource']
const VICTORIA_IMAGES = {
  'vm-operator': 'operator:v0.68.4',
  'vm-config-reloader': 'operator:config-reloader-v0.68.4',
  'victoria-logs': 'victoria-logs:v1.47.0',
  vmagent: 'vmagent:v1.136.0',
  vmalert: 'vmalert:v1.136.0',
  vminsert: 'vminsert:v1.136.0-cluster',
  vmselect: 'vmselect:v1.136.0-cluster',
  vmstorage: 'vmstorage:v1.136.0-cluster',
}

/** The files that the stack needs in KEELSON_PARTS. */
export const MONITORING_PARTS: readonly string[] = [...Object.keys(VICTORIA_IMAGES), 'fluent-bit']

const RELOAD_ON_CHANGE = `while sleep 5; do
  current=$(cat /watch/*/* | md5sum)
  [ "$current" = "$loaded" ] ||
    { wget -qO- --post-data={} http://127.0.0.1:2020/api/v2/reload && loaded=$current; }
done`

const ALERTMANAGER: ImageSpec = {
  name: 'docker.io/prom/alertmanager:v0.31.0',
  suite: 'trixie',
  debian: ['prometheus-alertmanager'],
  entrypoint: ['prometheus-alertmanager'],
  user: 65534,
}

const FLUENT_BIT_IMAGES: readonly ImageSpec[] = [
  {
    name: 'cr.fluentbit.io/fluent/fluent-bit:3.2.8',
    debian: ['libssl3'],
    files: { '/fluent-bit/bin/fluent-bit': suppliedPart('fluent-bit') },
    script: 'mkdir fluent-bit/etc && touch fluent-bit/etc/parsers.conf',
  },
  {
    name: 'ghcr.io/jimmidyson/configmap-reload:v0.14.0',
    entrypoint: ['sh', '-c', RELOAD_ON_CHANGE],
  },
]

/** Installs VictoriaMetrics' operator and images, and the kinds of Grafana's operator. */
export async function installMonitoringStack(node: TestNode): Promise<void> {
  // With a recent client-go, the config reloader would wait forever for a WatchList's bookmark.
  const env = { KUBE_FEATURE_WatchListClient: 'false' }
  for (const [part, name] of Object.entries(VICTORIA_IMAGES)) {
    await addImage(node, { ...partImage(`docker.io/victoriametrics/${name}`, part), env, user: 0 })
  }

  await addImage(node, ALERTMANAGER)
  await installDatabaseKind(node)
  await node.apply(...GRAFANA_KINDS.map((kind) => schemalessDefinition(GRAFANA, kind)))
  await installComponent(node, 'victoria-metrics-operator')
}

/** Installs Fluent Bit without the other monitoring agents. */
export async function installFluentBit(node: TestNode): Promise<void> {
  for (const image of FLUENT_BIT_IMAGES) await addImage(node, image)
  await installComponent(node, 'monitoring-agents', (document) =>
    document.includes('app.kubernetes.io/name: fluent-bit'),
  )
}

/** Stands in for Grafana and its operator. */
export async function simulateGrafana(node: TestNode, namespace: string): Promise<void> {
  const path = `/apis/${GRAFANA}/namespaces/${namespace}/grafanas/monitoring`
  await reportStatus(node, path, { stageStatus: 'success' })
  await startWebServer(node, namespace, 'monitoring-deployment', '')
}
