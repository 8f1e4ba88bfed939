/** Types, keys and API paths common to all Kubernetes objects. */
import { createHash } from 'node:crypto'

/** Where the objects of one kind are. */
export interface ObjectKind {
  /** "v1", or "group/version". */
  readonly apiVersion: string
  readonly kind: string
  /** Name in paths. */
  readonly plural: string
  /** Whether its objects are in namespaces. */
  readonly namespaced?: boolean
}

export const PODS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'Pod',
  plural: 'pods',
  namespaced: true,
}

export const SECRETS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'Secret',
  plural: 'secrets',
  namespaced: true,
}

export const SERVICES: ObjectKind = {
  apiVersion: 'v1',
  kind: 'Service',
  plural: 'services',
  namespaced: true,
}

export const CONFIG_MAPS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'ConfigMap',
  plural: 'configmaps',
  namespaced: true,
}

export const NAMESPACES: ObjectKind = { apiVersion: 'v1', kind: 'Namespace', plural: 'namespaces' }

/** What every object has. */
export interface KubeMeta {
  readonly name: string
  readonly namespace?: string
  readonly uid?: string
  readonly resourceVersion?: string
  readonly generation?: number
  readonly creationTimestamp?: string
  readonly deletionTimestamp?: string
  readonly labels?: Readonly<Record<string, string>>
  readonly annotations?: Readonly<Record<string, string>>
  readonly finalizers?: readonly string[]
  readonly ownerReferences?: readonly OwnerReference[]
}

/** Whose deletion removes the object too. */
export interface OwnerReference {
  readonly apiVersion: string
  readonly kind: string
  readonly name: string
  readonly uid: string
  readonly controller?: boolean
}

/** Makes what has it go with an object of the same namespace. */
export function ownerReference(
  { apiVersion, kind }: ObjectKind,
  { metadata: { name, uid = '' } }: KubeObject,
): OwnerReference {
  return { apiVersion, kind, name, uid, controller: true }
}

/** Stands for something that was written, to see whether it has to be written again. */
export function digestOf(written: unknown): string {
  return createHash('sha256').update(JSON.stringify(written)).digest('hex').slice(0, 16)
}

/** Any object. */
export interface KubeObject {
  readonly apiVersion?: string
  readonly kind?: string
  readonly metadata: KubeMeta
  readonly spec?: unknown
  readonly status?: unknown
}

/** Which object of a kind: "name", or "namespace/name". */
export function keyOf({ metadata: { name, namespace } }: KubeObject): string {
  return namespace === undefined ? name : `${namespace}/${name}`
}

/** Path of an API group's version. The core group has its own prefix. */
export function groupPath(apiVersion: string): string {
  return apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`
}

/** Path of all objects of a kind, or of those in a namespace. */
export function collectionPath({ apiVersion, plural }: ObjectKind, namespace?: string): string {
  const place = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`
  return `${groupPath(apiVersion)}${place}/${plural}`
}

/** Path of one object. */
export function pathOfKey(kind: ObjectKind, key: string): string {
  const [name = '', namespace] = key.split('/').reverse()
  return `${collectionPath(kind, namespace)}/${encodeURIComponent(name)}`
}
