/** Looks up the API's protobuf message descriptors by name. */
import { readFileSync } from 'node:fs'
import {
  createFileRegistry,
  type DescEnum,
  type DescField,
  type DescMessage,
  type FileRegistry,
  fromBinary,
} from '@bufbuild/protobuf'
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'

let registry: FileRegistry | undefined

/** The descriptors of all proto files, loaded on first use. */
export function descriptors(): FileRegistry {
  registry ??= createFileRegistry(
    fromBinary(
      FileDescriptorSetSchema,
      readFileSync(new URL('../gen/descriptors.binpb', import.meta.url)),
    ),
  )

  return registry
}

/** The request of a method such as "/keelson.v1.VolumeService/GetVolume". */
export function requestTypeOf(path: string): DescMessage {
  const [, service = '', name] = path.split('/')
  const method = descriptors()
    .getService(service)
    ?.methods.find((one) => one.name === name)
  if (!method) throw new Error(`the contract has no method ${path}`)
  return method.input
}

/** The message of a name such as "keelson.v1.Volume". */
export function typeOf(message: string): DescMessage {
  const type = descriptors().getMessage(message)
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
