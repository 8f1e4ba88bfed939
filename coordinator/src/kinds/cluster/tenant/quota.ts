/** Enforces tenant quotas on the writes of each transaction, whatever the command or caller. */

import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, tenantAncestry, type Volume } from '@keelson/shared/model'
import {
  type Amounts,
  addAmounts,
  ownResourceUsage,
  quotaUsedByRecord,
  type RecordUsage,
  type StateView,
  splitKey,
  unusedNamespaceGrant,
  type Write,
} from '../../../state/index.ts'
import { refuseInvalid } from '../../common/refuse.ts'

/** The amount by which a request exceeds a quota, and which Kubernetes namespaces could return. */
export interface QuotaShortage {
  /** The tenant that has the quota. */
  readonly tenant: string
  readonly key: string
  readonly amount: number
}

/** Quota errors that Kubernetes could resolve by returning its unused grant. */
const SHORTAGES = new WeakMap<KeelsonError, QuotaShortage>()

/** The missing quota that Kubernetes holds unused; undefined if reclaiming would not help. */
export function reclaimableShortage(error: unknown): QuotaShortage | undefined {
  return error instanceof KeelsonError ? SHORTAGES.get(error) : undefined
}

/**
 * A change in a tenant's usage, by quota key. `drawn` is usage that Kubernetes counts too, and that
 * comes out of the quota granted to the tenant's namespace. `direct` is all other usage.
 */
interface UsageGrowth {
  readonly direct: Map<string, number>
  readonly drawn: Map<string, number>
}

/**
 * The net change in quota usage that the writes would cause, by tenant. Usage that comes out of the
 * quota of the tenant's Kubernetes namespace (`drawn`) is summed apart from the rest (`direct`).
 */
function usageGrowthByTenant(
  state: StateView,
  writes: readonly Write[],
): ReadonlyMap<string, UsageGrowth> {
  const growthByTenant = new Map<string, UsageGrowth>()

  const addUsage = (usage: RecordUsage | undefined, sign: 1 | -1) => {
    if (!usage) return

    const sums = growthByTenant.get(usage.tenant) ?? { direct: new Map(), drawn: new Map() }
    growthByTenant.set(usage.tenant, sums)
    addAmounts(sums.direct, usage.direct, sign)
    addAmounts(sums.drawn, usage.drawn, sign)
  }

  // Add the usage of each new record, and subtract the usage of the record that it replaces.
  for (const write of writes) {
    const { id, kind } = write
    addUsage(quotaUsedByRecord(write), 1)
    addUsage(quotaUsedByRecord({ kind, value: state.table(kind).get(id) } as Write), -1)
  }

  return growthByTenant
}

/**
 * Throws RESOURCE_EXHAUSTED if the writes raise a tenant's usage above its own or an inherited
 * quota. `temporary` is a volume that the request's operation creates and later deletes again.
 */
export function enforceQuotas(
  state: StateView,
  writes: readonly Write[],
  temporary?: Volume,
): void {
  const temporaryUsage = quotaUsedByRecord({ kind: 'volume', value: temporary })
  const growthByTenant = usageGrowthByTenant(state, writes)

  // Several tenants may share an ancestor's quota, so their increases are summed per quota.
  const increaseByQuota = new Map<string, number>()
  for (const [tenant, growth] of growthByTenant) {
    // `drawn` usage comes out of the quota granted to Kubernetes, and `direct` is the rest.
    const changedResources = new Set([...growth.direct.keys(), ...growth.drawn.keys()])
    for (const key of changedResources) {
      // The temporary volume is exempt, unless the tenant or an ancestor is over quota already. So
      // at most one temporary volume at a time can exceed a quota.
      const isTemporaryExempt =
        temporaryUsage?.tenant === tenant && !isOverQuota(state, tenant, key)

      const exemptAmount = isTemporaryExempt ? (temporaryUsage.direct.get(key) ?? 0) : 0
      const increase = chargedIncrease(state, tenant, key, growth) - exemptAmount
      if (increase <= 0) continue

      // Another spelling of a device's name must not bypass the quota on that device.
      refuseDeviceAlias(state, tenant, key)

      // Check the running total against the quota that applies: the tenant's own or an ancestor's.
      const quotaId = `${nearestQuota(state, tenant, key)?.tenant} ${key}`
      increaseByQuota.set(quotaId, (increaseByQuota.get(quotaId) ?? 0) + increase)
      refuseOverQuota(state, tenant, key, increaseByQuota.get(quotaId)!)
    }
  }
}

