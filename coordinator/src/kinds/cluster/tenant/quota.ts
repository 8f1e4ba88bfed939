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

/** What is lacking under a quota, and what Kubernetes could give back of it. */
export interface QuotaShortage {
  /** Whose quota. */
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
 * RESOURCE_EXHAUSTED if writes make a tenant use more than its quotas and its ancestors' allow.
 * `temporary` is a volume that the request's operation deletes again. It may exceed a quota, unless
 * the tenant or an ancestor is over its own already: a whole tree has one such excess at most.
 */
export function enforceQuotas(
  state: StateView,
  writes: readonly Write[],
  temporary?: Volume,
): void {
  const freed = quotaUsedByRecord({ kind: 'volume', value: temporary })
  const grown = new Map<string, { direct: Map<string, number>; drawn: Map<string, number> }>()

  const count = (use: RecordUsage | undefined, sign: 1 | -1) => {
    if (!use) return

    const sums = grown.get(use.tenant) ?? { direct: new Map(), drawn: new Map() }
    grown.set(use.tenant, sums)
    addAmounts(sums.direct, use.direct, sign)
    addAmounts(sums.drawn, use.drawn, sign)
  }

  for (const write of writes) {
    const { id, kind } = write
    count(quotaUsedByRecord(write), 1)
    count(quotaUsedByRecord({ kind, value: state.table(kind).get(id) } as Write), -1)
  }

  // One request can make several tenants grow under the same quota.
  const needed = new Map<string, number>()
  for (const [tenant, { direct, drawn }] of grown) {
    const standing = state.tenancy.standing(tenant)
    for (const key of new Set([...direct.keys(), ...drawn.keys()])) {
      const after = {
        granted: standing.granted,
        direct: plus(standing.direct, direct, key),
        drawn: plus(standing.drawn, drawn, key),
      }

      const hasCredit = freed?.tenant === tenant && !isOverQuota(state, tenant, key)
      const credit = hasCredit ? (freed.direct.get(key) ?? 0) : 0
      const more = ownResourceUsage(after, key) - ownResourceUsage(standing, key) - credit
      if (more <= 0) continue

      refuseDeviceAlias(state, tenant, key)

      const quota = `${nearestQuota(state, tenant, key)?.tenant} ${key}`
      needed.set(quota, (needed.get(quota) ?? 0) + more)
      refuseOverQuota(state, tenant, key, needed.get(quota)!)
    }
  }
}

function isOverQuota({ tenancy }: StateView, tenant: string, key: string): boolean {
  return tenantAncestry(tenant).some(
    (name) => tenancy.load(name, key) > (tenancy.standing(name).quota.get(key) ?? Infinity),
  )
}

/** Whether the volume counts toward a quota that is exceeded. */
export function exceedsQuota(state: StateView, volume: Volume): boolean {
  const use = quotaUsedByRecord({ kind: 'volume', value: volume })
  if (!use) return false

  return [...use.direct.keys()].some((key) => (nearestQuota(state, use.tenant, key)?.left ?? 0) < 0)
}

/** Placement takes "vendor.com.gpu" for "vendor.com/gpu", which would escape its quota. */
function refuseDeviceAlias(state: StateView, tenant: string, key: string): void {
  if (splitKey(key)[0] !== 'devices' || nearestQuota(state, tenant, key)) return

  const dotted = (text: string): string => text.replaceAll('/', '.')
  const bound = [...limitedQuotaKeys(state, tenant)].find((one) => dotted(one) === dotted(key))
  if (bound) {
    refuseInvalid(
      `device "${quotaKeyLabel(key)}" has a quota as "${quotaKeyLabel(bound)}": use that name`,
    )
  }
}

function plus(sum: Amounts, grown: Amounts, key: string): Amounts {
  return new Map([[key, (sum.get(key) ?? 0) + (grown.get(key) ?? 0)]])
}

/** RESOURCE_EXHAUSTED if so much more does not fit under the quotas that bound a tenant. */
export function refuseOverQuota(state: StateView, tenant: string, key: string, more: number): void {
  const owner = nearestQuota(state, tenant, key)
  if (!owner || more <= owner.left) return

  const { left, quota } = owner
  const name = quotaKeyLabel(key)
  const rest = left > 0 ? `${formatQuotaAmount(key, left)} are left` : 'nothing is left'
  const whose = owner.tenant === tenant ? '' : `, which "${tenant}" shares`
  const error = new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `tenant "${owner.tenant}" has a quota of ${formatQuotaAmount(key, quota)} for ${name}${whose}: ${rest}, ${formatQuotaAmount(key, more)} more are needed`,
    { reason: 'over-quota', details: usersOf(state, owner.tenant, key) },
  )

