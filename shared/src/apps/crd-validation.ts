/** Validates objects against operators' CRDs, as the Kubernetes API server would. */
import { type OutputUnit, type Schema, Validator } from '@cfworker/json-schema'
import { suggestion } from '../errors/index.ts'
import { mapValues } from '../model/index.ts'
import type { AppObject } from './app.ts'
import type { AppSchema } from './schema.ts'

/** A CustomResourceDefinition, as far as it says what objects may have. */
export interface Definition {
  readonly spec: {
    readonly group: string
    readonly names: { readonly kind: string }
    readonly versions: readonly {
      readonly name: string
      readonly schema?: { readonly openAPIV3Schema: AppSchema }
    }[]
  }
}

/** Validates objects. Kinds without a CRD pass. */
export type CrdValidator = (object: AppObject) => readonly string[]

/** Creates a validator for these CRDs. */
export function createCrdValidator(definitions: readonly Definition[]): CrdValidator {
  const schemas = new Map(
    definitions.flatMap(({ spec: { group, names, versions } }) =>
      versions.map(({ name, schema }) => [
        `${group}/${name} ${names.kind}`,
        schema?.openAPIV3Schema,
      ]),
    ),
  )

  return (object) => {
    const schema = schemas.get(`${object.apiVersion} ${object.kind}`)
    if (!schema) return []

    const options = { defaultDraft: '2019-09', shortCircuit: false } as const
    const { errors } = new Validator(plain(schema) as Schema, options).validate(object)
    return [...leavesOf(errors), ...strangers(object, schema, '')]
  }
}

/** What the API server writes its own way: `nullable`, and numbers that may be texts. */
function plain(schema: AppSchema): unknown {
  const { default: _, nullable, format, ...rest } = schema
  const entries = Object.entries(rest).map(([key, value]) => {
    if (key === 'properties') {
      return [key, mapValues(value as Readonly<Record<string, AppSchema>>, plain)] as const
    }

    if (key === 'items' || key === 'not') return [key, plain(value as AppSchema)] as const

    if (key === 'additionalProperties' && typeof value === 'object') {
      return [key, plain(value as AppSchema)] as const
    }

    return [key, value] as const
  })

  const whole = Object.fromEntries(entries)
  if (schema['x-kubernetes-int-or-string']) whole.type = ['integer', 'string']
  return nullable ? { anyOf: [whole, { type: 'null' }] } : whole
}

/** Each mistake once, where it is: what holds it is wrong only because of it. */
function leavesOf(errors: readonly OutputUnit[]): string[] {
  return errors
    .filter(
      ({ instanceLocation: at }) =>
        !errors.some((other) => other.instanceLocation.startsWith(`${at}/`)),
    )
    .map(
      ({ error, instanceLocation }) =>
        `${instanceLocation.slice(2).replaceAll('/', '.')}: ${error}`,
    )
}

/** Fields that the API server would drop without a word. */
function strangers(value: unknown, schema: AppSchema, path: string): string[] {
  if (schema['x-kubernetes-preserve-unknown-fields'] || schema['x-kubernetes-embedded-resource']) {
    return []
  }

  if (Array.isArray(value)) {
    return value.flatMap((item, index) => strangers(item, schema.items ?? {}, `${path}.${index}`))
  }

  if (typeof value !== 'object' || value === null) return []

  const { additionalProperties, properties } = schema
  if (!properties && !additionalProperties) return []
  return Object.entries(value).flatMap(([key, inside]) => {
    const at = path === '' ? key : `${path}.${key}`
    // The API server knows these by itself.
    if (path === '' && ['apiVersion', 'kind', 'metadata'].includes(key)) return []

    const known = properties?.[key] ?? additionalProperties
    if (known) return strangers(inside, known, at)
    return [`${at}: is not known${suggestion(key, Object.keys(properties ?? {}))}`]
  })
}
