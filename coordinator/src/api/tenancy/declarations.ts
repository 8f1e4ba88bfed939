/**
 * Merges each resource type's `tenancy` declaration into tables of the methods and fields that
 * tenants may use, and adds the standard methods.
 */

import * as api from '@keelson/shared/api'
import { contractOf } from '@keelson/shared/contract'
import { assert } from '@keelson/shared/errors'
import { FIELD_REFERENCES } from '@keelson/shared/model'
import {
  type MethodAccess,
  type NamedKind,
  OWNED_KINDS,
  type OwnedKind,
  type Reference,
} from '../../kinds/index.ts'
import { rpcMethodName } from '../authorization.ts'

/** Values by message name and field name. */
export type FieldTable<T> = Readonly<Record<string, Readonly<Record<string, T>>>>

/** Access to each standard method, and to the object in its `name` field. */
const STANDARD = [
  ['create', 'create', 'new'],
  ['list', 'read', 'filter'],
  ['get', 'read', 'see'],
  ['watch', 'read', 'filter'],
  ['update', 'change', 'own'],
  ['remove', 'change', 'own'],
] as const

interface StandardMethod {
  readonly method: string
  readonly access: MethodAccess
  readonly name: Reference
}

function standardMethods({ kind, resource }: OwnedKind): readonly StandardMethod[] {
  const contract = contractOf(resource.message)
  return STANDARD.flatMap(([verb, access, name]) => {
    const path = contract[verb]?.path
    return path ? { method: rpcMethodName(path), access, name: { kind, access: name } } : []
  })
}

/** Tenant access to the methods of tenant-owned kinds. */
export const DECLARED_METHODS: ReadonlyMap<string, MethodAccess> = new Map(
  [...OWNED_KINDS.values()].flatMap((owned) => [
    ...standardMethods(owned).map(({ access, method }) => [method, access] as const),
    ...Object.entries(owned.methods ?? {}),
  ]),
)

/** Whether the request of a method has a field. */
export function hasField(method: string, field: string): boolean {
  // The generated code answers without loading the descriptors at startup.
  const messages: Readonly<Record<string, unknown>> = api
  return field in (messages[`${method}Request`] as api.MessageFns<object>).fromJSON({})
}

/** Merges tables field by field. A later table overrides an earlier one. */
export function mergeFields<T>(...tables: readonly FieldTable<T>[]): FieldTable<T> {
  const merged: Record<string, Record<string, T>> = {}
  for (const [message, fields] of tables.flatMap((table) => Object.entries(table))) {
    merged[message] = { ...merged[message], ...fields }
  }

  return merged
}

type Declarations = FieldTable<Reference>

/** Maps each field of a table, and drops those that become undefined. */
export function mapFields<T, U>(
  table: FieldTable<T>,
  map: (value: T, message: string, field: string) => U | undefined,
): FieldTable<U> {
  const result: Record<string, Record<string, U>> = {}
  for (const [message, fields] of Object.entries(table)) {
    for (const [field, value] of Object.entries(fields)) {
      const mapped = map(value, message, field)
      if (mapped !== undefined) result[message] = { ...result[message], [field]: mapped }
    }
  }

  return result
}

/** The tenant-owned kind in each field's `references` option. */
const REFERENCED_KINDS = mapFields<string, NamedKind>(
  FIELD_REFERENCES,
  (type) => [...OWNED_KINDS.values()].find(({ resource }) => resource.message === type)?.kind,
)

function accessOf(owned: OwnedKind): Declarations[] {
  const standard = standardMethods(owned)
    .filter(({ method }) => hasField(method, 'name'))
    .map(({ method, name }) => ({ [`${method}Request`]: { name } }))

  const others = mapFields(owned.fields, (access, message, field): Reference => {
    const kind = REFERENCED_KINDS[message]?.[field]
    assert(kind !== undefined, `${message}.${field} must reference a tenant-owned resource type`)
    return { access, kind }
  })

  return [...standard, others]
}

/** The request fields that tenant-owned kinds open to tenants. A reference alone opens none. */
export const DECLARED_ACCESS: Declarations = mergeFields(
  ...[...OWNED_KINDS.values()].flatMap(accessOf),
)

/** The same with all other references to tenant-owned kinds, such as those in responses. */
export const DECLARED_FIELDS: Declarations = mergeFields(
  mapFields(REFERENCED_KINDS, (kind): Reference => ({ access: 'see', kind })),
  DECLARED_ACCESS,
)