/**
 * How much more of a resource is charged to the tenant's quota after a growth in usage. `direct`
 * usage is charged in full. `drawn` usage first comes out of the amount already `granted` to the
 * tenant's Kubernetes namespace.
 *
 * For example, with 10 GiB granted and 8 GiB drawn, drawing 5 GiB more is charged as 3 GiB.
 */
function chargedIncrease(
  state: StateView,
  tenant: string,
  key: string,
  growth: UsageGrowth,
): number {
  const accountBefore = state.tenancy.standing(tenant)
  const accountAfter = {
    granted: accountBefore.granted,
    direct: sumForKey(accountBefore.direct, growth.direct, key),
    drawn: sumForKey(accountBefore.drawn, growth.drawn, key),
  }

  return ownResourceUsage(accountAfter, key) - ownResourceUsage(accountBefore, key)
}

/** Whether the tenant or any ancestor already uses more of a resource than its quota allows. */
function isOverQuota({ tenancy }: StateView, tenant: string, key: string): boolean {
  return tenantAncestry(tenant).some(
    (name) => tenancy.load(name, key) > (tenancy.standing(name).quota.get(key) ?? Infinity),
  )
}

/**
 * Whether the volume counts toward a quota that is exceeded. Only its `direct` usage is checked,
 * not the part that comes out of the quota granted to a Kubernetes namespace.
 */
export function exceedsQuota(state: StateView, volume: Volume): boolean {
  const usage = quotaUsedByRecord({ kind: 'volume', value: volume })
  if (!usage) return false

  return [...usage.direct.keys()].some(
    (key) => (nearestQuota(state, usage.tenant, key)?.left ?? 0) < 0,
  )
}

/**
 * Throws INVALID_ARGUMENT if a device is requested under another spelling of a name that has a
 * quota. The scheduler treats "vendor.com.gpu" and "vendor.com/gpu" as the same device, so the
 * other spelling would bypass the quota.
 */
function refuseDeviceAlias(state: StateView, tenant: string, key: string): void {
  if (splitKey(key)[0] !== 'devices' || nearestQuota(state, tenant, key)) return

  const dotted = (text: string): string => text.replaceAll('/', '.')
  const aliasedKey = [...limitedQuotaKeys(state, tenant)].find(
    (limitedKey) => dotted(limitedKey) === dotted(key),
  )
  if (aliasedKey) {
    refuseInvalid(
      `device "${quotaKeyLabel(key)}" has a quota as "${quotaKeyLabel(aliasedKey)}": use that name`,
    )
  }
}

/** A map with the single entry `key`, whose value is the sum of that key in the two given maps. */
function sumForKey(sum: Amounts, growth: Amounts, key: string): Amounts {
  return new Map([[key, (sum.get(key) ?? 0) + (growth.get(key) ?? 0)]])
}

/**
 * Throws RESOURCE_EXHAUSTED if the tenant may not use `increase` more of the resource `key`, such
 * as "memoryBytes". The tenant's own quota applies, or else that of its nearest ancestor with one.
 */
export function refuseOverQuota(
  state: StateView,
  tenant: string,
  key: string,
  increase: number,
): void {
  const owner = nearestQuota(state, tenant, key)
  if (!owner || increase <= owner.left) return

  const { left, quota } = owner
  const name = quotaKeyLabel(key)
  const leftText = left > 0 ? `${formatQuotaAmount(key, left)} are left` : 'nothing is left'
  const sharedText = owner.tenant === tenant ? '' : `, which "${tenant}" shares`
  const error = new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `tenant "${owner.tenant}" has a quota of ${formatQuotaAmount(key, quota)} for ${name}${sharedText}: ${leftText}, ${formatQuotaAmount(key, increase)} more are needed`,
    { reason: 'over-quota', details: describeQuotaUsage(state, owner.tenant, key) },
  )

  // If the request would fit once Kubernetes namespaces return their unused quota, attach the
  // missing amount to the error, so that the caller can reclaim it and retry.
  const unusedGrant = unusedGrantsUnder(state, owner.tenant, key)
  if (left + unusedGrant >= increase) {
    SHORTAGES.set(error, { tenant: owner.tenant, key, amount: increase - left })
  }

  throw error
}

/** The tenant's own quota for a resource, or else the nearest ancestor's, with the amount left. */
export function nearestQuota(state: StateView, tenant: string, key: string) {
  for (const name of tenantAncestry(tenant)) {
    const quota = state.tenancy.standing(name).quota.get(key)
    if (quota !== undefined) {
      const used = state.tenancy.load(name, key)
      return { tenant: name, quota, left: quota - used }
    }
  }

  return undefined
}

