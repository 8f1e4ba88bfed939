/**
 * Meters tenants' resource usage for billing: amount multiplied by time, summed per day. Usage is
 * counted periodically and just before it changes, so it is constant between two counts.
 */
import { ROOT_TENANT, sameData, type TenantUsage, type Volume } from '@keelson/shared/model'
import {
  type Amounts,
  addAmounts,
  classKey,
  computeUsedByVm,
  createDraft,
  createSelection,
  type Draft,
  incomingClassOf,
  MAXIMUM_WRITES,
  quotaUsedByRecord,
  type RecordUsage,
  type StateView,
  splitKey,
  totalOwnUsage,
  type VmRecord,
  type Write,
} from '../../../state/index.ts'
import type { CommandOf, Decision, Stamp } from '../../common/command.ts'
import type { DeletedTenant } from './deleted.ts'

/** A tenant's metered usage in one month. */
export interface MonthlyUsage {
  /** Usage up to this time is included in `days`. */
  readonly countedUntil: number
  /** Whether the tenant may have used billed resources since `countedUntil`. */
  readonly isUsing: boolean
  /** Amount times milliseconds, by day ("2026-12-24") and resource key. Traffic is in bytes. */
  readonly days: Readonly<Record<string, Readonly<Record<string, number>>>>
}

const DAY_MS = 24 * 3_600_000
const HOUR_MS = 3_600_000
/** Changes within this time share one count, so that a burst of requests writes little. */
const RESOLUTION_MS = 1_000
const GIB = 2 ** 30

/** Formats a timestamp as its day in UTC, such as "2026-12-24". */
export function formatIsoDay(time: number): string {
  return new Date(time).toISOString().slice(0, 10)
}

/** The ID of the tenant's usage record for the month that contains the day. */
export function usageId(tenant: string, day: string): string {
  return `${tenant}/${day.slice(0, 7)}`
}

/** Adds each tenant's usage from its last count until now. */
export function decideRecordUsage(
  state: StateView,
  { stamp, tenants }: CommandOf<'RecordTenantUsage'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const tenant of tenants) meterUntilNow(draft, tenant, { isUsageAboutToChange: false })
  return draft.decision({ name: '' })
}

/**
 * Extends a decision with billing records for each tenant whose resource usage it changes. Usage is
 * billed as amount multiplied by time, so the time up to now must be recorded at the old amount
 * before the change takes effect.
 */
export function withUsageCounted(state: StateView, stamp: Stamp, decision: Decision): Decision {
  // In a store of 0.1.0, metering begins once the controller has created the tenants' records.
  if (!state.table('tenant').has(ROOT_TENANT)) return decision

  const tenants = new Set(decision.writes.flatMap((write) => billedTenant(state, write) ?? []))
  if (tenants.size === 0) return decision

  const draft = createDraft(state, stamp)

  // Metering a tenant writes two monthly records if it spans the end of a month. Tenants that do
  // not fit in the transaction are left to the periodic metering.
  const maxTenants = Math.max(0, Math.floor((MAXIMUM_WRITES - decision.writes.length) / 2))
  for (const tenant of [...tenants].slice(0, maxTenants)) {
    // Skip a tenant that was metered a moment ago, so that a burst of requests causes few writes.
    const lastRecord = newestMonth(state, tenant)
    const wasJustMetered =
      lastRecord?.isUsing && stamp.now - lastRecord.countedUntil < RESOLUTION_MS
    if (!wasJustMetered) meterUntilNow(draft, tenant, { isUsageAboutToChange: true })
  }

  const { writes: billingWrites } = draft.decision(decision.outcome)
  return { ...decision, writes: [...decision.writes, ...billingWrites] }
}

/** The tenant whose billed usage the write may change; undefined if it affects no bill. */
function billedTenant(state: StateView, write: Write): string | undefined {
  const { id, kind, value } = write

  // A tenant's record holds the usage that its Kubernetes namespace reports.
  if (kind === 'tenant') {
    const used = state.table(kind).get(id)?.status.kubernetesGrant?.used
    return sameData(used, value?.status.kubernetesGrant?.used) ? undefined : id
  }

  // A VM that waits for its backup to be restored (`pendingStart`) takes up quota but is not
  // billed. Its billing can thus begin without a change in quota usage, so every write counts.
  if (kind === 'virtualMachine' && value && state.table(kind).get(id)?.pendingStart) {
    return value.meta.tenant
  }

  // Both parts of the usage are billed: `drawn`, which comes out of the quota granted to the
  // tenant's Kubernetes namespace, and `direct`, which is the rest.
  const before = quotaUsedByRecord({ kind, value: state.table(kind).get(id) } as Write)
  const after = quotaUsedByRecord(write)
  const billedAmounts = (usage: RecordUsage | undefined) =>
    usage ? [...usage.direct, ...usage.drawn].filter(([key]) => isBilled(key)) : []

  return sameData(billedAmounts(before), billedAmounts(after))
    ? undefined
    : (after ?? before)?.tenant
}

