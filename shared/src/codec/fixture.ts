/** Generates a valid instance of any API message, for codec tests. */
import { readFileSync } from 'node:fs'
import {
  createFileRegistry,
  type DescField,
  type DescMessage,
  type DescOneof,
  fromBinary,
  ScalarType,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import * as fc from 'fast-check'
import { DEFAULTS, STRING_ENUMS } from '../generator/exceptions.ts'
import { SECTION_NAMES } from '../model/index.ts'

type Arbitrary = fc.Arbitrary<unknown>

const descriptors = readFileSync(new URL('../gen/descriptors.binpb', import.meta.url))

/** Every message of our part of the contract. */
export const MESSAGES: readonly DescMessage[] = [
  ...createFileRegistry(fromBinary(FileDescriptorSetSchema, descriptors)),
].filter((type) => type.kind === 'message' && type.typeName.startsWith('keelson.')) as DescMessage[]

const TEXTS: Readonly<Record<string, readonly string[]>> = {
  Filesystem: ['ext4', 'xfs'],
  SectionName: SECTION_NAMES,
  TaintEffect: ['NoSchedule', 'PreferNoSchedule', 'NoExecute'],
}

/** A message as generated code has it. `above` are those it is part of. */
export function anyMessage(
  message: DescMessage,
  above: readonly DescMessage[] = [],
): fc.Arbitrary<object> {
  if (message.typeName === 'google.protobuf.Timestamp') {
    return fc.date({ min: new Date(0), max: new Date('2100-01-01'), noInvalidDate: true })
  }

  if (message.typeName === 'google.protobuf.Struct') return fc.constant({ a: [1, { b: true }] })

  const inside = [...above, message]
  const members = message.members.map((member) => [
    member.localName,
    member.kind === 'oneof' ? anyChoice(member, inside) : anyField(member, inside),
  ])

  const any: fc.Arbitrary<object> = fc.record(Object.fromEntries(members))
  if (message.name !== 'HardwareSection') return any
  return (any as fc.Arbitrary<Section>).map(({ facts, meta }) => ({
    facts,
    meta: { ...meta, name: facts.$case },
  }))
}

interface Section {
  readonly meta: { readonly name: string }
  readonly facts: { readonly $case: string }
}

function anyChoice({ fields }: DescOneof, above: readonly DescMessage[]): Arbitrary {
  const cases = fields.map((field) =>
    anyValue(field, above).map((value) => ({ $case: field.localName, value })),
  )

  return fc.oneof(...cases)
}

function anyField(field: DescField, above: readonly DescMessage[]): Arbitrary {
  const isDeep = above.filter((message) => message === field.message).length > 1
  if (isDeep) return fc.constant([])

  const value = anyValue(field, above)
  if (field.fieldKind === 'map') {
    return fc.dictionary(fc.stringMatching(/^[a-z][a-z0-9./]{0,7}$/), value, {
      maxKeys: 2,
      noNullPrototype: true,
    })
  }

  if (field.fieldKind !== 'list') {
    return field.proto.proto3Optional ? fc.option(value, { nil: undefined }) : value
  }

  if (field.message?.name !== 'HardwareSection') return fc.array(value, { maxLength: 2 })

  const selector = (section: unknown) => (section as Section).meta.name
  return fc.uniqueArray(value, { maxLength: 4, selector })
}

function anyValue(field: DescField, above: readonly DescMessage[]): Arbitrary {
  if (field.enum) return fc.constantFrom(...field.enum.values.slice(1).map(({ number }) => number))
  if (field.message) return anyMessage(field.message, above)

  const name = `${field.parent.name}.${field.localName}`
  const words = TEXTS[STRING_ENUMS[name] ?? '']
  if (words) return fc.constantFrom(...words)

  const least = DEFAULTS[name] === undefined ? 0 : 1

  switch (field.scalar) {
    case ScalarType.BOOL:
      return fc.boolean()
    case ScalarType.BYTES:
      return fc.uint8Array({ maxLength: 8 }).map((bytes) => Buffer.from(bytes))
    case ScalarType.STRING:
      return fc.string({ unit: 'binary', minLength: least, maxLength: 8 })
    case ScalarType.INT64:
    case ScalarType.UINT64:
      return fc.bigInt({ min: 0n, max: BigInt(Number.MAX_SAFE_INTEGER) })
    case ScalarType.DOUBLE:
      return fc.double({ noNaN: true, min: least })
    default:
      return fc.integer({ min: least, max: 2 ** 31 - 1 })
  }
}
