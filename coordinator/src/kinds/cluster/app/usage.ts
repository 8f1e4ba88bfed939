/**
 * Meters the usage of each managed app. The app's record has its present amounts and since when,
 * and each change adds the period that it ends to the monthly records.
 */
import { parseAppId, type TenantUsage } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { formatIsoDay, rowOf, type UsageQuery, withUsageAdded } from '../tenant/usage.ts'
import type { AppRecord, MonthlyAppUsage } from './records.ts'

const DAY_MS = 24 * 3_600_000

/** A tenant that keeps creating apps must not fill the store. Its further apps share one record. */
const MAX_APPS_PER_MONTH = 1_000
const OTHER_APPS = 'other'

/** Stores what the app has used up to now, before its amounts change or it is forgotten. */
export function closeUsagePeriod(draft: Draft, app: AppRecord): void {
  const months = withOpenPeriods(draft.state, [app], draft.stamp.now, (id) =>
    draft.get('managedAppUsage', id),
  )

  for (const [id, month] of months) draft.put('managedAppUsage', id, month)
}

/** The monthly records that the apps' present periods touch, by ID, with those periods added. */
function withOpenPeriods(
  state: StateView,
  apps: readonly AppRecord[],
  now: number,
  findStored: (id: string) => MonthlyAppUsage | undefined,
): Map<string, MonthlyAppUsage> {
  const months = new Map<string, MonthlyAppUsage>()

  for (const { meta, using } of apps) {
    const tenant = state.table('tenant').get(meta.tenant ?? '')?.meta
    if (!using || !tenant) continue

    const amounts = new Map(Object.entries(using.amounts))
    const owner = { tenant: tenant.name, tenantCreatedAt: tenant.createdAt }

    for (let from = using.since; from < now;) {
      const until = Math.min(now, (Math.floor(from / DAY_MS) + 1) * DAY_MS)
      const day = formatIsoDay(from)
      const { app, id } = chooseRecord(state, owner, meta.name, day)

      const { days = {} } = months.get(id) ?? findStored(id) ?? {}
      const sums = withUsageAdded(days[day], amounts, until - from)
      months.set(id, { ...owner, app, days: { ...days, [day]: sums } })
      from = until
    }
  }

  return months
}

function chooseRecord(
  state: StateView,
  { tenant, tenantCreatedAt }: Pick<MonthlyAppUsage, 'tenant' | 'tenantCreatedAt'>,
  app: string,
  day: string,
): { readonly app: string; readonly id: string } {
  const stored = state.table('managedAppUsage')
  const prefix = `${tenant}/${day.slice(0, 7)}/`
  const { kind, name } = parseAppId(app)

  // A tenant that takes a deleted one's name must not see that one's apps.
  const id = `${prefix}${kind}/${name}/${tenantCreatedAt}`
  const hasRoom = stored.has(id) || stored.idsWithPrefix(prefix).length < MAX_APPS_PER_MONTH
  return hasRoom
    ? { app, id }
    : { app: OTHER_APPS, id: `${prefix}${OTHER_APPS}/${tenantCreatedAt}` }
}

/** A row for each app and day up to `now`, in order of tenant, day and app. */
export function appUsageRows(
  state: StateView,
  { fromDay, includesTenant, since = 0, toDay }: UsageQuery,
  now: number,
): TenantUsage[] {
  const stored = state.table('managedAppUsage')
  const apps = [...state.table('managedApp').values()].filter(({ meta }) =>
    includesTenant(meta.tenant ?? ''),
  )

  const open = withOpenPeriods(state, apps, now, (id) => stored.get(id))

  const rows = new Map<string, { month: MonthlyAppUsage; day: string; sums: Sums }>()
  for (const month of new Map([...stored.entries(), ...open]).values()) {
    if (!includesTenant(month.tenant) || month.tenantCreatedAt < since) continue

    for (const [day, own] of Object.entries(month.days)) {
      if (day < fromDay || day > toDay) continue

      // Two tenants of one name can have had the same app on the same day.
      const key = usageRowKey({ ...month, day })
      const sums = withUsageAdded(rows.get(key)?.sums, new Map(Object.entries(own)), 1)
      rows.set(key, { month, day, sums })
    }
  }

  return [...rows]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, { day, month, sums }]) => ({ ...rowOf(month.tenant, day, sums), app: month.app }))
}

type Sums = MonthlyAppUsage['days'][string]

/** Orders the rows of a usage report, and marks the end of a page. */
export function usageRowKey({
  app,
  day,
  tenant,
}: Pick<TenantUsage, 'app' | 'day' | 'tenant'>): string {
  return `${tenant}/${day}${app === undefined ? '' : `/${app}`}`
}
