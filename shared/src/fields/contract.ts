/** Looks up the API's protobuf message descriptors by name. */
import { readFileSync } from 'node:fs'
import {
  createFileRegistry,
  type DescEnum,
  type DescField,
  type DescMessage,
  fromBinary,
  type Registry,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'

let registry: Registry | undefined

/** The message of a name such as "keelson.v1.Volume". */
export function typeOf(message: string): DescMessage {
  registry ??= createFileRegistry(
    fromBinary(
      FileDescriptorSetSchema,
      readFileSync(new URL('../gen/descriptors.binpb', import.meta.url)),
    ),
  )
  const type = registry.getMessage(message)
  if (!type) throw new Error(`the contract has no message ${message}`)
  return type
}

/** What a field is called in JSON. */
export function fieldJsonName({ jsonName }: DescField): string {
  return jsonName
}

/** "cluster" for POLICY_SCOPE_CLUSTER. */
export function shortEnumName({ sharedPrefix = '' }: DescEnum, name: string): string {
  return name.slice(sharedPrefix.length).toLowerCase().replaceAll('_', '-')
}
