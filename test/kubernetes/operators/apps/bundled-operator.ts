/** Installs an operator from the bundles' chart and values, with its RBAC and webhooks. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  loadBundle,
  NO_BUNDLE_OPTIONS,
  prerequisiteObjects,
  selectComponents,
} from '@keelson/shared/bundles'
import { parse, stringify } from 'yaml'
import type { ImageSpec, TestNode } from '../../node/index.ts'
import { applyDocuments, fieldOf, renderChart } from '../chart-installer.ts'
import { copyChart } from '../local-charts.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { installCertificateKinds, issueCertificates } from './cert-manager.ts'

const BUNDLES = join(import.meta.dirname, '../../../../bundles')
const SETTINGS = { 'root-host': 'example.org', 'cluster-domain': 'cluster.local' }
/** Kinds of components that the node lacks, and the Jobs of upgrade hooks. */
const OMITTED = /^(Job|ServiceMonitor|VerticalPodAutoscaler|VM\w+)$/
/** The node's API server has no WatchList, which crashes redis-operator with a recent client-go. */
const NO_WATCH_LIST = { name: 'KUBE_FEATURE_WatchListClient', value: 'false' }

/** An image with one program from KEELSON_PARTS. */
export function partImage(name: string, part: string, path = '/manager'): ImageSpec {
  return { name, files: { [path]: suppliedPart(part) }, entrypoint: [path], user: 65532 }
}

function select(name: string, settings: Readonly<Record<string, string>> = {}) {
  const bundle = loadBundle('paas-full', (one) => readFileSync(`${BUNDLES}/${one}.yaml`, 'utf8'))
  const selected = selectComponents(bundle, {
    ...NO_BUNDLE_OPTIONS,
    settings: { ...SETTINGS, ...settings },
  }).find((one) => one.component.release === name)!

  return { bundle, selected }
}

/** Creates the namespace of a component of `paas-full`, and renders its chart. */
export async function renderComponent(
  node: TestNode,
  name: string,
  settings?: Readonly<Record<string, string>>,
): Promise<{ readonly cluster: TestNode; readonly documents: readonly string[] }> {
  const { bundle, selected } = select(name, settings)
  const { component, patches, values } = selected
  const { chart, ignore, namespace } = component
  const [, ...prerequisites] = prerequisiteObjects(bundle, [selected])
  await node.apply(...prerequisites)

  const directory = await copyChart(chart, node.directory, ignore)

  // Concurrent installations each need their own working files.
  const cluster = { ...node, directory }
  const all = await renderChart(cluster, { directory, name, namespace, patches, values })
  return { cluster, documents: all.filter((document) => !OMITTED.test(fieldOf(document, 'kind'))) }
}

/** Installs a component of `paas-full`, unless the node has it. Its images must be there. */
export async function installComponent(
  node: TestNode,
  name: string,
  isWanted: (document: string) => boolean = () => true,
): Promise<void> {
  const { namespace } = select(name).selected.component
  const markers = `/api/v1/namespaces/${namespace}/configmaps`
  const marker = `${name}-installed`
  if ((await node.ask('GET', `${markers}/${marker}`)).status === 200) return

  await installCertificateKinds(node)

  const { cluster, documents: rendered } = await renderComponent(node, name)
  const documents = rendered.filter(isWanted).map(relaxDeployment)
  await applyDocuments(cluster, namespace, documents)

  const certificates = await issueCertificates(node, namespace)
  for (const document of documents) {
    if (!fieldOf(document, 'kind').endsWith('WebhookConfiguration')) continue

    if (!document.includes('cert-manager.io/inject-ca-from')) {
      await node.apply(parse(document))
      continue
    }

    const object = parse(document)
    const [, source] = object.metadata.annotations['cert-manager.io/inject-ca-from'].split('/')
    for (const { clientConfig } of object.webhooks) {
      clientConfig.caBundle = certificates.get(source)!['ca.crt']
    }

    await node.apply(object)
  }

  await node.kubectl('rollout', 'status', 'deployment', '-n', namespace, '--timeout=10m')
  await node.ask('POST', markers, { metadata: { name: marker } })
}

/** Removes image digests, and the limits and probes that a busy machine fails. */
function relaxDeployment(document: string): string {
  if (fieldOf(document, 'kind') !== 'Deployment') return document

  const deployment = parse(document)
  for (const container of deployment.spec.template.spec.containers) {
    container.image = container.image.split('@')[0]
    container.env = [...(container.env ?? []), NO_WATCH_LIST]
    container.resources = {}
    container.livenessProbe = undefined
    if (container.readinessProbe) container.readinessProbe.timeoutSeconds = 30
  }

  return stringify(deployment)
}
