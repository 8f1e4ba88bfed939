/**
 * Computes the effective placement policy: the narrower scope wins, and unset fields get defaults.
 */
import type { Guarantee, GuaranteeMode, PlacementPolicy, PolicyScope } from '@keelson/shared/model'
import { policyId, type StateView } from '../../state/index.ts'
import { DEFAULT_WEIGHTS } from '../choose/index.ts'

/** A policy with its defaults filled in. */
export type EffectivePolicy = PlacementPolicy &
  Required<
    Pick<
      PlacementPolicy,
      | 'cpuOvercommitPercent'
      | 'minFreeDataPercent'
      | 'minFreeMetadataPercent'
      | 'maxWearPercent'
      | 'missingLabelAction'
    >
  > & {
    /**
     * Percentage of a thick pool that stays free: 0 unless a policy sets `minFreeDataPercent`,
     * since a thick pool is never overprovisioned.
     */
    readonly minFreeThickPercent: number
  }

/** Selects the policies that apply in addition to the cluster's. */
export interface PolicySubject {
  /** Name of a class; empty or absent for none. */
  readonly storageClass?: string
  /** Name of a tenant; empty or absent for the administrator's resources. */
  readonly tenant?: string
}

/** Four shared virtual CPUs per logical one. */
export const DEFAULT_CPU_OVERCOMMIT_PERCENT = 400
/** Percentage of a thin pool that must be physically free for it to accept new volumes. */
export const DEFAULT_MIN_FREE_DATA_PERCENT = 5
/** Part of a thin pool's metadata space that stays free. */
export const DEFAULT_MIN_FREE_METADATA_PERCENT = 10
/** Disks are used whatever their wear. */
export const DEFAULT_MAX_WEAR_PERCENT = 0

/** The newest policy of a scope; undefined if it has none of its own. */
export function newestPolicy(
  state: StateView,
  scope: PolicyScope,
  name: string,
): PlacementPolicy | undefined {
  return state.policies.get(policyId(scope, name))?.versions.at(-1)
}

/** Merges the cluster's policy with those of the subject's storage class and tenant. */
export function effectivePolicy(state: StateView, subject: PolicySubject = {}): EffectivePolicy {
  const { storageClass = '', tenant = '' } = subject
  return mergePolicies([
    newestPolicy(state, 'Cluster', ''),
    storageClass === '' ? undefined : newestPolicy(state, 'StorageClass', storageClass),
    tenant === '' ? undefined : newestPolicy(state, 'Tenant', tenant),
  ])
}

/**
 * Merges policies. Each setting comes from the narrowest scope that has it, or else gets its
 * default. Guarantees are the exception: the strictest wins, whatever its scope.
 */
export function mergePolicies(
  widestFirst: readonly (PlacementPolicy | undefined)[],
): EffectivePolicy {
  const policies = widestFirst.filter((policy) => policy !== undefined)
  const narrowestValue = <K extends keyof PlacementPolicy>(key: K) =>
    policies.findLast((policy) => policy[key] !== undefined)?.[key]

  const narrowest = policies.at(-1)

  // Only the cluster's policy may limit rebalancing, and it is the widest.
  const rebalanceLimits = policies[0]?.rebalanceLimits
  return {
    scope: narrowest?.scope ?? 'Cluster',
    name: narrowest?.name ?? '',
    version: narrowest?.version ?? 0,
    ...(narrowest?.updatedAt !== undefined && { updatedAt: narrowest.updatedAt }),
    weights: Object.assign({ ...DEFAULT_WEIGHTS }, ...policies.map(({ weights }) => weights)),
    guarantees: strictest(policies.flatMap(({ guarantees }) => guarantees)),
    cpuOvercommitPercent: narrowestValue('cpuOvercommitPercent') ?? DEFAULT_CPU_OVERCOMMIT_PERCENT,
    minFreeDataPercent: narrowestValue('minFreeDataPercent') ?? DEFAULT_MIN_FREE_DATA_PERCENT,
    // Thick pools follow the same setting, but default to 0, as they are never overprovisioned.
    minFreeThickPercent: narrowestValue('minFreeDataPercent') ?? 0,
    minFreeMetadataPercent:
      narrowestValue('minFreeMetadataPercent') ?? DEFAULT_MIN_FREE_METADATA_PERCENT,
    maxWearPercent: narrowestValue('maxWearPercent') ?? DEFAULT_MAX_WEAR_PERCENT,
    missingLabelAction: narrowestValue('missingLabelAction') ?? 'Refuse',
    ...(rebalanceLimits && { rebalanceLimits }),
  }
}

const STRICTNESS: Readonly<Record<GuaranteeMode, number>> = { Off: 0, Warn: 1, Enforce: 2 }

/** Merges guarantees into one per failure domain, with the strictest mode and the most losses. */
function strictest(guarantees: readonly Guarantee[]): Guarantee[] {
  const byDomain = new Map<string, Guarantee>()
  for (const guarantee of guarantees) {
    const { failureDomain, losses, mode } = guarantee
    const previous = byDomain.get(failureDomain)
    byDomain.set(failureDomain, {
      failureDomain,
      losses: Math.max(losses, previous?.losses ?? 0),
      mode: previous && STRICTNESS[previous.mode] > STRICTNESS[mode] ? previous.mode : mode,
    })
  }

  return [...byDomain.values()]
}
