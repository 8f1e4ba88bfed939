/** Lists the resources of a tenant and its descendants, in order of deletion. */
import { isWithin, type ObjectMeta, type TenantDeletionPlan } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { NamedKind, ReadRecord } from '../../common/tenancy.ts'
import { type DeletableKind, deletableKinds } from './owned-kinds.ts'

/**
 * Resources are deleted in waves, each after the previous wave is gone. So no VM outlives its
 * firewall, and a deletion that is cancelled early has not touched the backups.
 */
const WAVES: Partial<Record<NamedKind, number>> = {
  schedule: 0,
  virtualMachine: 0,
  dataBackup: 2,
  tenant: 3,
}

const DEFAULT_WAVE = 1

/** A resource to delete. */
export interface Item {
  readonly kind: NamedKind
  readonly meta: ObjectMeta
  readonly subject: string
  readonly wave: number
}

const MAX_LISTED = 1_000

/**
 * All resources of a tenant and its descendants in order of deletion, followed by the tenants
 * themselves. Child tenants precede their parents, so `tenant` is the last item.
 */
export function inventoryOf(state: StateView, tenant: string): readonly Item[] {
  const owned = deletableKinds().flatMap((kind) => itemsOf(state, tenant, kind))
  const table = state.table('tenant')

  // A child's name starts with its parent's name, so reverse name order puts children first.
  const tenants = table
    .sortedIds()
    .filter((name) => isWithin(name, tenant))
    .reverse()
    .map((name) => itemOf('tenant', 'tenant', table.get(name)!.meta))

  // `wave` is the round in which an item is deleted. The sort keeps the order within a round.
  return [...owned, ...tenants].sort((a, b) => a.wave - b.wave)
}

/**
 * The resources of one kind that belong to the tenant or its descendants, without internal
 * resources. If a record names no tenant, the kind's `ownerOf` derives the owner from related
 * records.
 */
function itemsOf(state: StateView, tenant: string, { kind, noun, tenancy }: DeletableKind): Item[] {
  const read: ReadRecord = (other, id) => state.table(other).get(id)
  return state
    .table(kind)
    .sortedIds()
    .flatMap((id) => {
      const record = read(kind, id)!
      const owner = record.meta.tenant ?? tenancy.ownerOf?.(record, read) ?? ''
      return isWithin(owner, tenant) && !tenancy.isInternal?.(id)
        ? itemOf(kind, noun, record.meta)
        : []
    })
}

/** Builds the entry for a resource to delete. Entries with a lower `wave` are deleted first. */
function itemOf(kind: NamedKind, noun: string, meta: ObjectMeta): Item {
  return { kind, meta, subject: `${noun}/${meta.name}`, wave: WAVES[kind] ?? DEFAULT_WAVE }
}

/**
 * Whether the item is a backup that outlives its tenant: it has data, is not already being deleted,
 * and the tenant's deletion does not include backups.
 */
export function isKeptBackup(
  state: StateView,
  { kind, meta }: Item,
  deleteBackups: boolean,
): boolean {
  if (kind !== 'dataBackup' || deleteBackups || meta.deletionRequestedAt !== undefined) return false
  return state.table(kind).get(meta.name)!.hasData
}

/** Lists the resources that a cascading deletion would remove now. */
export function planTenantDeletion(
  state: StateView,
  tenant: string,
  deleteBackups: boolean,
): TenantDeletionPlan {
  const all = inventoryOf(state, tenant)
  const deleted = all.filter((item) => !isKeptBackup(state, item, deleteBackups))
  return {
    resources: deleted.slice(0, MAX_LISTED).map(({ subject }) => subject),
    resourceCount: deleted.length,
    keptBackupCount: all.length - deleted.length,
  }
}
