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

/** Computes the limits of a tenant's namespace, and deducts them from the tenant's quota. */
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
    const drawn = account.drawn.get(key) ?? 0
    const needed = Math.max(used.get(key) ?? 0, drawn)
    const previousGrant = Math.max(account.granted.get(key) ?? 0, drawn)
    const left = quota.left + previousGrant - needed

    const share = shareOf(state, { key, left, now, owner: quota.tenant, tenant: name })
    const ceiling = VOLUME_CLAIM_KEYS.has(splitKey(key)[0])
      ? previousGrant + Math.max(0, quota.left)
      : Infinity

    const limit = Math.min(ceiling, needed + Math.max(0, Math.min(left, share)))
    limits.set(key, limit)

    // A higher limit stays charged while Kubernetes still enforces it. If no limit is enforced yet,
    // the namespace is unrestricted, and only the new limit is charged.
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
 * A namespace's allowance beyond its usage. Namespaces that share a quota get equal parts of the
 * unused amount, minus the amount held back for waiting requests.
 */
function shareOf(state: StateView, { key, left, now, owner, tenant }: SharedQuota): number {
  const unusedByOthers =
    unusedGrantsUnder(state, owner, key) - unusedNamespaceGrant(state.tenancy.standing(tenant), key)

  const distributable = left + unusedByOthers - heldBack(state, owner, key, now)
  const sharers = tenantsSharingQuota(state, owner, key).filter(
    (name) => name === tenant || state.table('tenant').get(name)?.status.kubernetesGrant,
  )

  return Math.floor(distributable / sharers.length)
}

function heldBack(state: StateView, owner: string, key: string, now: number): number {
  const held = state.table('tenant').get(owner)?.status.heldBack
  return held && held.until > now ? (amountsOf(held.amounts).get(key) ?? 0) : 0
}

/** Makes namespaces return quota that a request is waiting for. */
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
