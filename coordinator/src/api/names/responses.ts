/**
 * Replaces the IDs in a response with the shortest names that mean the same objects for the caller.
 * A client can therefore send back any name that it has read, even if it knows nothing of tenants.
 */
import type { DescField, DescMessage } from '@keelson/shared/fields'
import { flatName, isWithin, localName, type ObjectMeta, scopeOf } from '@keelson/shared/model'
import { type NamedKind, ownedKindOf, splitSubject } from '../../kinds/index.ts'
import type { Message } from '../tenancy/index.ts'
import { mapNames, RESOURCE_NAMES } from './fields.ts'
import { type Caller, candidateIds, canSee, formerOwners, ownerOfId } from './lookup.ts'
import { getNameIndex } from './name-index.ts'

/** The message with names. `outerOwner` owns the object that the message is part of. */
export function presentMessage(
  caller: Caller,
  type: DescMessage,
  message: Message,
  outerOwner = caller.tenant,
): Message {
  const kind = RESOURCE_NAMES.get(type.name)?.kind
  const meta = kind && (message.meta as Pick<ObjectMeta, 'name' | 'tenant'> | undefined)
  const owner = meta ? (meta.tenant ?? '') : outerOwner
  const mapped = mapNames(type, message, {
    nested: (inner, value) => presentMessage(caller, inner, value, owner),
    name(id, use, field) {
      if (use === 'subject') return presentSubject(caller, id)
      return isLocalInKubernetes(caller, field) && means(caller, use.kind, owner, id)
        ? localName(id)
        : presentId(caller, use.kind, id, owner)
    },
  })
  if (!kind || !meta) return mapped

  const name = presentId(caller, kind, meta.name, caller.tenant)
  return name === meta.name ? mapped : { ...mapped, meta: { ...meta, name } }
}

/** The layer compares this field with the network name that a tenant wrote in a VMInstance. */
function isLocalInKubernetes({ isKubernetes }: Caller, { parent }: DescField): boolean {
  return isKubernetes && parent.name === 'VirtualMachineInterface'
}

function presentSubject(caller: Caller, subject: string): string {
  const [word, id] = splitSubject(subject)
  const kind = ownedKindOf(word)
  return kind && id !== '' ? `${word}/${presentId(caller, kind, id, caller.tenant)}` : subject
}

/** A reference must mean the same in a request of the caller and in a spec of `owner`. */
function presentId(caller: Caller, kind: NamedKind, id: string, owner: string): string {
  const isQualified = id.includes('/')
  if (!isQualified && !getNameIndex(caller.state).hasQualifiedIds(kind)) return id
  if (caller.isKubernetes) return flatName(id)

  if (
    means(caller, kind, caller.tenant, id) &&
    (owner === caller.tenant || means(caller, kind, owner, id))
  ) {
    return localName(id)
  }

  return isQualified ? id : `${ownerOfId(caller, kind, id) ?? ''}/${id}`
}

/** Whether the local name of `id` identifies it in the tenant `home`. */
function means(caller: Caller, kind: NamedKind, home: string, id: string): boolean {
  const name = localName(id)
  const isVisible = canSee(caller, kind, id)
  // An object of `home` would take precedence, so this holds for dry runs and deletions too.
  if (!isVisible && scopeOf(id) === home) return true

  const found = candidateIds(caller, kind, home, name)
  if (isVisible || found.length > 0) return found.length === 1 && found[0] === id
  if (id === name) return true

  // Deleted objects of different tenants stay distinguishable in the history.
  return (
    isWithin(scopeOf(id), home) &&
    formerOwners(caller, kind, home, name).every((owner) => owner === scopeOf(id))
  )
}
