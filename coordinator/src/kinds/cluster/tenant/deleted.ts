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
  readonly deletedAt: number
  /** What had been counted for the name on the day of the deletion. */
  readonly lastDayUsage: Readonly<Record<string, number>>
}

/** A tenant, as data outside the store names it. Earlier releases did not record the UID. */
export interface RecordedOwner {
  readonly tenant: string
  readonly tenantUid?: string
}

/** Whether data from `createdAt` may belong to a deleted tenant, and not to its namesake. */
export function isOfDeletedTenant(
  state: StateView,
  { tenant, tenantUid }: RecordedOwner,
  createdAt: number,
): boolean {
  const deleted = state.table('deletedTenant').get(tenant)
  if (!deleted) return false
  if (tenantUid === undefined) return createdAt <= deleted.deletedAt
  return tenantUid !== state.table('tenant').get(tenant)?.meta.uid
}
