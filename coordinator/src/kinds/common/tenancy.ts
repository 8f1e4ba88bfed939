/**
 * The interface with which a resource type declares tenant ownership: the methods that tenants may
 * call, and the objects that their requests may name.
 */
import type { ObjectMeta } from '@keelson/shared/model'
import type { RecordKind, RecordTypes } from '../../state/index.ts'

/** A kind whose records have a name and can have an owner. */
export type NamedKind = {
  [K in RecordKind]: RecordTypes[K] extends { readonly meta: ObjectMeta } ? K : never
}[RecordKind]

export type ReadRecord = <K extends RecordKind>(kind: K, id: string) => RecordTypes[K] | undefined

/** What a tenant's token can do with a method. `create` makes the caller the default owner. */
export type MethodAccess = 'read' | 'change' | 'create' | 'closed' | { readonly batchOf: string }

/** A field that names objects of a tenant-owned kind. */
export interface Reference {
  readonly kind: NamedKind
  /**
   * - `new`: the request creates the object.
   * - `own`: it must belong to the caller's tenant or a descendant.
   * - `use`: it may also be shared with the caller.
   * - `see`: no check, because the handler reads the tenant's view or the field is output.
   * - `filter`: like `see`, and the object need not exist.
   */
  readonly access: 'new' | 'own' | 'use' | 'see' | 'filter'
}

/** Access to request fields that have the `references` option, by message name and field name. */
export type FieldDeclarations = Readonly<
  Record<string, Readonly<Record<string, Reference['access']>>>
>

/**
 * Tenants can create, list, get, watch, update, label and delete their objects of such a kind.
 * They see its events and operations, and cannot be deleted while they own one.
 */
export interface Tenancy {
  /** The kind in error messages, if that differs from the resource's noun. */
  readonly noun?: string
  /** Methods besides the standard ones. */
  readonly methods?: Readonly<Record<string, MethodAccess>>
  /**
   * References besides `name` and `tenant` of the standard requests. Tenants can set another text
   * field only if it is `open_to_tenants`, or has a rule in `api/tenancy/field-rules.ts`.
   */
  readonly fields: FieldDeclarations
  /** The owner, if `meta.tenant` can lack it. */
  ownerOf?(record: RecordTypes[NamedKind], read: ReadRecord): string | undefined
  /** Whether a tenant can see and use an object that it does not own. */
  isSharedWith?(tenant: string, record: RecordTypes[NamedKind]): boolean
  /** Whether Keelson removes the object itself, so that it does not block deleting its tenant. */
  isInternal?(name: string): boolean
}

/** Declares a field that names objects of a kind. */
export function ref(access: Reference['access'], kind: NamedKind): Reference {
  return { access, kind }
}
