/** Generates the OpenAPI description of the JSON routes, which follow the proto3 JSON mapping. */
import {
  type AnyDesc,
  type DescEnum,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescMethod,
  ScalarType,
} from '@bufbuild/protobuf'
import { commentsOf } from './comments.ts'

type Schema = Readonly<Record<string, unknown>>
type Describe = (declaration: AnyDesc) => string | undefined

/** 64-bit integers are only strings here, because type unions break client generators. */
const SCALARS: Readonly<Partial<Record<ScalarType, Schema>>> = {
  [ScalarType.BOOL]: { type: 'boolean' },
  [ScalarType.BYTES]: { type: 'string', format: 'byte' },
  [ScalarType.DOUBLE]: { type: 'number', format: 'double' },
  [ScalarType.FLOAT]: { type: 'number', format: 'float' },
  [ScalarType.INT32]: { type: 'integer', format: 'int32' },
  [ScalarType.SINT32]: { type: 'integer', format: 'int32' },
  [ScalarType.INT64]: { type: 'string', format: 'int64' },
  [ScalarType.STRING]: { type: 'string' },
  [ScalarType.UINT32]: { type: 'integer', format: 'int64', minimum: 0 },
  [ScalarType.UINT64]: { type: 'string', format: 'uint64' },
}

const WELL_KNOWN: Readonly<Record<string, Schema>> = {
  'google.protobuf.FieldMask': { type: 'string', format: 'field-mask' },
  'google.protobuf.Struct': { type: 'object', additionalProperties: true },
  'google.protobuf.Timestamp': { type: 'string', format: 'date-time' },
}

const ref = (name: string): Schema => ({ $ref: `#/components/schemas/${name}` })

/** In JSON, an error's `Any` fields are expanded. */
const ERRORS: Readonly<Record<string, Schema>> = {
  RpcStatus: {
    type: 'object',
    description: 'An error, as a google.rpc.Status with a gRPC status code.',
    properties: {
      code: SCALARS[ScalarType.INT32],
      message: { type: 'string' },
      details: { type: 'array', items: ref('ErrorDetail') },
    },
  },
  ErrorDetail: {
    type: 'object',
    properties: {
      reason: { type: 'string', description: 'A stable identifier, such as "over-quota".' },
      lines: { type: 'array', items: { type: 'string' }, description: 'Hints for users.' },
      report: ref('PlacementReport'),
    },
  },
}

const SHARED_COMPONENTS = {
  securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
  parameters: {
    IdempotencyKey: {
      name: 'Idempotency-Key',
      in: 'header',
      description: 'A change that is repeated with the same key is applied only once.',
      schema: { type: 'string', maxLength: 128 },
    },
  },
  responses: {
    Error: { description: 'The call failed.', content: jsonContent('RpcStatus') },
  },
}

/** The document for the package keelson.v1, as JSON. No field is required. */
export function generateOpenApi(contract: readonly DescFile[]): string {
  const files = contract.filter(({ proto }) => proto.package === 'keelson.v1')
  const commentOf = commentsOf(files)
  const describe: Describe = (one) => commentOf(one).replace(/\s+/g, ' ').trim() || undefined
  const services = files.flatMap((file) => file.services)
  const methods = services.flatMap((service) => service.methods)
  const types = files.flatMap(({ enums, messages }) => [...enums, ...messages])
  const schemas = types.map((type) => [type.name, ERRORS[type.name] ?? typeSchema(type, describe)])
  const paths = methods.map((method) => [
    `/${method.parent.typeName}/${method.name}`,
    { post: operationOf(method, describe) },
  ])

  const document = {
    openapi: '3.0.3',
    info: { title: 'Keelson API', version: 'v1' },
    security: [{ token: [] }],
    tags: services.map((service) => ({ name: service.name, description: describe(service) })),
    paths: Object.fromEntries(paths),
    components: { ...SHARED_COMPONENTS, schemas: Object.fromEntries(schemas) },
  }

  return `${JSON.stringify(document, undefined, 1)}\n`
}

function operationOf(method: DescMethod, describe: Describe): object {
  const { input, methodKind, name, output, parent } = method
  const isUnary = methodKind === 'unary'
  const line = { type: 'object', properties: { result: ref(output.name), error: ref('RpcStatus') } }
  const success = isUnary
    ? { description: describe(output), content: jsonContent(output.name) }
    : {
        description: 'One object per line. An error ends the stream. Empty lines are keepalives.',
        content: { 'application/x-ndjson': { schema: line } },
      }

  const takesKey = isUnary && !/^(Batch|Get|List)/.test(name)
  return {
    operationId: name,
    tags: [parent.name],
    description: describe(method),
    parameters: takesKey ? [{ $ref: '#/components/parameters/IdempotencyKey' }] : undefined,
    requestBody: { required: true, content: jsonContent(input.name) },
    responses: { 200: success, default: { $ref: '#/components/responses/Error' } },
  }
}

function jsonContent(name: string): object {
  return { 'application/json': { schema: ref(name) } }
}

function typeSchema(type: DescEnum | DescMessage, describe: Describe): Schema {
  const description = describe(type)
  if (type.kind === 'enum') {
    return { type: 'string', description, enum: type.values.map(({ name }) => name) }
  }

  const properties = type.fields.map((field) => {
    const choices = field.oneof?.fields.map(({ jsonName }) => jsonName).join(', ')
    const text = choices ? `${describe(field)} Set only one of: ${choices}.` : describe(field)
    return [field.jsonName, { ...fieldSchema(field), description: text }]
  })

  return { type: 'object', description, properties: Object.fromEntries(properties) }
}

function fieldSchema(field: DescField): Schema {
  const named = field.message ?? field.enum
  const own = named?.typeName.startsWith('keelson.v1.') ? ref(named.name) : undefined
  const value = own ?? (named ? WELL_KNOWN[named.typeName] : SCALARS[field.scalar!])
  if (!value) throw new Error(`${field} has a type without an OpenAPI schema`)
  if (field.fieldKind === 'list') return { type: 'array', items: value }
  if (field.fieldKind === 'map') return { type: 'object', additionalProperties: value }

  // OpenAPI 3.0 ignores a description beside a reference.
  return own ? { allOf: [own] } : value
}
