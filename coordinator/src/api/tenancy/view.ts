/**
 * A tenant's view of the state: the resources of its subtree, and the storage classes. Read
 * handlers get this view, so they need no tenancy checks of their own.
 */
import type { CallContext } from '@keelson/shared/grpc'
import { isWithin } from '@keelson/shared/model'
import { OWNED_KINDS, ownerOf } from '../../kinds/index.ts'
import {
  RECORD_KINDS,
  type ReadonlyTable,
  type RecordKind,
  type RecordTypes,
  type StateView,
} from '../../state/index.ts'
import type { Change, Commit, Feed } from '../../store/commit/index.ts'
import type { CurrentTerm, ScheduledContext, Term } from '../term.ts'
import { followAsTenant } from './tenant-feed.ts'

/** Says whose a record is; undefined for the operator's. */
type Owners = {
  readonly [K in RecordKind]?: (record: RecordTypes[K], id: string) => string | undefined
}

/** Records about tenants and their objects. The objects' own kinds declare `tenancy` instead. */
const OWNERS: Owners = {
  deletedTenant: (_, id) => id,
  event: ({ tenant }) => tenant,
  managedApp: ({ meta }) => meta.tenant,
  managedAppUsage: ({ tenant }) => tenant,
  operation: ({ meta }) => meta.tenant,
  tenant: ({ meta }) => meta.name,
  tenantUsage: (_, id) => id.split('/')[0],
}

/** Kinds that every tenant sees; what is said of the cluster is its id. */
const SHARED: readonly RecordKind[] = ['class', 'cluster', 'dataBackupTarget']

/** Tenant that a caller is limited to; undefined for everybody else. */
export function tenantOf({ identity }: Pick<CallContext, 'identity'>): string | undefined {
  return identity.kind === 'user' ? identity.tenant : undefined
}

type IsSeen<T> = (record: T, id: string) => boolean

/** Whether a record is the tenant's, or of one below it. */
function sees(state: StateView, tenant: string, kind: RecordKind): IsSeen<unknown> {
  if (SHARED.includes(kind)) return () => true

  const owned = OWNED_KINDS.get(kind)
  const readOwner = owned ? (record: never) => ownerOf(state, owned.kind, record) : OWNERS[kind]
  if (!readOwner) return () => false

  const known = new Map<string, boolean>()

  const isOwn: IsSeen<unknown> = (record, id) => {
    const owner = readOwner(record as never, id) ?? ''
    const answer = known.get(owner) ?? (owner !== '' && isWithin(owner, tenant))
    known.set(owner, answer)
    return answer
  }

  // History outlives a tenant, and is not for the next one with the same name.
  const since = (): number => state.table('tenant').get(tenant)?.meta.createdAt ?? 0
  if (kind === 'event') {
    return (record, id) => isOwn(record, id) && (record as RecordTypes['event']).time >= since()
  }

  if (kind === 'operation') {
    return (record, id) =>
      isOwn(record, id) && ((record as RecordTypes['operation']).finishedAt ?? Infinity) >= since()
  }

  const isSharedWith = owned?.isSharedWith
  if (!isSharedWith) return isOwn
  return (record, id) => isOwn(record, id) || isSharedWith(tenant, record as never)
}

/** The rows of a table that are seen. */
function partOfTable<T>(table: ReadonlyTable<T>, isSeen: IsSeen<T>): ReadonlyTable<T> {
  const get = (id: string) => {
    const record = table.get(id)
    return record !== undefined && isSeen(record, id) ? record : undefined
  }

  const has = (id: string) => get(id) !== undefined

  function* entries() {
    for (const [id, record] of table.entries()) {
      if (isSeen(record, id)) yield [id, record] as const
    }
  }

  function* values() {
    for (const [, record] of entries()) yield record
  }

  const sortedIds = () => table.sortedIds().filter(has)
  return {
    entries,
    get,
    has,
    sortedIds,
    values,
    get size() {
      return sortedIds().length
    },
    idsWithPrefix: (prefix) => table.idsWithPrefix(prefix).filter(has),
  }
}

/** Parts of states by tenant: what is in them follows the state. */
const PARTS = new WeakMap<StateView, Map<string, StateView>>()

/** The state with what a tenant sees in it. Tables that it does not see are empty. */
export function createTenantView(state: StateView, tenant: string): StateView {
  const parts = PARTS.get(state) ?? new Map<string, StateView>()
  PARTS.set(state, parts)
  const part = parts.get(tenant) ?? makePart(state, tenant)
  parts.set(tenant, part)
  return part
}

function makePart(state: StateView, tenant: string): StateView {
  const tables = new Map<unknown, ReadonlyTable<unknown>>()
  for (const kind of RECORD_KINDS) {
    const table: ReadonlyTable<unknown> = state.table(kind)
    tables.set(table, partOfTable(table, sees(state, tenant, kind)))
  }

  // Descriptors, so that the revision goes on with the state.
  const properties = Object.getOwnPropertyDescriptors(state)
  for (const property of Object.values<PropertyDescriptor>(properties)) {
    const seen = tables.get(property.value)
    if (seen) property.value = seen
  }

  properties.table.value = (kind) => tables.get(state.table(kind)) as never
  return Object.defineProperties({}, properties) as StateView
}

/** The changes of a transaction that a tenant sees. */
function seenChanges(state: StateView, tenant: string): (commit: Commit) => Commit {
  const seen = new Map(RECORD_KINDS.map((kind) => [kind, sees(state, tenant, kind)]))

  const seenPart = (change: Change): readonly Change[] => {
    const isSeen = seen.get(change.kind)!
    const [before, value] = [change.before, change.value].map((record) =>
      record !== undefined && isSeen(record, change.id) ? record : undefined,
    )
    if (before === undefined && value === undefined) return []
    return [{ ...change, before, value } as Change]
  }

  return ({ changes, revision }) => ({ revision, changes: changes.flatMap(seenPart) })
}

/** The stream of changes with those that a tenant sees. */
function partOfFeed(term: Term, tenant: string, { takeTurn }: ScheduledContext): Feed {
  const { feed, state } = term.pipeline
  return {
    subscribe(subscriber) {
      const seen = seenChanges(state, tenant)
      return feed.subscribe((commit) => subscriber(seen(commit)))
    },
    follow(revision, signal) {
      const reader = { tenant, takeTurn, filter: seenChanges(state, tenant) }
      return followAsTenant(term, reader, revision, signal)
    },
  }
}

function partOfTerm(term: Term, tenant: string, context: ScheduledContext): Term {
  const { pipeline } = term
  const { state } = pipeline
  return {
    ...term,
    whole: state,
    pipeline: {
      ...pipeline,
      state: createTenantView(state, tenant),
      feed: partOfFeed(term, tenant, context),
    },
  }
}

/** Finds the current term, whose state is the tenant's view if the reader has a tenant token. */
export function withTenantView(current: CurrentTerm): CurrentTerm {
  return (context) => {
    const term = current(context)
    const tenant = context && tenantOf(context)
    return context && tenant !== undefined ? partOfTerm(term, tenant, context) : term
  }
}
