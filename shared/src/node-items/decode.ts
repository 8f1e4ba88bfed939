/**
 * Validates and decodes the protobuf `Struct` of a node item: a VM, network or other entry in a
 * node's desired or reported state. The result is a copy without unknown fields, so store and
 * forward the original.
 */
import * as v from 'valibot'
import { KeelsonError } from '../errors/index.ts'
import type { DesiredItem } from '../model/index.ts'
import { ITEMS, type ItemKind, type ItemPart, type ItemSchemas, type ItemSpec } from './registry.ts'

type PartName = Exclude<keyof ItemSchemas, 'noun'>

const MAX_VALUE_LENGTH = 80
const NO_FIELDS = v.object({})
const CONFIG: v.Config<v.GenericIssue> = {
  abortEarly: true,
  message: ({ expected }) =>
    expected === 'never' ? 'needs a newer agent' : `is invalid: expected ${expected}`,
}

/** Validates a part of an item. Throws INVALID_ARGUMENT that names the first invalid field. */
export function decodeItem<K extends ItemKind, Part extends PartName>(
  kind: K,
  part: Part,
  value: object,
): ItemPart<K, Part> {
  const schemas: ItemSchemas = ITEMS[kind]
  const schema: v.GenericSchema = schemas[part] ?? NO_FIELDS
  const result = v.safeParse(schema, value, CONFIG)
  if (result.success) return result.output as ItemPart<K, Part>

  const subject = part === 'spec' ? schemas.noun : `${schemas.noun} ${part}`
  throw new KeelsonError('INVALID_ARGUMENT', `${subject} refused: ${describe(result.issues[0])}`)
}

/** The fields that are valid on their own, for a reader that must not give up on an item. */
export function validFields<K extends ItemKind, Part extends PartName>(
  kind: K,
  part: Part,
  value: object = {},
): Partial<ItemPart<K, Part>> {
  const schemas: ItemSchemas = ITEMS[kind]
  const entries: v.ObjectEntries = schemas[part]?.entries ?? {}
  return Object.fromEntries(
    Object.entries(entries).flatMap(([field, schema]) => {
      const result = v.safeParse(schema, Reflect.get(value, field), CONFIG)
      return result.success ? [[field, result.output]] : []
    }),
  ) as Partial<ItemPart<K, Part>>
}

/** One field of a spec, whether or not the others are valid; undefined if it is not. */
export function specField<K extends ItemKind, Field extends keyof ItemSpec<K> & string>(
  kind: K,
  spec: object,
  field: Field,
): ItemSpec<K>[Field] | undefined {
  const schemas: ItemSchemas = ITEMS[kind]
  const result = v.safeParse(schemas.spec.entries[field]!, Reflect.get(spec, field), CONFIG)
  return result.success ? (result.output as ItemSpec<K>[Field]) : undefined
}

/** The valid specs of the Present items of one kind, by UID. */
export function presentSpecs<K extends ItemKind>(
  kind: K,
  items: readonly DesiredItem[],
): ReadonlyMap<string, ItemSpec<K>> {
  const schemas: ItemSchemas = ITEMS[kind]
  const specs = new Map<string, ItemSpec<K>>()
  for (const item of items) {
    if (item.kind !== kind || item.intent !== 'Present') continue

    const result = v.safeParse(schemas.spec, item.spec, CONFIG)
    if (result.success) specs.set(item.uid, result.output as ItemSpec<K>)
  }

  return specs
}

function describe({ input, message, path }: v.GenericIssue): string {
  if (path === undefined) return message

  const field = path
    .map(({ key }) => (typeof key === 'number' ? `[${key}]` : `.${key}`))
    .join('')
    .slice(1)
  if (input === undefined) return `${field} is missing`

  // An object can contain cloud-init data, which must stay out of logs and events.
  if (typeof input === 'object' || path.at(-1)?.origin === 'key') return `${field} ${message}`
  return `${field} ${JSON.stringify(input).slice(0, MAX_VALUE_LENGTH)} ${message}`
}