/** The resources that the quota of a tenant or an ancestor limits. */
export function limitedQuotaKeys(state: StateView, tenant: string): ReadonlySet<string> {
  const ancestry = tenantAncestry(tenant)
  return new Set(ancestry.flatMap((name) => [...state.tenancy.standing(name).quota.keys()]))
}

/** The tenants that draw on a tenant's quota: itself, and descendants without a nearer quota. */
export function tenantsSharingQuota(
  state: StateView,
  tenant: string,
  key: string,
): readonly string[] {
  const childrenWithoutQuota = [...state.tenancy.childrenOf(tenant)].filter(
    (child) => !state.tenancy.standing(child).quota.has(key),
  )

  return [
    tenant,
    ...childrenWithoutQuota.flatMap((child) => tenantsSharingQuota(state, child, key)),
  ]
}

/** The part of a tenant's quota that is granted to Kubernetes namespaces but unused. */
export function unusedGrantsUnder(state: StateView, tenant: string, key: string): number {
  return tenantsSharingQuota(state, tenant, key).reduce(
    (sum, name) => sum + unusedNamespaceGrant(state.tenancy.standing(name), key),
    0,
  )
}

const MAX_LISTED = 8

/**
 * Lists who takes up a quota, largest share first, for an error's details. For example: ["shop uses
 * 8 GiB", "4 GiB are reserved for shop-test"].
 */
function describeQuotaUsage(state: StateView, tenant: string, key: string): readonly string[] {
  const shares = tenantsSharingQuota(state, tenant, key).flatMap((name) =>
    quotaSharesOf(state, name, key),
  )

  shares.sort(([a], [b]) => b - a)

  const unlisted = shares.slice(MAX_LISTED)
  const unlistedAmount = unlisted.reduce((sum, [amount]) => sum + amount, 0)
  return [
    ...shares.slice(0, MAX_LISTED).map(([, description]) => description),
    ...(unlisted.length > 0
      ? [`${unlisted.length} more use ${formatQuotaAmount(key, unlistedAmount)}`]
      : []),
  ]
}

type QuotaShare = readonly [amount: number, description: string]

/**
 * The nonzero shares of a quota that one tenant takes up: its own usage, the unused quota of its
 * Kubernetes namespace, and the quotas of its children.
 *
 * Each share is an amount of the resource `key` with a description, such as "shop uses 8 GiB".
 */
function quotaSharesOf(state: StateView, name: string, key: string): QuotaShare[] {
  const format = (amount: number) => formatQuotaAmount(key, amount)
  const account = state.tenancy.standing(name)
  const unusedGrant = unusedNamespaceGrant(account, key)

  // The tenant is charged for all quota granted to its namespace. Show the unused part separately.
  const used = ownResourceUsage(account, key) - unusedGrant

  const shares: QuotaShare[] = []
  if (used > 0) shares.push([used, `${name} uses ${format(used)}`])

  if (unusedGrant > 0) {
    shares.push([unusedGrant, `${format(unusedGrant)} are granted to Kubernetes for ${name}`])
  }

  for (const child of state.tenancy.childrenOf(name)) {
    const childQuota = state.tenancy.standing(child).quota.get(key)
    if (childQuota === undefined) continue

    const childUsage = state.tenancy.load(child, key)
    const charge = Math.max(childQuota, childUsage)
    if (charge > 0) shares.push([charge, `${format(charge)} are reserved for ${child}`])
  }

  return shares
}

const LABELS: Readonly<Record<string, string>> = {
  cpuMillis: 'CPU',
  memoryBytes: 'memory',
  storageBytes: 'storage',
  snapshotBytes: 'snapshots',
  backupBytes: 'backups',
  virtualMachines: 'machines',
  outsideAddresses: 'external addresses',
  routedPrefixes: 'routed prefixes',
}

/** The human-readable name of a quota key. */
export function quotaKeyLabel(key: string): string {
  const [group, name] = splitKey(key)
  if (name === undefined) return LABELS[group] ?? group
  return group === 'classStorageBytes' ? `storage of class "${name}"` : name
}

/** Formats an amount for display: bytes with a unit, and millicores as CPUs. */
export function formatQuotaAmount(key: string, amount: number): string {
  const [group] = splitKey(key)
  if (group.endsWith('Bytes')) return formatSize(amount)
  return String(group === 'cpuMillis' ? amount / 1000 : amount)
}