const changingClass = createSelection((volume: Volume) => incomingClassOf(volume) !== undefined)
const awaitingStart = createSelection(({ pendingStart }: VmRecord) => pendingStart !== undefined)

/**
 * The amounts for which the tenant is billed now, by resource. This is its quota usage, minus the
 * quota that is only reserved for later use.
 */
function billedUsage(state: StateView, tenant: string): Map<string, number> {
  const used = totalOwnUsage(state.tenancy.standing(tenant))
  const subtract = (amounts: Amounts) => addAmounts(used, amounts, -1)

  // Subtract the space that a storage migration reserves in its destination class.
  for (const volume of changingClass(state.volumes)) {
    if (volume.meta.tenant !== tenant) continue

    const destinationClass = incomingClassOf(volume)!
    subtract(new Map([[classKey(destinationClass), volume.spec.sizeBytes]]))
  }

  // Subtract the resources reserved for VMs that start once their backup is restored.
  for (const vm of awaitingStart(state.table('virtualMachine'))) {
    if (vm.meta.tenant === tenant) subtract(computeUsedByVm(vm))
  }

  return new Map([...used].filter(([key]) => isBilled(key)))
}

/**
 * Meters a tenant: adds its current usage, multiplied by the time since it was last metered, to its
 * daily totals. With `isUsageAboutToChange`, the time from now on is metered even if the tenant
 * uses nothing yet.
 */
function meterUntilNow(
  draft: Draft,
  tenant: string,
  { isUsageAboutToChange }: { readonly isUsageAboutToChange: boolean },
): void {
  const { stamp, state } = draft
  const lastRecord = newestMonth(state, tenant)
  const used = billedUsage(state, tenant)
  const isUsing = used.size > 0

  // Continue from the last count. If the tenant has used nothing since, there is no time to bill.
  const hasUnbilledTime = isUsing && lastRecord?.isUsing

  // The last count is in the future if the clock has gone back since.
  let from = hasUnbilledTime ? Math.min(lastRecord.countedUntil, stamp.now) : stamp.now

  // Split the period at each midnight (UTC). The loop runs at least once, to store `countedUntil`.
  do {
    const nextMidnight = (Math.floor(from / DAY_MS) + 1) * DAY_MS
    const until = Math.min(stamp.now, nextMidnight)
    const day = formatIsoDay(from)
    const id = usageId(tenant, day)
    const { days = {} } = draft.get('tenantUsage', id) ?? {}
    draft.put('tenantUsage', id, {
      countedUntil: until,
      isUsing: isUsing || isUsageAboutToChange,
      days: until > from ? { ...days, [day]: withUsageAdded(days[day], used, until - from) } : days,
    })
    from = until
  } while (from < stamp.now)
}

/** Adds amounts that do not depend on time, such as traffic, to the current day. */
export function addToUsage(draft: Draft, tenant: string, amounts: Amounts): void {
  const { now } = draft.stamp

  // Meter the time-based usage first. The code below may create the record of a new month with
  // `countedUntil` set to now, which would leave the time since the last count unbilled.
  meterUntilNow(draft, tenant, { isUsageAboutToChange: false })

  const day = formatIsoDay(now)
  const id = usageId(tenant, day)

  // The record is missing only if metering has just billed time up to the very start of a month.
  // The tenant is then using billed resources, so `isUsing` keeps the metering going.
  const month: MonthlyUsage = draft.get('tenantUsage', id) ?? {
    countedUntil: now,
    isUsing: true,
    days: {},
  }

  // These amounts are not multiplied by a duration, hence the factor of 1.
  const days = { ...month.days, [day]: withUsageAdded(month.days[day], amounts, 1) }
  draft.put('tenantUsage', id, { ...month, days })
}

function newestMonth(state: StateView, tenant: string): MonthlyUsage | undefined {
  const months = state.table('tenantUsage')
  const newest = months.idsWithPrefix(`${tenant}/`).at(-1)
  return newest === undefined ? undefined : months.get(newest)
}

/** The tenants to meter: those that use billed resources now, or did at their last count. */
export function meteredTenants(state: StateView): readonly string[] {
  return state
    .table('tenant')
    .sortedIds()
    .filter(
      (name) =>
        newestMonth(state, name)?.isUsing ||
        [...totalOwnUsage(state.tenancy.standing(name)).keys()].some(isBilled),
    )
}

