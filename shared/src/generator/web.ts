/**
 * Generates the browser's API module: each user-facing method with its types and a response shape,
 * which `shared/web` uses to decode JSON. Shapes are plain data, so unused ones stay out of the
 * bundle.
 */
import {
  type DescEnum,
  type DescField,
  type DescFile,
  type DescMessage,
  ScalarType,
} from '@bufbuild/protobuf'
import { BY_HAND, DEFAULTS, IN_CAPITALS, RENAMED } from './exceptions.ts'
import { type Field, mapMessageFields, toTypeScriptLiteral } from './fields.ts'

/** Methods and messages of all files as one module. */
export function generateWebModule(contract: readonly DescFile[]): string {
  const methods = contract
    .filter(({ proto }) => proto.package === 'keelson.v1')
    .flatMap(({ services }) => services.flatMap((service) => service.methods))

  const messages = new Set<DescMessage>()

  const add = (message: DescMessage) => {
    if (messages.has(message)) return

    messages.add(message)

    for (const { message: inner } of message.fields) {
      if (inner && !isWellKnown(inner)) add(inner)
    }
  }

  for (const { output } of methods) add(output)
  const parts = [
    ...methods.map(
      ({ input, localName, name, output, parent }) =>
        `export const ${localName}: Method<${questionOf(input)}, ${typeOf(output)}> = {
  path: '/${parent.typeName}/${name}',
  answer: () => ${shapeName(output)},
}\n`,
    ),
    ...[...messages].filter(isOwn).map(interfaceOf),
    ...[...messages].map((message) => {
      const rows = rowsOf(message).map((row) => `  ${row},\n`)
      return `const ${shapeName(message)}: Shape = {\n${rows.join('')}}\n`
    }),
  ]

  const head = [
    '// Made of the contract by `make gen`.\n',
    "import type * as model from '../model/index.ts'\n",
    "import { type Method, PLAIN, type Shape, TIME } from '../web/shape.ts'\n",
  ]

  return `${head.join('')}\n${parts.join('\n')}`
}

const isWellKnown = ({ typeName }: DescMessage) => typeName.startsWith('google.')
const isTime = ({ typeName }: DescMessage) => typeName === 'google.protobuf.Timestamp'
/** What the domain has no type for. */
const isOwn = ({ name }: DescMessage) => BY_HAND.has(name) || /(Request|Response)$/.test(name)
const typeOf = (message: DescMessage) => (isOwn(message) ? message.name : `model.${message.name}`)
const shapeName = ({ name }: DescMessage) => `${name}Shape`

/** The fields of a message without a domain type: what need not be there is optional. */
function ownFields({
  fields,
}: DescMessage): readonly Pick<Field, 'name' | 'isOptional' | 'wire'>[] {
  return fields.map((wire) => ({
    name: wire.localName,
    isOptional:
      wire.proto.proto3Optional ||
      wire.oneof !== undefined ||
      (wire.fieldKind === 'message' && wire.message !== undefined),
    wire,
  }))
}

function interfaceOf(message: DescMessage): string {
  const rows = ownFields(message).map(
    ({ isOptional, name, wire }) =>
      `  readonly ${name}${isOptional ? '?' : ''}: ${typeIn(wire as DescField)}\n`,
  )

  return `export interface ${message.name} {\n${rows.join('')}}\n`
}

/** All of a request may be left out; what is in its messages only the server checks. */
function questionOf({ fields }: DescMessage): string {
  const rows = fields.map((field) => {
    if (field.message?.name === 'FieldMask') return `readonly ${field.localName}?: string`

    const isObject = field.message && !isTime(field.message)
    return `readonly ${field.localName}?: ${isObject ? listed(field, 'object') : typeIn(field)}`
  })

  return rows.length === 0 ? 'object' : `{ ${rows.join('; ')} }`
}

function typeIn(field: DescField): string {
  const { enum: words, message, scalar } = field
  if (words) return listed(field, `model.${words.name}`)
  if (!message) return listed(field, scalarType(scalar))
  if (isTime(message)) return listed(field, 'number')
  return listed(field, isWellKnown(message) ? 'object' : typeOf(message))
}

function listed({ fieldKind }: DescField, type: string): string {
  if (fieldKind === 'list') return `readonly ${type}[]`
  return fieldKind === 'map' ? `Readonly<Record<string, ${type}>>` : type
}

function scalarType(scalar: ScalarType | undefined): 'boolean' | 'number' | 'string' {
  if (scalar === ScalarType.BOOL) return 'boolean'
  return scalar === ScalarType.STRING || scalar === ScalarType.BYTES ? 'string' : 'number'
}

/** The fields of a message as `Shape` has them. */
function rowsOf(message: DescMessage): readonly string[] {
  const fields = isOwn(message) ? ownFields(message) : mapMessageFields(message)
  return fields.map(({ isOptional, name, wire }) => {
    if (wire.kind === 'oneof') {
      const cases = wire.fields.map((field) => `${field.localName}: ${valueShape(field)}`)
      return `${name}: { oneOf: { ${cases.join(', ')} } }`
    }

    const shape = isOptional ? `{ maybe: ${fieldShape(wire)} }` : fieldShape(wire)
    if (name === wire.localName) return `${name}: ${shape}`
    return `${name}: { from: '${wire.localName}', as: ${shape} }`
  })
}

function fieldShape(field: DescField): string {
  const value = valueShape(field)
  if (field.fieldKind === 'list') return `[${value}]`
  return field.fieldKind === 'map' ? `{ mapOf: ${value} }` : value
}

/** A string, number or boolean is described by its default value. */
function valueShape({ enum: words, localName, message, parent, scalar }: DescField): string {
  if (words) return enumShape(words)

  if (message) {
    if (isWellKnown(message)) return isTime(message) ? 'TIME' : 'PLAIN'
    return `() => ${shapeName(message)}`
  }

  const zero = { boolean: 'false', number: '0', string: "''" }[scalarType(scalar)]
  const fallback = DEFAULTS[`${parent.name}.${localName}`]
  return fallback === undefined ? zero : toTypeScriptLiteral(fallback)
}

/** A word loses what all words of its enum begin with, if it has no name of its own. */
function enumShape(type: DescEnum): string {
  const names = type.values.flatMap(({ name }) =>
    RENAMED[name] ? `${name}: '${RENAMED[name]}'` : [],
  )

  const fallback = DEFAULTS[type.name]
  const parts = [
    `after: '${type.values[0]?.name.replace(/UNSPECIFIED$/, '')}'`,
    ...(IN_CAPITALS.has(type.name) ? ['inCapitals: true'] : []),
    ...(names.length > 0 ? [`called: { ${names.join(', ')} }`] : []),
    ...(fallback === undefined ? [] : [`unset: ${toTypeScriptLiteral(fallback)}`]),
  ]

  return `{ ${parts.join(', ')} }`
}
