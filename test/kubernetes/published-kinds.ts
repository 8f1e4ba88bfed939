/** Definitions of operators, from the packages that their makers publish. */
import { execFile } from 'node:child_process'
import { readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import type { Definition } from '@keelson/shared/apps'
import { parse } from 'yaml'

/** Go modules, and where in them the definitions are. */
const MODULES = {
  'cert-manager': ['github.com/cert-manager/cert-manager@v1.21.3', 'deploy/crds'],
  clickhouse: [
    'github.com/altinity/clickhouse-operator@v0.0.0-20260924113527-82498653e845',
    'deploy/operator/parts',
  ],
  'cloudnative-pg': ['github.com/cloudnative-pg/cloudnative-pg@v1.30.2', 'config/crd/bases'],
  'cluster-api': ['sigs.k8s.io/cluster-api@v1.14.2', 'core/config/crd/bases'],
  'cluster-api-kubeadm': ['sigs.k8s.io/cluster-api@v1.14.2', 'bootstrap/kubeadm/config/crd/bases'],
  'flux-kustomize': ['github.com/fluxcd/kustomize-controller@v1.9.6', 'config/crd/bases'],
  'flux-source': ['github.com/fluxcd/source-controller@v1.9.6', 'config/crd/bases'],
} as const

/** An operator whose definitions are in a Go module. */
export type Operator = keyof typeof MODULES
/** All of them. */
export const OPERATORS = Object.keys(MODULES) as readonly Operator[]

/** Directory of a Go module, such as "sigs.k8s.io/cluster-api@v1.14.2". */
export async function moduleDirectory(module: string): Promise<string> {
  const { stdout } = await promisify(execFile)('go', ['mod', 'download', '-json', module])
  return (JSON.parse(stdout) as { readonly Dir: string }).Dir
}

/** File with the definition of a kind of Cilium, by its plural. */
export async function ciliumKind(plural: string): Promise<string> {
  const directory = await moduleDirectory('github.com/cilium/cilium@v1.19.5')
  return join(directory, `pkg/k8s/apis/cilium.io/client/crds/v2/${plural}.yaml`)
}

/** The module of an operator with its version, such as "sigs.k8s.io/cluster-api@v1.14.2". */
export function versionOf(operator: Operator): string {
  return MODULES[operator][0]
}

async function filesOf(operator: Operator): Promise<readonly string[]> {
  const [module, path] = MODULES[operator]
  const directory = join(await moduleDirectory(module), path)
  const files = (await readdir(directory)).filter((file) => file.endsWith('.yaml'))
  return files.filter((file) => file !== 'kustomization.yaml').map((file) => join(directory, file))
}

/** The definitions of an operator as arguments of `kubectl apply`. */
export async function publishedKinds(operator: Operator): Promise<readonly string[]> {
  return (await filesOf(operator)).flatMap((file) => ['-f', file])
}

/** The definitions of some kinds; those of others are not even parsed, which would take long. */
export async function publishedDefinitions(
  operator: Operator,
  kinds: ReadonlySet<string>,
): Promise<readonly Definition[]> {
  const files = await filesOf(operator)
  const texts = await Promise.all(files.map((file) => readFile(file, 'utf8')))
  return texts
    .flatMap((text) => text.split(/^---$/m))
    .filter((text) => kinds.has(/^ {4}kind: (\w+)$/m.exec(text)?.[1] ?? ''))
    .map((text) => parse(text) as Definition)
}

/** A CRD that accepts any fields, for a kind whose operator does not run. */
export function schemalessDefinition(
  apiVersion: string,
  kind: string,
  openAPIV3Schema: object = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
) {
  const [group, version] = apiVersion.split('/')
  const plural = `${kind.toLowerCase()}${kind.endsWith('s') ? 'es' : 's'}`
  const annotations = { 'api-approved.kubernetes.io': 'unapproved, for tests' }
  const versions = [{ name: version, served: true, storage: true, schema: { openAPIV3Schema } }]
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations },
    spec: { group, names: { kind, plural }, scope: 'Namespaced', versions },
  }
}
