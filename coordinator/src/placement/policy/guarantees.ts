/**
 * Finds the N+1 guarantees that apply to a VM or volume, and the replica spread that they require.
 */
import type { Guarantee, GuaranteeMode, ReplicaRule } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { copiesFor } from '../../state/index.ts'
import { type EffectivePolicy, effectivePolicy } from './effective.ts'

type Guarantees = Pick<EffectivePolicy, 'guarantees'>

/** Labels of the guarantees in this mode; empty stands for single nodes. */
export function guaranteedLabels(
  { guarantees }: Guarantees,
  requestedMode: GuaranteeMode,
): string[] {
  return guarantees.flatMap(({ failureDomain, mode }) =>
    mode === requestedMode ? failureDomain : [],
  )
}

/** Whether some guarantee is enforced. */
export function isEnforced({ guarantees }: Guarantees): boolean {
  return guarantees.some(({ mode }) => mode === 'Enforce')
}

/**
 * The guarantees that cover VMs, by tenant; the key "" has those for all VMs. Storage class
 * policies apply only to volumes, and are left out.
 */
export function vmGuarantees(state: StateView): ReadonlyMap<string, readonly Guarantee[]> {
  const byTenant = new Map([['', effectivePolicy(state).guarantees]])
  for (const { versions } of state.policies.values()) {
    const policy = versions.at(-1)
    if (policy?.scope === 'Tenant') byTenant.set(policy.name, policy.guarantees)
  }

  return byTenant
}

/** The failure domain labels of all enforced guarantees that cover VMs. */
export function enforcedForVms(state: StateView): string[] {
  const guarantees = [...vmGuarantees(state).values()].flat()
  return guaranteedLabels({ guarantees }, 'Enforce')
}

/**
 * Maximum replicas in one failure domain: fewer than a write needs, so that each write is also in
 * another domain.
 */
export function maxReplicasPerDomain(replicas: number): number {
  return copiesFor(replicas) - 1
}

/**
 * The spread rules that enforced guarantees impose on a volume. No guarantee covers a single
 * replica. A single-node guarantee needs no rule, because replicas never share a node.
 */
export function guaranteeRules(policy: Guarantees, replicas: number): ReplicaRule[] {
  if (replicas < 2) return []

  const maximumPerDomain = maxReplicasPerDomain(replicas)
  return guaranteedLabels(policy, 'Enforce').flatMap((failureDomain) =>
    failureDomain === '' ? [] : { failureDomain, mode: 'Different' as const, maximumPerDomain },
  )
}
