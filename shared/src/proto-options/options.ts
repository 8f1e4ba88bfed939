/** Reads the custom options of `keelson/v1/options.proto` from protobuf descriptors. */
import {
  type DescExtension,
  type DescField,
  type DescFile,
  type DescMessage,
  getOption,
  ScalarType,
} from '@bufbuild/protobuf'

/** What a field declares. An option that is not set is 0, empty or false. */
export interface FieldOptions {
  readonly maxItems: number
  readonly maxKeyLength: number
  readonly maxLength: number
  /** The message of the resource type that the field names. */
  readonly references: string
  readonly weakReference: boolean
  readonly immutable: boolean
  readonly keptIfOmitted: boolean
  readonly clearedByEmpty: boolean
  readonly createOnly: boolean
}

/** The options of a field. */
export function optionsOf(field: DescField): FieldOptions {
  function read(name: string): unknown {
    const option = findOption(field.parent.file, name)
    return option && getOption(field, option)
  }

  return {
    maxItems: Number(read('max_items') ?? 0),
    maxKeyLength: Number(read('max_key_length') ?? 0),
    maxLength: Number(read('max_length') ?? 0),
    references: String(read('references') ?? ''),
    weakReference: Boolean(read('weak_reference')),
    immutable: Boolean(read('immutable')),
    keptIfOmitted: Boolean(read('kept_if_omitted')),
    clearedByEmpty: Boolean(read('cleared_by_empty')),
    createOnly: Boolean(read('create_only')),
  }
}

/** The noun of a resource type, such as "vm"; empty for other messages. */
export function nounOf(message: DescMessage): string {
  const option = findOption(message.file, 'noun')
  return option ? String(getOption(message, option)) : ''
}

/** The fields that `open_to_tenants` lists. Throws for a name that the message does not have. */
export function fieldsOpenToTenants(message: DescMessage): DescField[] {
  const option = findOption(message.file, 'open_to_tenants')
  const names = option ? String(getOption(message, option)).match(/\S+/g) : null
  return (names ?? []).map((name) => {
    const field = message.fields.find((one) => one.name === name)
    if (!field) throw new Error(`open_to_tenants: ${message.name} has no field ${name}`)
    return field
  })
}

function findOption({ dependencies }: DescFile, name: string): DescExtension | undefined {
  const options = dependencies.find((file) => file.name === 'keelson/v1/options')
  return options?.extensions.find((option) => option.name === name)
}

/**
 * Lists the limits that request fields need and do not declare, as "VolumeSpec.nodes: max_items".
 * Client streams are exempt: only cluster components open them, and are authorized first.
 */
export function missingLimits(files: readonly DescFile[]): string[] {
  const methods = files.flatMap(({ services }) => services).flatMap((service) => service.methods)
  const messages = new Set(methods.flatMap((one) => (one.proto.clientStreaming ? [] : one.input)))
  const missing: string[] = []

  for (const message of messages) {
    for (const field of message.fields) {
      if (field.message && !field.message.typeName.startsWith('google.')) {
        messages.add(field.message)
      }

      const options = missingOptions(field)
      if (options.length > 0) missing.push(`${message.name}.${field.name}: ${options.join(', ')}`)
    }
  }

  return missing
}

function missingOptions(field: DescField): string[] {
  const type = field.message?.typeName
  const isFreeForm = type === 'google.protobuf.Struct' || type === 'google.protobuf.FieldMask'
  const hasKeys = field.fieldKind === 'map' || type === 'google.protobuf.Struct'
  const isText = field.scalar === ScalarType.STRING || field.scalar === ScalarType.BYTES
  const { maxItems, maxKeyLength, maxLength } = optionsOf(field)

  const missing: string[] = []
  if (!maxItems && (field.fieldKind === 'list' || hasKeys || isFreeForm)) missing.push('max_items')
  if (!maxKeyLength && hasKeys) missing.push('max_key_length')
  if (!maxLength && (isText || isFreeForm)) missing.push('max_length')
  return missing
}
