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
}

/** Identifies the tenant that has this name now, for storing in a backup. */
export function recordOwner(state: StateView, tenant: string): RecordedOwner {
  const tenantUid = state.table('tenant').get(tenant)?.meta.uid
  return { tenant, ...(tenantUid && { tenantUid }) }
}
