/** Remembers deleted tenants, so that a new tenant with the same name gets nothing of theirs. */
import type { StateView } from '../../../state/index.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    /** The last deletion of each name. */
    readonly deletedTenant: DeletedTenant
  }
}

/** The record of a deletion. */
export interface DeletedTenant {
  readonly uid: string
  readonly deletedAt: number
  /** The usage that was recorded under the tenant's name on the day of the deletion. */
  readonly lastDayUsage: Readonly<Record<string, number>>
}

/** A tenant as a backup records it. Earlier releases recorded only the name. */
export interface RecordedOwner {
  readonly tenant: string
  readonly tenantUid?: string
  /** When an earlier tenant of this name was deleted, if there was one. */
  readonly namesakeDeletedAt?: number
}

/**
 * Identifies the tenant that currently has this name, for storing in a backup. Names can be reused,
 * so the result also has the tenant's UID and, if an earlier tenant had the same name, the time of
 * its deletion (`namesakeDeletedAt`).
 */
export function recordOwner(state: StateView, tenant: string): RecordedOwner {
  const tenantUid = state.table('tenant').get(tenant)?.meta.uid
  const namesakeDeletedAt = state.table('deletedTenant').get(tenant)?.deletedAt
  return {
    tenant,
    ...(tenantUid && { tenantUid }),
    ...(namesakeDeletedAt && { namesakeDeletedAt }),
  }
}

/**
 * Whether a backup made at `createdAt` may belong to a deleted tenant. Tenant names can be reused:
 * if "shop" is deleted and created again, the new "shop" must not get the old tenant's backups.
 *
 * The second parameter is the owner as the backup records it. `deletedElsewhereAt` is the time of a
 * deletion that is known only from other backups.
 */
export function isOfDeletedTenant(
  state: StateView,
  { namesakeDeletedAt: predecessorDeletedAt = 0, tenant, tenantUid = '' }: RecordedOwner,
  createdAt: number,
  deletedElsewhereAt = 0,
): boolean {
  const { deletedAt = 0, uid: deletedUid } = state.table('deletedTenant').get(tenant) ?? {}
  const currentUid = state.table('tenant').get(tenant)?.meta.uid
  if (tenantUid === currentUid) return false
  if (tenantUid === deletedUid) return true

  // The owner's UID is missing or unknown, so compare times. A time of 0 means "never deleted".
  const lastDeletedAt = Math.max(deletedAt, deletedElsewhereAt)
  const backupPredatesDeletion = createdAt <= lastDeletedAt

  // A backup records when the previous tenant with its owner's name was deleted. Only a later
  // deletion can be that of the owner itself.
  const mayBeOwnersDeletion = predecessorDeletedAt < lastDeletedAt
  return backupPredatesDeletion && mayBeOwnersDeletion
}
