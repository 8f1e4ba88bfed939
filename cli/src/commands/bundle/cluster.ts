/**
 * Reads the Kubernetes and Flux objects needed to plan the installation of a bundle (a set of
 * platform Helm charts).
 */
import type { BundleClusterState, KubeObject } from '@keelson/shared/bundles'
import type { Kubectl } from '../../kubectl/index.ts'

/** What Flux is given, and charts, which say why one cannot be had. */
export const FLUX_KINDS = [
  'helmreleases.helm.toolkit.fluxcd.io',
  ...['helmrepositories', 'gitrepositories', 'helmcharts'].map(
    (plural) => `${plural}.source.toolkit.fluxcd.io`,
  ),
]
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
    drivers,
    nodes: nodes.map(({ metadata, status }) => ({
      name: metadata.name,
      isReady: status.conditions.some(
        (one: { readonly type: string; readonly status: string }) =>
          one.type === 'Ready' && one.status === 'True',
      ),
      system: status.nodeInfo.osImage,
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
