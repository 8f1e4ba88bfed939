/** Merges the fields that an update mask names into a stored spec. */
import { contractOf } from '@keelson/shared/contract'
import { suggestion } from '@keelson/shared/errors'
import { type DescMessage, typeOf } from '@keelson/shared/fields'
import { type AnyResource, refuseField } from '../../kinds/index.ts'
import type { Message } from '../tenancy/index.ts'

/** The record's spec in its API form, with the values of `patch` at `paths`. */
export function applyUpdateMask(
  resource: AnyResource,
  record: object,
  paths: readonly string[],
  patch: Message | undefined,
): Message {
  if (paths.length === 0) refuseField('update_mask', 'must name at least one field')

  const { message } = contractOf(resource.message)
  const type = typeOf(`keelson.v1.${resource.message}`).field.spec!.message!
  const toJson = (spec: unknown): unknown => (message.toJSON({ spec }) as Message).spec
  const source = toJson(patch)
  let spec = toJson((resource.codec.write(record) as Message).spec)
  for (const path of paths) spec = withValueOf(source, spec, parsePath(type, path.trim()))
  return (message.fromJSON({ spec }) as { readonly spec: Message }).spec
}

/** The JSON keys of a path such as "compute.memory_bytes", which may start with "spec.". */
function parsePath(spec: DescMessage, path: string): readonly string[] {
  const steps = path.replace(/^spec\./, '').split('.')
  // A hardware profile has no message of its own, and is validated after the merge.
  if (spec.typeName === 'google.protobuf.Struct') return steps

  let type: DescMessage | undefined = spec
  return steps.map((step, index) => {
    if (!type) {
      refuseField('update_mask', `"${path}": ${steps[index - 1]} can only be set as a whole`)
    }

    const field = type.fields.find(({ jsonName, name }) => step === jsonName || step === name)
    if (!field) {
      const known = type.fields.map(({ jsonName }) => jsonName)
      refuseField('update_mask', `"${path}" is not a field of the spec${suggestion(step, known)}`)
    }

    type = field.fieldKind === 'message' ? field.message : undefined
    return field.jsonName
  })
}

/** A copy of `target` that has the value of `source` at the path, or none if that has none. */
function withValueOf(source: unknown, target: unknown, [key, ...rest]: readonly string[]): unknown {
  if (key === undefined) return source
  if (source === undefined && target === undefined) return undefined

  const fields = fieldsOf(target)
  const value = withValueOf(fieldsOf(source).get(key), fields.get(key), rest)
  if (value === undefined) fields.delete(key)
  else fields.set(key, value)
  return Object.fromEntries(fields)
}

function fieldsOf(value: unknown): Map<string, unknown> {
  return new Map(typeof value === 'object' && value !== null ? Object.entries(value) : [])
}
