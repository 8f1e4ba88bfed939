/** Compiles the placement rules for a volume's tiebreaker. */
import type { ReplicaRule, VolumeDemand } from '@keelson/shared/model'
import { replicationProblem } from '../../state/index.ts'
import type { DomainRule } from '../fleet/index.ts'
import type { FleetView, Mask, Rule } from '../view/index.ts'
import { domainRule, withClass } from './compile-volume.ts'
import { nodeRules, selectionRules, taintPreferences } from './node-rules.ts'

/** A tiebreaker's placement rules, compiled for a fleet view. Rows are nodes. */
export interface TiebreakerRequest {
  /**
   * Eligible tiebreaker nodes: allowed by the volume's own rules, schedulable and able to
   * replicate.
   */
  readonly mask: Mask
  /** Nodes to avoid if possible. */
  readonly shouldAvoid: (node: number) => boolean
  /** The volume's failure domain rules. */
  readonly spread: readonly (DomainRule & { readonly label: string })[]
  /** Domains whose loss must be survived, by node row; -1 if unknown. */
  readonly guarded: readonly Int32Array[]
}

/** A tiebreaker's node must support quorum. */
function quorumSupportRule({ nodes }: FleetView): Rule {
  return {
    name: 'replication',
    check: (node) => replicationProblem(nodes[node], { hosts: 1, quorum: true }) ?? null,
  }
}

/**
 * Compiles the rules for a volume's tiebreaker. Returns undefined if the replica count is odd or
 * tiebreakers are disabled. Affinity rules do not apply, because a tiebreaker stores no data.
 * Raises NOT_FOUND if the storage class does not exist.
 */
export function compileTiebreaker(
  view: FleetView,
  demand: VolumeDemand,
): TiebreakerRequest | undefined {
  const { replicaRules, replicas, rules, tieBreakerMode } = withClass(view, demand)
  const replicasCanTie = replicas >= 2 && replicas % 2 === 0
  if (tieBreakerMode === 'Never' || !replicasCanTie) return undefined

  const { nodeSelector, nodes, excludedNodes, tolerations } = rules
  const maskKey = JSON.stringify(['tie-breaker', nodeSelector, nodes, excludedNodes, tolerations])
  const mask = view.nodeMasks.get(maskKey, [
    ...selectionRules(view, rules),
    ...nodeRules(view, tolerations),
    quorumSupportRule(view),
  ])

  const preferences = taintPreferences(view, tolerations)
  const { guarantees, missingLabelAction } = view.policy(demand)
  const mergeUnlabelled = missingLabelAction === 'Warn'
  return {
    mask,
    shouldAvoid: (node) => preferences.some(({ satisfaction }) => satisfaction(node) < 1),
    spread: replicaRules.map((rule: ReplicaRule) => ({
      ...domainRule(view, rule, mergeUnlabelled),
      label: rule.failureDomain,
    })),
    // The failure domains whose loss the volume must survive under an enforced guarantee.
    // Unlabelled nodes are never merged here (false), so their domain is -1.
    guarded: guarantees.flatMap(({ failureDomain, mode }) =>
      mode === 'Enforce' ? view.domains(failureDomain, false) : [],
    ),
  }
}
