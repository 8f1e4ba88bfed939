/**
 * Other projects' CRDs. They are read from files named `PLURAL.GROUP.yaml` anywhere below the
 * directory KEELSON_CRDS; see test/README.md.
 */
import { globSync, readFileSync } from 'node:fs'
import { basename, resolve } from 'node:path'
import type { ControlPlane } from './control-plane.ts'

const CRDS = process.env.KEELSON_CRDS ?? ''

/** The files with the CRDs of an API group, such as "postgresql.cnpg.io". */
function crdFiles(group: string): readonly string[] {
  if (!CRDS) return []

  return globSync(`**/+([a-z0-9-]).${group}.yaml`, { cwd: CRDS })
    .sort()
    .map((file) => resolve(CRDS, file))
}

/** The YAML text of each CRD of an API group. */
export function readCrds(group: string): readonly string[] {
  return crdFiles(group).map((file) => readFileSync(file, 'utf8'))
}

/** Whether a test must be skipped for lack of an API group's CRDs. Prints the reason. */
export function lacksCrds(test: string, group: string): boolean {
  const isMissing = crdFiles(group).length === 0
  if (isMissing) process.stderr.write(`skipping ${test}: KEELSON_CRDS has no CRDs of ${group}\n`)

  return isMissing
}

/** Installs the CRDs of an API group. */
export async function installCrds({ kubectl }: ControlPlane, group: string): Promise<void> {
  await kubectl('apply', '--server-side', ...crdFiles(group).flatMap((file) => ['-f', file]))
}

/** Kinds whose presence tells the Kubernetes layer which network plugins the cluster has. */
const NETWORK_KINDS = {
  CiliumNetworkPolicy: ['cilium.io/v2', 'ciliumnetworkpolicies', 'cnp', 'Namespaced'],
  CiliumClusterwideNetworkPolicy: [
    'cilium.io/v2',
    'ciliumclusterwidenetworkpolicies',
    'ccnp',
    'Cluster',
  ],
  NetworkAttachmentDefinition: [
    'k8s.cni.cncf.io/v1',
    'network-attachment-definitions',
    'net-attach-def',
    'Namespaced',
  ],
} as const

/** Installs a network plugin's CRD. If it is not supplied, the kind accepts any fields. */
export async function installNetworkKind(
  { apply, kubectl }: ControlPlane,
  kind: keyof typeof NETWORK_KINDS,
): Promise<void> {
  const [apiVersion, plural, shortName, scope] = NETWORK_KINDS[kind]
  const schemaless = schemalessDefinition(apiVersion, kind)
  const name = `${plural}.${schemaless.spec.group}`

  const supplied = crdFiles(schemaless.spec.group).find((file) => basename(file) === `${name}.yaml`)
  if (supplied) {
    await kubectl('apply', '--server-side', '-f', supplied)
    return
  }

  process.stderr.write(`not checking the schema of ${kind}: KEELSON_CRDS has no ${name}\n`)
  await apply({
    ...schemaless,
    metadata: { name },
    spec: { ...schemaless.spec, scope, names: { kind, plural, shortNames: [shortName] } },
  })
}

/** A CRD that accepts any fields, for a kind whose operator does not run. */
export function schemalessDefinition(
  apiVersion: string,
  kind: string,
  openAPIV3Schema: object = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
) {
  const [group = '', version] = apiVersion.split('/')
  const plural = `${kind.toLowerCase().replace(/ry$/, 'rie')}${kind.endsWith('s') ? 'es' : 's'}`
  const annotations = { 'api-approved.kubernetes.io': 'unapproved, for tests' }
  const versions = [{ name: version, served: true, storage: true, schema: { openAPIV3Schema } }]
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}`, annotations },
    spec: { group, names: { kind, plural }, scope: 'Namespaced', versions },
  }
}
