/**
 * Cluster API and its providers in pods, from the manifests in the bundle's charts, with their RBAC
 * and webhooks. The test applies them in place of the Cluster API operator.
 */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { addImage, type TestNode } from '../../node/index.ts'
import { partImage } from '../apps/bundled-operator.ts'
import { issueCertificate } from '../apps/cloudnative-pg.ts'
import { eventually } from '../apps/tenant.ts'
import { applyDocuments, documentsOf, fieldOf } from '../chart-installer.ts'
import { CHARTS } from '../local-charts.ts'

/** The manifest of each program in KEELSON_PARTS. */
export const PROVIDERS: Readonly<Record<string, string>> = {
  'capi-core': 'capi-providers-core/files/core-components.yaml',
  'capi-bootstrap': 'capi-providers-bootstrap/files/bootstrap-components.yaml',
  'capi-cpprovider': 'capi-providers-cpprovider/files/control-plane-components.yaml',
  'capi-infraprovider': 'capi-providers-infraprovider/files/infrastructure-components.yaml',
}
/** A variable of clusterctl with its default. */
const VARIABLE = /\$\{\w+:=([^}]*)\}/g
/** Nothing uses the older API versions, so the CRDs need no conversion webhook. */
const CONVERSION = /^ {2}conversion:\n(?: {4}.*\n)+/gm

/** Installs the providers that the node lacks. Kamaji's kinds must exist. */
export async function installClusterApi(node: TestNode): Promise<void> {
  const deployments: string[] = []
  for (const [part, file] of Object.entries(PROVIDERS)) {
    const text = await readFile(join(CHARTS, 'packages/system', file), 'utf8')
    const documents = documentsOf(text.replace(VARIABLE, '$1').replace(CONVERSION, ''))
    deployments.push(await installProvider(node, part, documents))
  }

  for (const path of deployments) {
    await eventually(async () => (await node.ask('GET', path)).body.status.readyReplicas).toEqual(1)
  }
}

/** Returns the path of the provider's Deployment. */
async function installProvider(
  node: TestNode,
  part: string,
  documents: readonly string[],
): Promise<string> {
  const ofKind = (pattern: RegExp): string[] =>
    documents.filter((document) => pattern.test(fieldOf(document, 'kind')))

  const deployment = parse(ofKind(/^Deployment$/)[0]!)
  const { name, namespace } = deployment.metadata
  const path = `/apis/apps/v1/namespaces/${namespace}/deployments/${name}`
  const [container] = deployment.spec.template.spec.containers
  container.image = container.image.split('@')[0]
  await addImage(node, partImage(container.image, part))
  if ((await node.ask('GET', path)).status === 200) return path

  await node.ask('POST', '/api/v1/namespaces', { metadata: { name: namespace } })

  for (const certificate of ofKind(/^Certificate$/)) {
    const { dnsNames, secretName } = parse(certificate).spec
    // The Service's name is too long for a common name.
    await issueCertificate(node, namespace, secretName, [part, ...dnsNames])
    const secret = await node.ask('GET', `/api/v1/namespaces/${namespace}/secrets/${secretName}`)
    for (const document of ofKind(/WebhookConfiguration$/)) {
      const object = parse(document)
      for (const webhook of object.webhooks) {
        webhook.clientConfig.caBundle = secret.body.data['ca.crt']
        webhook.timeoutSeconds = 30
      }

      await node.ask('POST', `/apis/${object.apiVersion}/${object.kind.toLowerCase()}s`, object)
    }
  }

  // A busy machine loses leases and fails probes.
  container.args = container.args.filter((flag: string) => flag !== '--leader-elect')
  container.resources = {}
  container.livenessProbe = undefined
  container.readinessProbe.timeoutSeconds = 30

  const unchanged = ofKind(/CustomResourceDefinition|Role|Service/)
  await applyDocuments(node, namespace, [...unchanged, stringify(deployment)])
  return path
}
