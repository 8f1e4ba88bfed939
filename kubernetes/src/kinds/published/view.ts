/**
 * Defines how a Keelson resource appears as a Kubernetes object: its CRD, fields and kubectl
 * columns.
 */
import { formatSize } from '@keelson/shared/model'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { Cluster } from '../../cluster/index.ts'
import type { Mirror, Resource } from '../../mirror/index.ts'

/** One published field of each record. */
export interface PublishedField {
  readonly type: 'integer' | 'string'
  /** For `kubectl explain`. */
  readonly description: string
  /** Head of its column; without one it has none. */
  readonly column?: string
  /** Whether the column shows only with `-o wide`. */
  readonly wide?: boolean
}

/** A kind of record as a kind of object. */
export interface View<T extends Resource, Name extends string = string> {
  readonly kind: ObjectKind
  readonly description: string
  readonly shortNames?: readonly string[]
  readonly fields: Readonly<Record<Name, PublishedField>>
  recordsOf(cluster: Cluster): Mirror<T>
  /** Name of the object for the record of this key. */
  nameFor(key: string): string
  /** A record's published fields; empty strings are omitted. */
  show(record: T): Readonly<Record<Name, number | string>>
}

const GROUP = 'keelson.io'
const VERSION = 'v1alpha1'

/** A kind of ours for the whole cluster. */
export function clusterScopedKind(kind: string, plural: string): ObjectKind {
  return { apiVersion: `${GROUP}/${VERSION}`, kind, plural }
}

/** Where definitions of kinds are. */
export const CRD_KIND: ObjectKind = {
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  plural: 'customresourcedefinitions',
}

/** The label that says an object is ours to change and to remove. */
export const MANAGED_BY_LABEL = { 'app.kubernetes.io/managed-by': 'keelson' }

/** The kind's CustomResourceDefinition. */
export function buildCrd<T extends Resource, Name extends string>(view: View<T, Name>): KubeObject {
  const { description, fields, kind, shortNames = [] } = view
  const entries = Object.entries<PublishedField>(fields)
  const properties = Object.fromEntries(
    entries.map(([name, { description, type }]) => [
      name,
      { description, type, ...(type === 'integer' && { format: 'int64' }) },
    ]),
  )

  const columns = entries.flatMap(([name, { column, type, wide }]) =>
    column ? [{ name: column, type, jsonPath: `.status.${name}`, priority: wide ? 1 : 0 }] : [],
  )

  const age = { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' }
  const status = {
    description: 'Status last reported by the coordinator.',
    type: 'object',
    properties,
  }

  const version = {
    name: VERSION,
    served: true,
    storage: true,
    additionalPrinterColumns: [...columns, age],
    schema: { openAPIV3Schema: { description, type: 'object', properties: { status } } },
  }

  const singular = kind.kind.toLowerCase()
  const names = { kind: kind.kind, plural: kind.plural, singular, shortNames }
  return {
    metadata: { name: `${kind.plural}.${GROUP}`, labels: MANAGED_BY_LABEL },
    spec: {
      group: GROUP,
      scope: 'Cluster',
      versions: [version],
      names: { ...names, categories: ['keelson'] },
    },
  }
}

/** The object that shows a record. */
export function buildPublishedObject<T extends Resource>(view: View<T>, key: string, record: T) {
  const told = Object.entries(view.show(record)).filter(([, value]) => value !== '')
  return {
    metadata: { name: view.nameFor(key), labels: { ...record.meta?.labels, ...MANAGED_BY_LABEL } },
    status: Object.fromEntries(told),
  }
}

/** A size as Kubernetes writes it: "10Gi", "1.5Ti". */
export function formatQuantity(bytes: bigint | number): string {
  return formatSize(Number(bytes)).replace(/ (B|(.i)B)$/, '$2')
}
