/**
 * Expands the shorthand schema of an app definition (`{ is: quantity }`, untyped objects, one-line
 * descriptions) to the structural schema that Kubernetes requires.
 */
import type { Environment } from '@marcbachmann/cel-js'
import { suggestion } from '../errors/index.ts'
import { asNamedList } from './named-list.ts'
import { PRESETS } from './presets.ts'
import type { YamlDiagnostic, YamlPath } from './yaml-diagnostics.ts'

/** A structural schema as the API server has it, as far as apps need one. */
export interface AppSchema {
  readonly type?: 'array' | 'boolean' | 'integer' | 'number' | 'object' | 'string'
  readonly description?: string
  readonly properties?: Readonly<Record<string, AppSchema>>
  readonly additionalProperties?: AppSchema
  readonly items?: AppSchema
  readonly default?: unknown
  readonly required?: readonly string[]
  readonly [other: string]: unknown
}

const RULES = 'x-kubernetes-validations'

const QUANTITY: AppSchema = {
  'x-kubernetes-int-or-string': true,
  anyOf: [{ type: 'integer' }, { type: 'string' }],
  maxLength: 32,
  [RULES]: [
    {
      rule: 'type(self) == int || isQuantity(self)',
      message: 'must be a quantity such as 500m, 2 or 10Gi',
    },
  ],
}

/** Older manifests say in this way that they name none. */
const MAY_BE_EMPTY = {
  rule: "type(self) == int || self == '' || isQuantity(self)",
  message: 'must be a quantity such as 500m, 2 or 10Gi',
}

/** What `is` can name. */
const SHARED: Readonly<Record<string, AppSchema>> = {
  quantity: QUANTITY,
  size: {
    ...QUANTITY,
    [RULES]: [
      ...(QUANTITY[RULES] as readonly object[]),
      {
        rule: 'quantity(string(self)).compareTo(quantity(string(oldSelf))) >= 0',
        message: 'a disk can only grow',
      },
    ],
  },
  storageClass: {
    type: 'string',
    default: '',
    maxLength: 253,
    description: "StorageClass of the app's volumes; empty selects the default class.",
    [RULES]: [
      {
        rule: 'self == oldSelf',
        message: 'the storage class is immutable: create a new app and copy the data',
      },
    ],
  },
  resources: {
    type: 'object',
    description: 'CPU and memory of each server, instead of the preset.',
    properties: {
      cpu: { ...QUANTITY, [RULES]: [MAY_BE_EMPTY], description: 'CPUs.' },
      memory: { ...QUANTITY, [RULES]: [MAY_BE_EMPTY], description: 'Memory.' },
    },
  },
  preset: {
    type: 'string',
    enum: Object.keys(PRESETS),
    description: 'Named preset for the CPU and memory of each server.',
  },
  /** Maps whose keys are in names of objects and in Secrets. */
  byName: {
    maxProperties: 200,
    [RULES]: [
      {
        rule: "self.all(name, name.matches('^[A-Za-z0-9]([A-Za-z0-9_.-]*[A-Za-z0-9])?$'))",
        message: "names have letters and digits, and '.', '_' and '-' between them",
      },
    ],
  },
  names: { type: 'array', default: [], maxItems: 200, items: { type: 'string', maxLength: 253 } },
  external: {
    type: 'boolean',
    default: false,
    description: 'Whether the app is exposed outside the cluster.',
  },
  vmAccess: {
    type: 'boolean',
    description: "Whether the app gets an address that only its tenant's libvirt VMs can reach.",
  },
}

/** The short form in which an app's file declares fields. */
type Short = Readonly<Record<string, unknown>>

const PLAIN_KEYS = [
  'type',
  'description',
  'default',
  'enum',
  'required',
  'format',
  'pattern',
  'anyOf',
  'minimum',
  'maximum',
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'maxProperties',
]

const OWN_KEYS = ['is', 'old', 'properties', 'additionalProperties', 'items', 'orMapByName']

/** A field that older manifests have and nothing reads. */
const IDLE: AppSchema = {
  description: 'Does nothing.',
  'x-kubernetes-preserve-unknown-fields': true,
}

/** The whole schema of a short one; what is wrong with it comes into `mistakes`. */
export function expandSchema(short: Short, path: YamlPath, mistakes: YamlDiagnostic[]): AppSchema {
  const { additionalProperties, is, items, old, orMapByName, properties, ...own } = short
  const known = [...OWN_KEYS, ...PLAIN_KEYS]
  for (const key of Object.keys(own)) {
    if (!known.includes(key) && !key.startsWith('x-kubernetes-')) {
      mistakes.push({ path: [...path, key], message: `is not known${suggestion(key, known)}` })
    }
  }

  if (is !== undefined && !Object.hasOwn(SHARED, String(is))) {
    const names = suggestion(String(is), Object.keys(SHARED))
    mistakes.push({ path: [...path, 'is'], message: `unknown field type "${is}"${names}` })
  }

  const shared = SHARED[String(is)]
  const whole: Record<string, unknown> = { ...shared, ...own }
  if (shared?.[RULES] && own[RULES]) whole[RULES] = [shared[RULES], own[RULES]].flat()

  const inner = (value: unknown, ...more: (number | string)[]) =>
    expandSchema((value ?? {}) as Short, [...path, ...more], mistakes)
  if (properties) {
    const fields = Object.entries(properties as Short).map(
      ([name, value]) => [name, inner(value, 'properties', name)] as const,
    )

    const idle = ((old ?? []) as readonly string[]).map((name) => [name, IDLE] as const)
    whole.type = 'object'
    whole.properties = Object.fromEntries([...fields, ...idle])
  }

  if (additionalProperties) {
    whole.type = 'object'
    whole.additionalProperties = withoutDefault(inner(additionalProperties, 'additionalProperties'))
  }

  if (items) {
    whole.type = 'array'
    whole.items = withoutDefault(inner(items, 'items'))
    whole.default ??= []
  }

  if (whole.type === 'object' && !whole.required) whole.default ??= defaultOf(whole)
  return orMapByName ? withMapForm(whole) : whole
}

