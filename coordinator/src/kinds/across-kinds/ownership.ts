/**
 * Determines which tenant owns or can see an object, event or operation, from each resource type's
 * `tenancy` declaration.
 */
import { isWithin, tenantOfNamespace } from '@keelson/shared/model'
import type { RecordKind, RecordTypes, StateView, Write } from '../../state/index.ts'
import type { Decision } from '../common/command.ts'
import type { NamedKind, ReadRecord, Tenancy } from '../common/tenancy.ts'
import type { AnyResource } from '../kind.ts'
import { KINDS } from '../registry.ts'

/** A kind that tenants own. */
export interface OwnedKind extends Tenancy {
  readonly kind: NamedKind
  readonly noun: string
  readonly resource: AnyResource
}

/** Tenant-owned kinds by record kind. */
export const OWNED_KINDS: ReadonlyMap<RecordKind, OwnedKind> = new Map(
  KINDS.flatMap(({ resource, tenancy }) =>
    resource && tenancy
      ? [[resource.kind, { kind: resource.kind, noun: resource.noun, resource, ...tenancy }]]
      : [],
  ),
)

const BY_WORD = new Map([...OWNED_KINDS.values()].map((one) => [one.resource.noun, one.kind]))

/** The tenant-owned kind that subjects and the CLI call `word`, such as "vm". */
export function ownedKindOf(word: string): NamedKind | undefined {
  return BY_WORD.get(word)
}

/** Splits "vm/web" at its first slash. */
export function splitSubject(subject: string): readonly [word: string, name: string] {
  const at = subject.indexOf('/')
  return at < 0 ? [subject, ''] : [subject.slice(0, at), subject.slice(at + 1)]
}

/** The tenant that owns an object; empty for the administrator. */
export function ownerOf(state: StateView, kind: NamedKind, record: RecordTypes[NamedKind]): string {
  return readOwner((other, id) => state.table(other).get(id), kind, record) ?? ''
}

/** Whether an object belongs to the tenant or a descendant, or is shared with the tenant. */
export function isVisibleTo(
  state: StateView,
  tenant: string,
  kind: NamedKind,
  record: RecordTypes[NamedKind],
): boolean {
  return (
    isWithin(ownerOf(state, kind, record), tenant) ||
    (OWNED_KINDS.get(kind)?.isSharedWith?.(tenant, record) ?? false)
  )
}

/** Subjects of the objects that block the deletion of a tenant. */
export function objectsBlockingDeletion(state: StateView, tenant: string): readonly string[] {
  return [...OWNED_KINDS.values()].flatMap(({ isInternal, kind, resource }) =>
    [...state.table(kind).values()]
      .filter(({ meta }) => meta.tenant === tenant && !isInternal?.(meta.name))
      .map(({ meta }) => `${resource.noun}/${meta.name}`),
  )
}

/** Assigns the events and operations of a decision to the owners of their subjects. */
export function withOwners(state: StateView, decision: Decision): Decision {
  const { writes } = decision
  // An object that this decision deletes is still in the state.
  const read: ReadRecord = (kind, id) =>
    (writes.find((one) => one.kind === kind && one.id === id)?.value ??
      state.table(kind).get(id)) as never

  return { ...decision, writes: writes.map((write) => withOwner(read, write)) }
}

function withOwner(read: ReadRecord, write: Write): Write {
  if (write.value === undefined) return write

  if (write.kind === 'event') {
    const tenant = ownerOfSubject(read, write.value.subject)
    return tenant === undefined ? write : { ...write, value: { ...write.value, tenant } }
  }

  if (write.kind !== 'operation' || write.value.meta.tenant !== undefined) return write

  const tenant = ownerOfSubject(read, write.value.subject)
  if (tenant === undefined) return write
  return { ...write, value: { ...write.value, meta: { ...write.value.meta, tenant } } }
}

function ownerOfSubject(read: ReadRecord, subject: string): string | undefined {
  const [word, name] = splitSubject(subject)
  if (word === 'tenant') return name
  if (word === 'app') return tenantOfNamespace(name.split('/')[0]!) || undefined

  const kind = ownedKindOf(word)
  const record = kind && read(kind, name)
  return record && readOwner(read, kind, record)
}

function readOwner(
  read: ReadRecord,
  kind: NamedKind,
  record: RecordTypes[NamedKind],
): string | undefined {
  return record.meta.tenant ?? OWNED_KINDS.get(kind)?.ownerOf?.(record, read)
}
