/** Compiles the placement rules for a volume's tiebreaker. */
import type { ReplicaRule, VolumeDemand } from '@keelson/shared/model'
import { replicationProblem } from '../../state/index.ts'
import type { DomainRule } from '../fleet/index.ts'
import type { FleetView, Mask, Rule } from '../view/index.ts'
import { domainRule, withClass } from './compile-volume.ts'
import { hostRules, selectionRules, taintPreferences } from './host-rules.ts'

/** A tiebreaker against a view; rows are nodes. */
export interface TieBreakerRequest {
  /**
   * Eligible tiebreaker nodes: allowed by the volume's own rules, schedulable and able to
   * replicate.
   */
  readonly mask: Mask
  /** Nodes to avoid if possible. */
  readonly dislikes: (host: number) => boolean
  /** How the volume stands to failure domains. */
  readonly spread: readonly (DomainRule & { readonly label: string })[]
  /** Domains whose loss must be survived, by node row; -1 if unknown. */
  readonly guarded: readonly Int32Array[]
}

/** A tiebreaker's node must support quorum. */
function votingRule({ nodes }: FleetView): Rule {
  return {
    name: 'replication',
    check: (host) => replicationProblem(nodes[host], { hosts: 1, quorum: true }) ?? null,
  }
}

/**
 * What a volume asks of its tiebreaker; undefined if none is wanted: its replicas are odd in
 * number, or it wants to go without. Affinities say nothing of it, for it has no data. Raises
 * NOT_FOUND for a class that does not exist.
 */
export function compileTieBreaker(
  view: FleetView,
  demand: VolumeDemand,
): TieBreakerRequest | undefined {
  const wanted = withClass(view, demand)
  const { replicaRules, replicas, rules, tieBreakerMode } = wanted
  if (tieBreakerMode === 'Never' || replicas < 2 || replicas % 2 === 1) return undefined
  const { nodeSelector, nodes, excludedNodes, tolerations } = rules
  const key = JSON.stringify(['tie-breaker', nodeSelector, nodes, excludedNodes, tolerations])
  const mask = view.hostMasks.get(key, [
    ...selectionRules(view, rules),
    ...hostRules(view, tolerations),
    votingRule(view),
  ])
  const preferences = taintPreferences(view, tolerations)
  const { guarantees, missingLabelAction } = view.policy(demand)
  const shared = missingLabelAction === 'Warn'
  return {
    mask,
    dislikes: (host) => preferences.some(({ keeps }) => keeps(host) < 1),
    spread: replicaRules.map((rule: ReplicaRule) => ({
      ...domainRule(view, rule, shared),
      label: rule.failureDomain,
    })),
    guarded: guarantees.flatMap(({ failureDomain, mode }) =>
      mode === 'Enforce' ? view.domains(failureDomain, false) : [],
    ),
  }
}
