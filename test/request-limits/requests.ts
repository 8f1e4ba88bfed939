/** Builds requests of any size for every limit of every method, from the protobuf descriptors. */
import {
  type DescField,
  type DescMessage,
  type DescMethod,
  fromJson,
  type JsonValue,
  ScalarType,
  toBinary,
} from '@bufbuild/protobuf'
import { descriptors } from '@keelson/shared/fields'
import { optionsOf } from '@keelson/shared/proto-options'

/** One limit of one field, at one place in a request. */
export interface LimitCase {
  /** The fields from the request down to the limited one. */
  readonly fields: readonly DescField[]
  readonly option: 'maxItems' | 'maxKeyLength' | 'maxLength'
  readonly max: number
}

/** Keelson's methods that take a single request. */
export const METHODS: readonly DescMethod[] = [...descriptors().files]
  .filter(({ proto }) => proto.package.startsWith('keelson.'))
  .flatMap(({ services }) => services.flatMap((service) => service.methods))
  .filter(({ proto }) => !proto.clientStreaming)

/** Such as "/keelson.v1.VolumeService/GetVolume". */
export function routeOf({ name, parent }: DescMethod): string {
  return `/${parent.typeName}/${name}`
}

/** All limits in a message, at any depth. */
export function limitsIn(type: DescMessage, parents: readonly DescField[] = []): LimitCase[] {
  return type.fields.flatMap((field) => {
    const fields = [...parents, field]
    const options = optionsOf(field)
    const own = (['maxItems', 'maxKeyLength', 'maxLength'] as const)
      .map((option) => ({ fields, option, max: options[option] }))
      .filter(({ max }) => max > 0)

    const isNested = field.message?.typeName.startsWith('keelson.')
    return isNested ? [...own, ...limitsIn(field.message!, fields)] : own
  })
}

/** The field's path in error messages. */
export function pathOf({ fields, option }: LimitCase): string {
  const path = fields.map(({ fieldKind, name }) => (fieldKind === 'list' ? `${name}[0]` : name))
  return option === 'maxItems' ? path.join('.').replace(/\[0\]$/, '') : path.join('.')
}

/** A request in proto3 JSON with nothing but that field, at the given size. */
export function requestOfSize({ fields, option }: LimitCase, size: number): JsonValue {
  const sizes = { maxItems: 1, maxKeyLength: 1, maxLength: 1, [option]: size }
  const leaf = fields.at(-1)!

  let json: JsonValue = { [leaf.jsonName]: fieldValue(leaf, sizes) }
  for (const { fieldKind, jsonName } of fields.slice(0, -1).reverse()) {
    json = { [jsonName]: fieldKind === 'list' ? [json] : json }
  }

  return json
}

/** Encodes with protobuf-es, which shares no message code with the coordinator. */
export function toProtobuf(type: DescMessage, json: JsonValue): Buffer {
  return Buffer.from(toBinary(type, fromJson(type, json)))
}

function fieldValue(field: DescField, sizes: Record<LimitCase['option'], number>): JsonValue {
  const values: JsonValue[] = Array(sizes.maxItems).fill(singleValue(field, sizes.maxLength))
  if (field.message?.name === 'FieldMask') return values.join(',')

  if (field.fieldKind === 'map' || field.message?.name === 'Struct') {
    const keyOf = (index: number): string => `k${index}`.padEnd(sizes.maxKeyLength, 'k')
    return Object.fromEntries(values.map((value, index) => [keyOf(index), value]))
  }

  return field.fieldKind === 'list' ? values : values[0]!
}

function singleValue({ message, scalar }: DescField, length: number): JsonValue {
  if (message?.typeName.startsWith('keelson.')) return {}
  if (scalar === ScalarType.BYTES) return Buffer.alloc(length).toString('base64')
  return message || scalar === ScalarType.STRING ? 'a'.repeat(length) : 1
}
