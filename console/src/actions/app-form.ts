/** Converts an app's schema to form fields, and form values back to its spec. */
import type { Field, Values } from './action.ts'

/** The subset of an OpenAPI schema that a form needs. */
export interface Schema {
  readonly type?: string
  readonly description?: string
  readonly default?: unknown
  readonly enum?: readonly string[]
  readonly properties?: Readonly<Record<string, Schema>>
  readonly items?: Schema
}

type Spec = Readonly<Record<string, unknown>>

/** A field of the spec, by the names on the way to it. */
interface Leaf {
  readonly path: readonly string[]
  readonly schema: Schema
}

/** Fields that only old manifests have. */
const IDLE = 'Does nothing'

function leavesOf({ properties = {} }: Schema, path: readonly string[] = []): readonly Leaf[] {
  return Object.entries(properties).flatMap(([name, schema]) => {
    if (schema.description?.startsWith(IDLE)) return []

    const here = [...path, name]
    return schema.properties ? leavesOf(schema, here) : [{ path: here, schema }]
  })
}

const valueAt = (spec: unknown, path: readonly string[]) =>
  path.reduce((value, name) => (value as Spec | undefined)?.[name], spec)

type Kind = 'choice' | 'data' | 'flag' | 'lines' | 'text'

function kindOf({ enum: words, items, type }: Schema): Kind {
  if (type === 'boolean') return 'flag'
  if (words) return 'choice'
  if (type === 'array' && items?.type === 'string') return 'lines'
  return type === 'array' || type === 'object' ? 'data' : 'text'
}

function textOf(kind: Kind, value: unknown): string {
  if (value === undefined || value === null) return ''
  if (kind === 'flag') return value === true ? 'yes' : ''
  if (kind === 'lines') return (value as readonly string[]).join('\n')
  return kind === 'data' ? JSON.stringify(value, undefined, 2) : String(value)
}

function initialOf({ path, schema }: Leaf, spec: Spec): string {
  return textOf(kindOf(schema), valueAt(spec, path) ?? schema.default)
}

/** A field for each value; those of an object in the spec are a group. */
export function fieldsOfSchema(schema: Schema, spec: Spec = {}): readonly Field[] {
  const leaves = leavesOf(schema)
  // What stands by itself comes first.
  return [1, 2].flatMap((part) =>
    leaves
      .filter(({ path }) => (path.length === 1) === (part === 1))
      .map((leaf): Field => {
        const [group = '', ...rest] = leaf.path
        const initial = initialOf(leaf, spec)
        const words = leaf.schema.enum ?? []
        return {
          name: leaf.path.join('.'),
          kind: kindOf(leaf.schema),
          initial,
          ...(rest.length > 0 ? { group, label: rest.join('.') } : { label: group }),
          ...(words.length > 0 && { options: initial === '' ? ['', ...words] : words }),
          hint: leaf.schema.description ?? '',
        }
      }),
  )
}

/** The spec with the user's form changes applied; everything else is unchanged. */
export function applyFormToSpec(schema: Schema, spec: Spec, values: Values): Spec {
  const result = structuredClone(spec) as Record<string, unknown>
  for (const leaf of leavesOf(schema)) {
    const name = leaf.path.join('.')
    const text = values[name]
    if (text === undefined || text === initialOf(leaf, spec)) continue

    put(result, leaf.path, valueIn(leaf.schema, name, text))
  }

  return result
}

function put(target: Record<string, unknown>, path: readonly string[], value: unknown): void {
  const [name = '', ...rest] = path
  if (rest.length > 0) {
    target[name] ??= {}
    put(target[name] as Record<string, unknown>, rest, value)
  } else if (value === undefined) {
    delete target[name]
  } else {
    target[name] = value
  }
}

/** Undefined takes the default. What is no number goes as it is: Kubernetes says what is wrong. */
function valueIn(schema: Schema, name: string, text: string): unknown {
  const kind = kindOf(schema)
  if (kind === 'flag') return text === 'yes'
  if (kind === 'lines') return text.split('\n').filter((line) => line.trim() !== '')
  if (text.trim() === '') return schema.type === 'string' && kind === 'text' ? '' : undefined
  if (kind === 'data') return dataIn(name, text)

  const isNumber = schema.type === 'integer' || schema.type === 'number'
  return isNumber && !Number.isNaN(Number(text)) ? Number(text) : text
}

function dataIn(name: string, text: string): unknown {
  try {
    return JSON.parse(text)
  } catch (error) {
    throw new Error(`${name} is not valid JSON: ${(error as Error).message}`)
  }
}
