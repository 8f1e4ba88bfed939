/**
 * Keeps a rebalance from undoing preferred rules: a workload may move only to nodes where it
 * violates them no more than now. Its peers are counted at their planned locations.
 */
import type { Fleet } from '../fleet/index.ts'
import {
  type AffinitySubject,
  affinitySubjectId,
  findAffinitySubject,
  type PreferredRelation,
  preferredRelations,
  taintPreferences,
} from '../rules/index.ts'
import type { FleetView } from '../view/index.ts'

type Workload = Pick<AffinitySubject, 'kind' | 'name'>

/** The limits that preferred rules and PreferNoSchedule taints put on moves. */
export interface PreferenceLimits {
  hasPeers(workload: Workload): boolean
  /** Narrows a VM's mask of nodes, or a volume's mask of pools. */
  narrow(workload: Workload, allowed: Uint8Array | undefined, fleet: Fleet): Uint8Array | undefined
}

/**
 * Keeps a rebalance from making soft rules (preferred affinities, PreferNoSchedule taints) worse.
 * `narrow` removes from a workload's allowed nodes or pools those where its penalty for violating
 * soft rules would be higher than it is now. Peers are the other workloads in its affinity rules.
 */
export function preferenceLimits(view: FleetView): PreferenceLimits {
  const relationsBySubject = Map.groupBy(preferredRelations(view), ({ subject }) =>
    affinitySubjectId(subject),
  )

  const maskCache = new Map<string, { readonly peerNodes: string; readonly mask: Uint8Array }>()

  /** Returns a function that gives the workload's total penalty for soft rules on a node. */
  function penaltyFunction(workload: Workload, fleet: Fleet): (node: number) => number {
    const { tolerations } = findAffinitySubject(view, workload.kind, workload.name)!.rules
    const ownRelations = relationsBySubject.get(affinitySubjectId(workload)) ?? []
    const terms = ownRelations.map((relation) => relationPenalty(view, fleet, relation))

    for (const { satisfaction, weight } of taintPreferences(view, tolerations)) {
      terms.push((node) => weight * (1 - satisfaction(node)))
    }

    return (node) => terms.reduce((sum, term) => sum + term(node), 0)
  }

  /**
   * Returns a copy of `allowed` (1 for each allowed node of a VM, or pool of a volume) without the
   * locations where the workload would satisfy its soft rules worse than before the rebalance.
   */
  function narrowMask(workload: Workload, allowed: Uint8Array, plannedFleet: Fleet): Uint8Array {
    const { fleet: currentFleet } = view
    const currentPenaltyOn = penaltyFunction(workload, currentFleet)
    const plannedPenaltyOn = penaltyFunction(workload, plannedFleet)

    // Any of a volume's replicas may move, so the one with the lowest penalty sets the limit.
    const maxPenalty = Math.min(...nodesOf(currentFleet, workload).map(currentPenaltyOn))

    return allowed.map((isAllowed, poolOrNode) => {
      const node = workload.kind === 'Volume' ? plannedFleet.poolNode[poolOrNode]! : poolOrNode
      return isAllowed && Number(plannedPenaltyOn(node) <= maxPenalty)
    })
  }

  return {
    hasPeers: (workload) => relationsBySubject.has(affinitySubjectId(workload)),
    narrow(workload, allowed, fleet) {
      const id = affinitySubjectId(workload)
      const ownRelations = relationsBySubject.get(id) ?? []
      const mayHavePenalties = ownRelations.length > 0 || view.tainted.size > 0
      if (!allowed || !mayHavePenalties) return allowed

      // Cached by the peers' nodes: the search needs the mask many times between two peer moves.
      const peerNodes = String(
        ownRelations.map(({ peers }) => peers.map((peer) => nodesOf(fleet, peer))),
      )
      if (maskCache.get(id)?.peerNodes !== peerNodes) {
        maskCache.set(id, { peerNodes, mask: narrowMask(workload, allowed, fleet) })
      }

      return maskCache.get(id)!.mask
    },
  }
}

/**
 * Returns a function that gives the penalty for placing a workload on a node under one preferred
 * affinity or anti-affinity with its peers. The penalty is 0 if the node satisfies the rule.
 */
function relationPenalty(
  view: FleetView,
  fleet: Fleet,
  { failureDomain, maximumPerDomain, peers, relation, weight }: PreferredRelation,
): (node: number) => number {
  const mergeUnlabelled = true
  const domains = view.domains(failureDomain, mergeUnlabelled)

  // A peer counts once in a domain, even if it has several replicas there.
  const peersByDomain = new Map<number, number>()
  for (const peer of peers) {
    const peerDomains = new Set(nodesOf(fleet, peer).map((node) => domains[node]!))
    for (const domain of peerDomains) {
      peersByDomain.set(domain, (peersByDomain.get(domain) ?? 0) + 1)
    }
  }

  return (node) => {
    const peerCount = peersByDomain.get(domains[node]!) ?? 0
    if (relation === 'Apart') {
      const countWithWorkload = peerCount + 1
      return weight * Math.max(0, countWithWorkload - maximumPerDomain)
    }

    // An affinity is violated if the domain has no peer.
    return weight * Number(peerCount === 0)
  }
}

/** The nodes that hold a volume's replicas, or the node of a VM; empty if it is not placed. */
function nodesOf({ poolNode, vms, volumes }: Fleet, { kind, name }: Workload): readonly number[] {
  if (kind === 'Volume') return volumes.get(name)?.pools.map((pool) => poolNode[pool]!) ?? []

  const node = vms.get(name)?.node ?? -1
  return node < 0 ? [] : [node]
}
