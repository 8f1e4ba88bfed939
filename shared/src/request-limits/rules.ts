/** Compiles a message's field options into the lookup tables that the scanners use. */
import { assert } from '../errors/index.ts'
import { type DescField, type DescMessage, ScalarType } from '../fields/index.ts'
import { optionsOf } from '../proto-options/index.ts'

/** One limit of one field. There is one object per limit, so it can be a map key. */
export interface Limit {
  readonly max: number
  readonly unit: string
}

/** How to scan one field. */
export interface FieldRule {
  readonly name: string
  readonly container: 'single' | 'list' | 'map'
  /** The type of each value. */
  readonly type: 'string' | 'bytes' | 'scalar' | 'message' | 'struct' | 'mask'
  readonly message: MessageRules | undefined
  readonly items: Limit
  readonly keyLength: Limit
  readonly length: Limit
}

/** The fields of a message. */
export interface MessageRules {
  readonly fieldCount: number
  readonly byNumber: readonly (FieldRule | undefined)[]
  /** By proto name and by JSON name. */
  readonly byName: ReadonlyMap<string, FieldRule>
}

/** For what declares no length: field names, and numbers, enums and times in JSON. */
export const DEFAULT_LENGTH = 512

const compiled = new Map<DescMessage, MessageRules>()

/** The rules of a message, compiled on first use. */
export function rulesOf(message: DescMessage): MessageRules {
  const known = compiled.get(message)
  if (known) return known

  const byNumber: FieldRule[] = []
  const byName = new Map<string, FieldRule>()
  const rules = { byName, byNumber, fieldCount: message.fields.length }

  // A message may contain itself.
  compiled.set(message, rules)

  for (const field of message.fields) {
    const rule = compileField(field)
    byNumber[field.number] = rule
    byName.set(field.name, rule).set(field.jsonName, rule)
  }

  return rules
}

function compileField(field: DescField): FieldRule {
  const { fieldKind, message, name } = field
  assert(!(fieldKind === 'map' && message), `${field}: maps of messages cannot be scanned`)

  const { maxItems, maxKeyLength, maxLength } = optionsOf(field)
  const type = valueType(field)
  return {
    name,
    type,
    container: fieldKind === 'list' || fieldKind === 'map' ? fieldKind : 'single',
    message: type === 'message' ? rulesOf(message!) : undefined,
    items: { max: maxItems, unit: type === 'struct' ? 'values' : 'entries' },
    keyLength: { max: maxKeyLength, unit: 'characters per key' },
    length: {
      max: maxLength || DEFAULT_LENGTH,
      unit: (type === 'bytes' ? 'bytes' : 'characters') + (maxItems ? ' per value' : ''),
    },
  }
}

function valueType({ message, scalar }: DescField): FieldRule['type'] {
  if (scalar === ScalarType.STRING) return 'string'
  if (scalar === ScalarType.BYTES) return 'bytes'
  if (message?.typeName === 'google.protobuf.Struct') return 'struct'
  if (message?.typeName === 'google.protobuf.FieldMask') return 'mask'
  return message ? 'message' : 'scalar'
}
