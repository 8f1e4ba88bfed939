/** Builds the CustomResourceDefinitions of the Cozystack-compatible API groups. */
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'

/** The API group of tenants' apps. */
export const APPS_GROUP = 'apps.cozystack.io'
/** The API group of tenants' network settings. */
export const SDN_GROUP = 'sdn.cozystack.io'
const VERSION = 'v1alpha1'

/** A kind of one of the groups; its objects are in namespaces. */
export function appKind(kind: string, plural: string, group = APPS_GROUP): ObjectKind {
  return { apiVersion: `${group}/${VERSION}`, kind, plural, namespaced: true }
}

/** A structural schema, as CustomResourceDefinitions have them. */
export interface Schema {
  readonly description?: string
  readonly type?: 'array' | 'boolean' | 'integer' | 'number' | 'object' | 'string'
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
  readonly additionalProperties?: Schema
  readonly default?: unknown
  readonly enum?: readonly string[]
  readonly required?: readonly string[]
  readonly format?: string
  readonly minimum?: number
  readonly maxItems?: number
  readonly maxLength?: number
  readonly minLength?: number
  readonly pattern?: string
  readonly [extension: `x-kubernetes-${string}`]: unknown
}

/** A column of `kubectl get`. */
export interface PrinterColumn {
  readonly name: string
  readonly type: 'date' | 'integer' | 'string'
  readonly jsonPath: string
  /** 1 shows it with `-o wide` only. */
  readonly priority?: 0 | 1
}

/** Where a column finds a field of the condition Ready. */
export function readyPath(field: 'message' | 'status'): string {
  return `.status.conditions[?(@.type=="Ready")].${field}`
}

/** A kind with what is to be known of it. */
export interface AppDefinition {
  readonly kind: ObjectKind
  readonly description: string
  readonly shortNames?: readonly string[]
  /** The age follows them. */
  readonly columns: readonly PrinterColumn[]
  /** Fields of the spec; others are kept at every level, because Cozystack keeps them. */
  readonly spec: Readonly<Record<string, Schema>>
  /** What holds for the spec as a whole, such as its default. */
  readonly specRules?: Schema
  /** Fields of the status beside `conditions` and `observedGeneration`. */
  readonly status: Readonly<Record<string, Schema>>
  /** What must hold for the whole object, in CEL. */
  readonly rules?: readonly { readonly rule: string; readonly message: string }[]
}

const CONDITION: Schema = {
  type: 'object',
  required: ['type', 'status'],
  properties: {
    type: { type: 'string', description: 'Condition type, such as "Ready".' },
    status: {
      type: 'string',
      enum: ['True', 'False', 'Unknown'],
      description: 'Status of the condition.',
    },
    reason: { type: 'string', description: 'Machine-readable reason.' },
    message: { type: 'string', description: 'Human-readable explanation.' },
    lastTransitionTime: {
      type: 'string',
      format: 'date-time',
      description: 'Time of the last status change.',
    },
    observedGeneration: {
      type: 'integer',
      format: 'int64',
      description: 'The metadata.generation that the condition refers to.',
    },
  },
}

/** A schema that keeps what it does not know: kubectl would refuse it otherwise. */
function keeping(schema: Schema): Schema {
  const { additionalProperties, items, properties } = schema
  return {
    ...schema,
    ...(additionalProperties && { additionalProperties: keeping(additionalProperties) }),
    ...(items && { items: keeping(items) }),
    ...(properties && {
      properties: Object.fromEntries(
        Object.entries(properties).map(([name, field]) => [name, keeping(field)]),
      ),
      'x-kubernetes-preserve-unknown-fields': true,
    }),
  }
}

/** The CustomResourceDefinition of a kind. */
export function appDefinition(app: AppDefinition): KubeObject & { readonly spec: object } {
  const { columns, description, kind, rules = [], shortNames = [], spec, specRules, status } = app
  const [group] = kind.apiVersion.split('/')
  const schema: Schema = {
    type: 'object',
    description,
    'x-kubernetes-preserve-unknown-fields': true,
    properties: {
      spec: keeping({
        type: 'object',
        description: 'Desired state.',
        default: {},
        ...specRules,
        properties: spec,
      }),
      status: {
        type: 'object',
        description: 'State last observed by Keelson.',
        properties: {
          ...status,
          conditions: {
            type: 'array',
            description: 'Current conditions.',
            items: CONDITION,
            'x-kubernetes-list-type': 'map',
            'x-kubernetes-list-map-keys': ['type'],
          },
          observedGeneration: {
            type: 'integer',
            format: 'int64',
            description: 'The metadata.generation that was last acted upon.',
          },
        },
      },
    },
    ...(rules.length > 0 && { 'x-kubernetes-validations': rules }),
  }

  const version = {
    name: VERSION,
    served: true,
    storage: true,
    subresources: { status: {} },
    additionalPrinterColumns: [
      ...columns,
      { name: 'Age', type: 'date', jsonPath: '.metadata.creationTimestamp' },
    ],
    schema: { openAPIV3Schema: schema },
  }

  const names = { kind: kind.kind, plural: kind.plural, singular: kind.kind.toLowerCase() }
  return {
    metadata: { name: `${kind.plural}.${group}`, labels: MANAGED_BY_LABEL },
    spec: {
      group,
      scope: 'Namespaced',
      versions: [version],
      names: { ...names, shortNames, categories: ['keelson'] },
    },
  }
}
