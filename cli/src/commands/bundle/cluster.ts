/**
 * Reads the Kubernetes and Flux objects needed to plan the installation of a bundle (a set of
 * platform Helm charts).
 */
import type { BundleClusterState, KubeObject } from '@keelson/shared/bundles'
import type { Kubectl } from '../../kubectl/index.ts'

const HELM_RELEASES = 'helmreleases.helm.toolkit.fluxcd.io'
/** What Flux is given, and charts, which say why one cannot be had. */
export const FLUX_KINDS = [
  HELM_RELEASES,
  ...['helmrepositories', 'gitrepositories', 'helmcharts'].map(
    (plural) => `${plural}.source.toolkit.fluxcd.io`,
  ),
]
/** This CRD came with Flux 2.7. */
const EXTERNAL_ARTIFACTS = 'externalartifacts.source.toolkit.fluxcd.io'
const INSTALLED = '{range .items[*]}{.metadata.namespace}/{.metadata.labels.name}{"\\n"}{end}'

const linesOf = (text: string) => text.split('\n').filter((line) => line !== '')

/** Names of all objects of a kind that the whole cluster has. */
async function namesOf(kubectl: Kubectl, kind: string): Promise<readonly string[]> {
  // Each as "kind.group/name".
  const lines = linesOf(await kubectl.run('get', kind, '--output', 'name'))
  return lines.map((line) => line.slice(line.indexOf('/') + 1))
}

const DEFINITIONS = 'customresourcedefinitions'

/** Reads all that a plan needs. */
export async function readCluster(kubectl: Kubectl): Promise<BundleClusterState> {
  const [version, nodes, definitions, services, drivers, installed, plain] = await Promise.all([
    kubectl.run('version', '--output', 'json'),
    kubectl.list(['nodes']),
    namesOf(kubectl, DEFINITIONS),
    namesOf(kubectl, 'apiservices'),
    namesOf(kubectl, 'csidrivers'),
    // Their content should not be read here.
    kubectl.run(
      'get',
      'secrets',
      '--all-namespaces',
      '--selector',
      'owner=helm,status=deployed',
      '--output',
      `jsonpath=${INSTALLED}`,
    ),
    kubectl.list(['namespaces', 'configmaps'], '--selector', 'keelson.io/bundle'),
  ])

  return {
    apis: new Set([...definitions, ...services].map((name) => name.slice(name.indexOf('.') + 1))),
    version: JSON.parse(version).serverVersion.gitVersion,
    isFluxOld: definitions.includes(HELM_RELEASES) && !definitions.includes(EXTERNAL_ARTIFACTS),
    drivers,
    nodes: nodes.map((node) => ({
      name: node.metadata.name,
      isReady: hasCondition(node, 'Ready'),
      system: node.status.nodeInfo.osImage,
    })),
    installed: new Set(linesOf(installed)),
    objects: [...plain, ...(await readFlux(kubectl, definitions))],
  }
}

/** What Flux has; nothing where it is not. */
export async function readFlux(
  kubectl: Kubectl,
  definitions?: readonly string[],
): Promise<readonly KubeObject[]> {
  const known = definitions ?? (await namesOf(kubectl, DEFINITIONS))
  const kinds = FLUX_KINDS.filter((kind) => known.includes(kind))
  return kinds.length === 0 ? [] : kubectl.list(kinds)
}

function hasCondition({ status }: KubeObject, type: string): boolean {
  const conditions: readonly Readonly<Record<string, string>>[] = status?.conditions ?? []
  return conditions.some((one) => one.type === type && one.status === 'True')
}

/** The pods in the namespaces of these components. */
export async function readPods(
  kubectl: Kubectl,
  components: readonly { readonly namespace: string }[],
): Promise<readonly KubeObject[]> {
  const pods: KubeObject[] = []
  for (const namespace of new Set(components.map((one) => one.namespace))) {
    const text = await kubectl.run('get', 'pods', '--namespace', namespace, '--output', 'json')
    pods.push(...JSON.parse(text).items)
  }

  return pods
}