/**
 * Extends a list's schema to a map by name. It has no type, so the API server checks a list
 * against `items` and a map against `additionalProperties`.
 */
function withMapForm({ type: _, ...list }: AppSchema): AppSchema {
  const { name: __, ...properties } = list.items?.properties ?? {}
  const required = list.items?.required?.filter((field) => field !== 'name') ?? []
  return {
    ...list,
    ...(list.maxItems !== undefined && { maxProperties: list.maxItems }),
    additionalProperties: { type: 'object', properties, required },
    'x-kubernetes-preserve-unknown-fields': true,
  }
}

/** The API server checks rules on a default as it is written, so it has to be whole. */
function defaultOf({ properties = {} }: AppSchema): object {
  return Object.fromEntries(
    Object.entries(properties).flatMap(([name, field]) =>
      field.default === undefined ? [] : [[name, field.default]],
    ),
  )
}

/** List and map entries exist only if the user writes them. */
function withoutDefault({ default: _, ...schema }: AppSchema): AppSchema {
  return schema
}

/** Name of the CEL type of a schema; objects are made known to the environment. */
export function registerCelType(schema: AppSchema, name: string, environment: Environment): string {
  if (schema['x-kubernetes-int-or-string']) return 'string'
  if (schema.items) return `list<${registerCelType(schema.items, `${name}Item`, environment)}>`

  if (schema.additionalProperties) {
    return `map<string, ${registerCelType(schema.additionalProperties, `${name}Value`, environment)}>`
  }

  if (schema.properties) {
    const fields = Object.entries(schema.properties).map(
      ([key, field]) => [key, registerCelType(field, `${name}_${key}`, environment)] as const,
    )

    environment.registerType(name, { fields: Object.fromEntries(fields) })
    return name
  }

  const plain: Readonly<Record<string, string>> = {
    string: 'string',
    integer: 'int',
    boolean: 'bool',
    number: 'double',
  }

  return plain[schema.type ?? ''] ?? 'dyn'
}

/** A value with its defaults, as the API server fills them in, and with the types of CEL. */
export function toCelValueWithDefaults(value: unknown, schema: AppSchema = {}): unknown {
  if (value === undefined || value === null) {
    return schema.default === undefined ? undefined : toCelValueWithDefaults(schema.default, schema)
  }

  if (schema['x-kubernetes-int-or-string']) return String(value)

  if (schema.items && schema.additionalProperties) {
    return asNamedList(value).map((item) => toCelValueWithDefaults(item, schema.items))
  }

  if (Array.isArray(value)) return value.map((item) => toCelValueWithDefaults(item, schema.items))

  if (typeof value === 'object') {
    const { additionalProperties, properties = {} } = schema
    const fields = value as Readonly<Record<string, unknown>>
    const result: Record<string, unknown> = {}

    const enter = (name: string) => {
      const inside = toCelValueWithDefaults(fields[name], properties[name] ?? additionalProperties)
      if (inside !== undefined) result[name] = inside
    }

    for (const name in fields) enter(name)

    for (const name in properties) {
      if (!Object.hasOwn(fields, name)) enter(name)
    }

    return result
  }

  const isWhole = typeof value === 'number' && Number.isInteger(value) && schema.type !== 'number'
  return isWhole ? BigInt(value) : value
}

/** Fields that an app does not know, each with what may have been meant. */
export function unknownFields(value: unknown, schema: AppSchema, path = 'spec'): string[] {
  return eachField(value, schema, path, (name, fields) =>
    name in fields ? [] : [`is not known${suggestion(name, Object.keys(fields))}`],
  )
}

/** Fields that are accepted because older manifests have them, and that change nothing. */
export function findIgnoredFields(value: unknown, schema: AppSchema, path = 'spec'): string[] {
  return eachField(value, schema, path, (name, fields) =>
    fields[name] === IDLE ? ['does nothing'] : [],
  )
}

function eachField(
  value: unknown,
  { additionalProperties, items, properties }: AppSchema,
  path: string,
  judge: (name: string, fields: Readonly<Record<string, AppSchema>>) => readonly string[],
): string[] {
  if (Array.isArray(value)) {
    return items
      ? value.flatMap((item, index) => eachField(item, items, `${path}[${index}]`, judge))
      : []
  }

  if (typeof value !== 'object' || value === null) return []
  return Object.entries(value).flatMap(([name, inside]) => {
    const at = `${path}.${name}`
    const told = properties ? judge(name, properties).map((problem) => `${at} ${problem}`) : []
    const schema = properties?.[name] ?? additionalProperties
    return [...told, ...(schema ? eachField(inside, schema, at, judge) : [])]
  })
}
