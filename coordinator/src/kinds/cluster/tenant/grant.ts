/**
 * Grants part of a tenant's quota to its Kubernetes namespace, where a ResourceQuota enforces it.
 * The amount is deducted before the ResourceQuota is written, and is returned only once a lower
 * ResourceQuota is in force.
 */
import type { KubernetesGrant, Tenant } from '@keelson/shared/model'
import {
  type Amounts,
  amountsOf,
  amountsToResources,
  createDraft,
  type StateView,
  splitKey,
  unusedNamespaceGrant,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { describeDifferences } from '../../common/lookup.ts'
import { limitedQuotaKeys, nearestQuota, tenantsSharingQuota, unusedGrantsUnder } from './quota.ts'
import { findTenant } from './tenant.ts'

/** Resources that a ResourceQuota cannot limit, because they are requested from the coordinator. */
const COORDINATOR_ENFORCED_KEYS: ReadonlySet<string> = new Set([
  'snapshotBytes',
  'backupBytes',
  'virtualMachines',
  'volumes',
  'snapshots',
  'networks',
  'outsideAddresses',
  'routedPrefixes',
])

/**
 * Kubernetes can admit more than its ResourceQuota allows. A surplus pod runs and must be counted,
 * but a surplus claim uses nothing until it gets a volume, so it must not raise the grant.
 */
const VOLUME_CLAIM_KEYS: ReadonlySet<string> = new Set(['storageBytes', 'classStorageBytes'])

/** The limits for a namespace's ResourceQuota, and the amounts charged to the tenant's quota. */
interface NamespaceGrant {
  readonly limits: Amounts
  readonly granted: Amounts
}

/**
 * Computes and returns the ResourceQuota limits for a tenant's Kubernetes namespace, and stores the
 * grant: the part of the tenant's quota that is set aside for that namespace. The command reports
 * the limits that Kubernetes has `enforced` so far, and the amounts `used` in the namespace.
 */
export function decideGrantQuota(state: StateView, command: CommandOf<'GrantQuota'>): Decision {
  const { enforced, stamp, used } = command
  const tenant = findTenant(state, command.tenant)
  const draft = createDraft(state, stamp)

  const { granted, limits } = computeGrant(
    state,
    tenant,
    amountsOf(enforced),
    amountsOf(used),
    stamp.now,
  )

  const kubernetesGrant: KubernetesGrant = { granted: amountsToResources(granted), used }
  const before = tenant.status.kubernetesGrant
  if (!before || describeDifferences(before, kubernetesGrant).length > 0) {
    draft.put('tenant', command.tenant, {
      ...tenant,
      status: { ...tenant.status, kubernetesGrant },
    })
  }

  return draft.decision({ name: command.tenant, limits: amountsToResources(limits) })
}

/**
 * Computes, for each resource with a quota, the new ResourceQuota of a tenant's namespace
 * (`limits`) and the amount to charge to the tenant's quota for it (`granted`). `enforced` is the
 * current ResourceQuota, and `used` is the usage that Kubernetes reports.
 */
function computeGrant(
  state: StateView,
  { meta: { name } }: Tenant,
  enforced: Amounts,
  used: Amounts,
  now: number,
): NamespaceGrant {
  const limits = new Map<string, number>()
  const granted = new Map<string, number>()
  const account = state.tenancy.standing(name)
  for (const key of limitedQuotaKeys(state, name)) {
    if (COORDINATOR_ENFORCED_KEYS.has(key)) continue

    const quota = nearestQuota(state, name, key)!

    // `drawn` is the namespace's usage according to the coordinator's own records.
    const recordedUsage = account.drawn.get(key) ?? 0
    const currentUsage = Math.max(used.get(key) ?? 0, recordedUsage)
    const previousGrant = Math.max(account.granted.get(key) ?? 0, recordedUsage)

    // The namespace gets its usage, plus a fair share of the quota that would be free if it
    // returned the unused part of its previous grant.
    const freeQuota = quota.left + previousGrant - currentUsage
    const share = fairShareOf(state, {
      key,
      left: freeQuota,
      now,
      owner: quota.tenant,
      tenant: name,
    })

    const headroom = Math.max(0, Math.min(freeQuota, share))

    // Kubernetes may admit too many volume claims, which must not raise the grant above the quota.
    const isStorage = VOLUME_CLAIM_KEYS.has(splitKey(key)[0])
    const ceiling = isStorage ? previousGrant + Math.max(0, quota.left) : Infinity

    const limit = Math.min(ceiling, currentUsage + headroom)
    limits.set(key, limit)

    // Until Kubernetes applies a lowered limit, the namespace can still use the old limit, so the
    // higher of the two is charged.
    granted.set(key, Math.min(ceiling, Math.max(limit, enforced.get(key) ?? 0)))
  }

  return { granted, limits }
}

/** A quota that a namespace shares with others. */
interface SharedQuota {
  readonly tenant: string
  readonly key: string
  /** The tenant that has the quota. */
  readonly owner: string
  /** The free quota, including the part of this namespace's grant that it does not use. */
  readonly left: number
  readonly now: number
}

/**
 * Divides the unused part of `owner`'s quota for a resource equally among the Kubernetes namespaces
 * that share that quota, and returns the share of `tenant`'s namespace.
 */
function fairShareOf(
  state: StateView,
  { key, left: freeQuota, now, owner, tenant }: SharedQuota,
): number {
  // A grant is quota that is set aside for a namespace. The unused grants of the other namespaces
  // are redistributed too. `freeQuota` already includes this tenant's own unused grant.
  const unusedByAll = unusedGrantsUnder(state, owner, key)
  const unusedByTenant = unusedNamespaceGrant(state.tenancy.standing(tenant), key)
  const unusedByOthers = unusedByAll - unusedByTenant
  const reservedForApiRequests = heldBack(state, owner, key, now)
  const distributable = freeQuota + unusedByOthers - reservedForApiRequests

  // A stored grant shows that a tenant has a namespace. `tenant` may be getting its first grant.
  const tenantsWithNamespace = tenantsSharingQuota(state, owner, key).filter(
    (name) => name === tenant || state.table('tenant').get(name)?.status.kubernetesGrant,
  )

  return Math.floor(distributable / tenantsWithNamespace.length)
}

/**
 * The amount of `owner`'s quota for a resource that is withheld from Kubernetes namespaces, because
 * API requests are waiting for it. Returns 0 once that reservation has expired.
 */
function heldBack(state: StateView, owner: string, key: string, now: number): number {
  const held = state.table('tenant').get(owner)?.status.heldBack
  return held && held.until > now ? (amountsOf(held.amounts).get(key) ?? 0) : 0
}

/**
 * Sets part of a tenant's quota aside for `forMs`, for an API request that is waiting for it. The
 * next grants to Kubernetes namespaces shrink by that amount, which frees the quota. The amount is
 * added to any earlier reservation that has not expired.
 */
export function decideHoldBack(state: StateView, command: CommandOf<'HoldBackQuota'>): Decision {
  const { amount, forMs, key, stamp } = command
  const tenant = findTenant(state, command.tenant)
  const draft = createDraft(state, stamp)
  const before = tenant.status.heldBack
  const alreadyHeld = before && before.until > stamp.now ? amountsOf(before.amounts) : new Map()
  const amounts = amountsToResources(
    new Map([...alreadyHeld, [key, (alreadyHeld.get(key) ?? 0) + amount]]),
  )

  const heldBack = { amounts, until: stamp.now + forMs }
  draft.put('tenant', command.tenant, { ...tenant, status: { ...tenant.status, heldBack } })
  return draft.decision({ name: command.tenant })
}
