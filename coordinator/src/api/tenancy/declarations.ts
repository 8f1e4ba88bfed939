/**
 * Merges each resource type's `tenancy` declaration into tables of the methods and fields that
 * tenants may use, and adds the standard methods.
 */

import * as api from '@keelson/shared/api'
import { contractOf } from '@keelson/shared/contract'
import {
  type FieldDeclarations,
  type MethodAccess,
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
  for (const [message, fields] of tables.flatMap((table) => Object.entries(table)))
    merged[message] = { ...merged[message], ...fields }
  return merged
}

/** The declared text fields of tenant-owned kinds. */
export const DECLARED_FIELDS: FieldDeclarations = mergeFields(
  ...[...OWNED_KINDS.values()].flatMap((owned): FieldDeclarations[] => [
    ...standardMethods(owned)
      .filter(({ method }) => hasField(method, 'name'))
      .map(({ method, name }) => ({ [`${method}Request`]: { name } })),
    owned.fields,
  ]),
)