  const idle = unusedGrantsUnder(state, owner.tenant, key)
  if (left + idle >= more) SHORTAGES.set(error, { tenant: owner.tenant, key, amount: more - left })
  throw error
}

/** The nearest quota that bounds a tenant, its own first. */
export function nearestQuota(state: StateView, tenant: string, key: string) {
  for (const name of tenantAncestry(tenant)) {
    const quota = state.tenancy.standing(name).quota.get(key)
    if (quota !== undefined) {
      return { tenant: name, quota, left: quota - state.tenancy.load(name, key) }
    }
  }

  return undefined
}

/** The resources that the quota of a tenant or an ancestor limits. */
export function limitedQuotaKeys(state: StateView, tenant: string): ReadonlySet<string> {
  const line = tenantAncestry(tenant)
  return new Set(line.flatMap((name) => [...state.tenancy.standing(name).quota.keys()]))
}

/** Tenants that share a quota of this one: itself, and those below it that have none. */
export function tenantsSharingQuota(
  state: StateView,
  tenant: string,
  key: string,
): readonly string[] {
  const below = [...state.tenancy.childrenOf(tenant)].filter(
    (child) => !state.tenancy.standing(child).quota.has(key),
  )

  return [tenant, ...below.flatMap((child) => tenantsSharingQuota(state, child, key))]
}

/** What namespaces of Kubernetes were granted under a quota and do not use. */
export function unusedGrantsUnder(state: StateView, tenant: string, key: string): number {
  return tenantsSharingQuota(state, tenant, key).reduce(
    (sum, name) => sum + unusedNamespaceGrant(state.tenancy.standing(name), key),
    0,
  )
}

const MOST_USERS = 8

/** Who uses a quota: the parts add up to what is used of it. */
function usersOf(state: StateView, tenant: string, key: string): readonly string[] {
  const parts: (readonly [amount: number, words: string])[] = []
  for (const name of tenantsSharingQuota(state, tenant, key)) {
    const standing = state.tenancy.standing(name)
    const idle = unusedNamespaceGrant(standing, key)
    const used = ownResourceUsage(standing, key) - idle
    if (used > 0) parts.push([used, `${name} uses ${formatQuotaAmount(key, used)}`])

    if (idle > 0) {
      parts.push([idle, `${formatQuotaAmount(key, idle)} are granted to Kubernetes for ${name}`])
    }

    for (const child of state.tenancy.childrenOf(name)) {
      const quota = state.tenancy.standing(child).quota.get(key)
      if (quota === undefined) continue

      const charge = Math.max(quota, state.tenancy.load(child, key))
      if (charge > 0) {
        parts.push([charge, `${formatQuotaAmount(key, charge)} are reserved for ${child}`])
      }
    }
  }

  parts.sort(([a], [b]) => b - a)

  const others = parts.slice(MOST_USERS)
  const rest = others.reduce((sum, [amount]) => sum + amount, 0)
  return [
    ...parts.slice(0, MOST_USERS).map(([, words]) => words),
    ...(others.length > 0 ? [`${others.length} more use ${formatQuotaAmount(key, rest)}`] : []),
  ]
}

const NAMES: Readonly<Record<string, string>> = {
  cpuMillis: 'CPU',
  memoryBytes: 'memory',
  storageBytes: 'storage',
  snapshotBytes: 'snapshots',
  backupBytes: 'backups',
  virtualMachines: 'machines',
  outsideAddresses: 'external addresses',
  routedPrefixes: 'routed prefixes',
}

/** What a key stands for, for people. */
export function quotaKeyLabel(key: string): string {
  const [group, name] = splitKey(key)
  if (name === undefined) return NAMES[group] ?? group
  return group === 'classStorageBytes' ? `storage of class "${name}"` : name
}

/** An amount for people: sizes with units, CPUs as whole ones or with a point. */
export function formatQuotaAmount(key: string, amount: number): string {
  const [group] = splitKey(key)
  if (group.endsWith('Bytes')) return formatSize(amount)
  return String(group === 'cpuMillis' ? amount / 1000 : amount)
}
