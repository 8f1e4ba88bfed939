/**
 * Replaces the names in a request with IDs. The request's own fields are resolved for the caller.
 * References in its spec are resolved in the tenant that owns the object.
 */
import { type DescMessage, typeOf } from '@keelson/shared/fields'
import { isWithin, localName, scopeOf } from '@keelson/shared/model'
import { type NamedKind, OWNED_KINDS, type Reference } from '../../kinds/index.ts'
import type { Message } from '../tenancy/index.ts'
import { findNameUse, mapNames, type NameMapper } from './fields.ts'
import { resolveFilter } from './filters.ts'
import { type Caller, candidateIds, canSee, ownerOfId, ownId } from './lookup.ts'
import { type NameScope, resolveName } from './resolve.ts'

/** The object that a request is about. */
export interface RequestTarget {
  readonly kind: NamedKind
  readonly id: string
}

/** The request with IDs. Raises INVALID_ARGUMENT for an ambiguous name. */
export function resolveRequest(caller: Caller, type: DescMessage, request: Message): Message {
  const created = newNameField(type)
  const newName = created ? (request[created.field] as string) : ''
  const askedOwner = (request.tenant as string | undefined) || tenantIn(caller, newName)
  const isClusterWide = caller.isKubernetes || (caller.tenant === '' && Boolean(request.kubernetes))
  const scope: NameScope = { caller, home: caller.tenant, isClusterWide, known: new Map() }
  let target: RequestTarget | undefined
  const resolved = mapNames(type, request, {
    nested: (_, message) => message,
    name(name, use) {
      // A new watch refuses an ambiguous name. A resumed one must outlast new namesakes.
      if (use !== 'subject' && request.resourceVersion === 0n) resolveName(scope, use, name)
      if (use === 'subject' || use.access === 'filter') return resolveFilter(caller, use, name)
      if (use.access === 'new') return name

      const id = resolveSource(scope, use, name, askedOwner)
      target ??= { kind: use.kind, id }
      return id
    },
  })

  const sourceOwner = target ? ownerOfId(caller, target.kind, target.id) : appOwner(caller, request)
  const canChooseOwner = created !== undefined && 'tenant' in type.field
  const home = (canChooseOwner && askedOwner) || (sourceOwner ?? (askedOwner || caller.tenant))
  if (!created) return resolveSpec({ ...scope, home }, target, type, resolved)

  // The tenancy rules deny it. Resolving first would reveal the other tenant's names.
  if (!isWithin(home, caller.tenant)) return resolved

  const id = resolveName({ ...scope, home }, created.use, newName)
  return {
    ...resolveSpec({ ...scope, home }, { kind: created.use.kind, id }, type, resolved),
    [created.field]: id,
    ...(canChooseOwner && { tenant: askedOwner }),
  }
}

function newNameField(type: DescMessage): { field: string; use: Reference } | undefined {
  for (const field of type.fields) {
    const use = findNameUse(field, {})
    if (typeof use === 'object' && use.access === 'new') return { field: field.localName, use }
  }

  return undefined
}

/** The owner of the app that a request names as its source, if the caller can see that. */
function appOwner({ state, tenant }: Caller, { app }: Message): string | undefined {
  const meta = typeof app === 'string' ? state.table('managedApp').get(app)?.meta : undefined
  return meta && isWithin(meta.tenant ?? '', tenant) ? (meta.tenant ?? '') : undefined
}

/** The tenant in "shop/web", if the caller can act for it. */
function tenantIn({ tenant }: Caller, name: string): string {
  const named = scopeOf(name)
  return isWithin(named, tenant) ? named : ''
}

/** The source of a copy is the new owner's object, unless its name already means another. */
function resolveSource(scope: NameScope, use: Reference, name: string, newOwner: string): string {
  const { caller, home } = scope
  const isOpen = newOwner !== '' && candidateIds(caller, use.kind, home, name).length !== 1
  return (isOpen && ownId(caller, use.kind, newOwner, name)) || resolveName(scope, use, name)
}

/** Resolves the messages nested in `message`, which describe `target`. */
export function resolveSpec(
  scope: NameScope,
  target: RequestTarget | undefined,
  type: DescMessage,
  message: Message,
): Message {
  return mapNames(type, message, {
    name: (name) => name,
    nested: (inner, value) =>
      resolveNested({ ...scope, known: knownIds(scope.caller, target) }, inner, value),
  })
}

function resolveNested(outer: NameScope, type: DescMessage, message: Message): Message {
  // A placement query names the tenant of its hypothetical object.
  const scope = message.tenant ? { ...outer, home: message.tenant as string } : outer
  return mapNames(type, message, {
    name: (name, use) => (use === 'subject' ? name : resolveName(scope, use, name)),
    nested: (inner, value) => resolveNested(scope, inner, value),
  })
}

/** Sending a spec again must not rebind its references to objects that others created since. */
function knownIds(caller: Caller, target: RequestTarget | undefined): NameScope['known'] {
  const known = new Map<string, Set<string>>()
  if (!target) return known

  function add(kind: NamedKind, id: string): string {
    const key = `${kind}/${localName(id)}`
    known.set(key, (known.get(key) ?? new Set<string>()).add(id))
    return id
  }

  add(target.kind, target.id)
  if (!canSee(caller, target.kind, target.id)) return known

  const collect: NameMapper = {
    name: (id, use) => (use === 'subject' ? id : add(use.kind, id)),
    nested: (type, message) => mapNames(type, message, collect),
  }

  const { message } = OWNED_KINDS.get(target.kind)!.resource
  collect.nested(typeOf(`keelson.v1.${message}`), { spec: storedSpec(caller, target) })
  return known
}

/** Undefined for a record that cannot be encoded, so that an update can still repair it. */
function storedSpec({ state }: Caller, { id, kind }: RequestTarget): unknown {
  const { codec } = OWNED_KINDS.get(kind)!.resource
  try {
    return (codec.write(state.table(kind).get(id)) as Message).spec
  } catch {
    return undefined
  }
}