/** Returns a day's totals with each amount in `used`, multiplied by the duration `forMs`, added. */
export function withUsageAdded(
  day: Readonly<Record<string, number>> = {},
  used: Amounts,
  forMs: number,
): Readonly<Record<string, number>> {
  const next: Record<string, number> = { ...day }
  for (const [key, amount] of used) next[key] = (next[key] ?? 0) + amount * forMs
  return next
}

const BILLED_RESOURCES: ReadonlySet<string> = new Set([
  'cpuMillis',
  'memoryBytes',
  'storageBytes',
  'classStorageBytes',
  'snapshotBytes',
  'devices',
  'backupBytes',
  'outsideAddresses',
])

function isBilled(key: string): boolean {
  return BILLED_RESOURCES.has(splitKey(key)[0])
}

/**
 * Yields a usage report row for each selected tenant and each recorded day from `fromDay` to
 * `toDay`, inclusive. `since` is the tenant's creation time. Earlier usage belongs to a deleted
 * tenant with the same name, and is left out.
 */
export function* usageRows(
  state: StateView,
  { fromDay, includesTenant, since = 0, toDay }: UsageQuery,
): Generator<TenantUsage> {
  const months = state.table('tenantUsage')
  for (const id of months.sortedIds()) {
    // Each record covers one month of one tenant, and its ID starts with "TENANT/".
    const tenant = id.slice(0, id.lastIndexOf('/'))
    if (!includesTenant(tenant)) continue

    const deleted = state.table('deletedTenant').get(tenant)
    for (const [day, daySums] of Object.entries(months.get(id)!.days).sort()) {
      if (day < fromDay || day > toDay || day < formatIsoDay(since)) continue

      // If the name was deleted and reused on the same day, that day's sums cover both tenants.
      const includesDeletedTenant =
        deleted && deleted.deletedAt <= since && formatIsoDay(deleted.deletedAt) === day

      const sums = includesDeletedTenant ? usageAfter(deleted, daySums) : daySums
      if (sums) yield rowOf(tenant, day, sums)
    }
  }
}

/**
 * Subtracts a deleted tenant's usage from the sums of the day of its deletion. The rest belongs to
 * a new tenant with the same name. Returns undefined if nothing is left.
 */
function usageAfter(
  { lastDayUsage }: DeletedTenant,
  sums: Readonly<Record<string, number>>,
): Readonly<Record<string, number>> | undefined {
  const rest = Object.entries(sums)
    .map(([key, sum]) => [key, sum - (lastDayUsage[key] ?? 0)] as const)
    .filter(([, sum]) => sum > 0)

  return rest.length > 0 ? Object.fromEntries(rest) : undefined
}

/** Selects the rows of a usage report. */
export interface UsageQuery {
  readonly fromDay: string
  readonly toDay: string
  /** When the tenant was created. Earlier usage belongs to a deleted tenant with the same name. */
  readonly since?: number
  includesTenant(tenant: string): boolean
}

/**
 * Converts a day's sums, stored as amount times milliseconds, into a report row in units such as
 * CPU-hours and GiB-hours. Traffic stays in bytes. Storage without a class is listed under the
 * empty class name.
 */
export function rowOf(
  tenant: string,
  day: string,
  sums: Readonly<Record<string, number>>,
): TenantUsage {
  const storageGibHours: Record<string, number> = {}
  const deviceHours: Record<string, number> = {}
  let storageWithClass = 0
  for (const [key, sum] of Object.entries(sums)) {
    // A key is either plain, such as "cpuMillis", or has a name, such as "classStorageBytes/fast".
    const [group, name = ''] = splitKey(key)
    if (group === 'devices') deviceHours[name] = sum / HOUR_MS
    if (group !== 'classStorageBytes') continue

    storageGibHours[name] = sum / GIB / HOUR_MS
    storageWithClass += sum
  }

  const storageWithoutClass = (sums.storageBytes ?? 0) - storageWithClass
  if (storageWithoutClass > 0) storageGibHours[''] = storageWithoutClass / GIB / HOUR_MS

  return {
    tenant,
    day,
    storageGibHours,
    deviceHours,
    cpuHours: (sums.cpuMillis ?? 0) / 1000 / HOUR_MS,
    memoryGibHours: (sums.memoryBytes ?? 0) / GIB / HOUR_MS,
    snapshotGibHours: (sums.snapshotBytes ?? 0) / GIB / HOUR_MS,
    externalAddressHours: (sums.outsideAddresses ?? 0) / HOUR_MS,
    backupGibHours: (sums.backupBytes ?? 0) / GIB / HOUR_MS,
    sentBytes: sums.sentBytes ?? 0,
    receivedBytes: sums.receivedBytes ?? 0,
    externalSentBytes: sums.externalSentBytes ?? 0,
    externalReceivedBytes: sums.externalReceivedBytes ?? 0,
  }
}
