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

/** The limits for a plan that starts from the view. */
export function preferenceLimits(view: FleetView): PreferenceLimits {
  const relations = Map.groupBy(preferredRelations(view), ({ subject }) =>
    affinitySubjectId(subject),
  )

  const maskCache = new Map<string, { readonly peerNodes: string; readonly mask: Uint8Array }>()

  function penaltyFunction(workload: Workload, fleet: Fleet): (node: number) => number {
    const { tolerations } = findAffinitySubject(view, workload.kind, workload.name)!.rules
    const ownRelations = relations.get(affinitySubjectId(workload)) ?? []
    const terms = ownRelations.map((relation) => relationPenalty(view, fleet, relation))

    for (const { satisfaction, weight } of taintPreferences(view, tolerations)) {
      terms.push((node) => weight * (1 - satisfaction(node)))
    }

    return (node) => terms.reduce((sum, term) => sum + term(node), 0)
  }

  function narrowMask(workload: Workload, allowed: Uint8Array, fleet: Fleet): Uint8Array {
    // Any of the replicas may move, so the replica with the lowest penalty sets the limit.
    const limit = Math.min(
      ...nodesOf(view.fleet, workload).map(penaltyFunction(workload, view.fleet)),
    )

    const penaltyOn = penaltyFunction(workload, fleet)

    return allowed.map((isAllowed, row) => {
      const node = workload.kind === 'Volume' ? fleet.poolNode[row]! : row
      return isAllowed && Number(penaltyOn(node) <= limit)
    })
  }

  return {
    hasPeers: (workload) => relations.has(affinitySubjectId(workload)),
    narrow(workload, allowed, fleet) {
      const id = affinitySubjectId(workload)
      const ownRelations = relations.get(id) ?? []
      if (!allowed || (ownRelations.length === 0 && view.tainted.size === 0)) return allowed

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

function relationPenalty(
  view: FleetView,
  fleet: Fleet,
  { failureDomain, maximumPerDomain, peers, relation, weight }: PreferredRelation,
): (node: number) => number {
  const domains = view.domains(failureDomain, true)
  const peersByDomain = new Map<number, number>()

  for (const peer of peers) {
    for (const domain of new Set(nodesOf(fleet, peer).map((node) => domains[node]!))) {
      peersByDomain.set(domain, (peersByDomain.get(domain) ?? 0) + 1)
    }
  }

  return (node) => {
    const count = peersByDomain.get(domains[node]!) ?? 0
    const excess = relation === 'Apart' ? count + 1 - maximumPerDomain : 1 - count
    return weight * Math.max(0, excess)
  }
}

function nodesOf({ poolNode, vms, volumes }: Fleet, { kind, name }: Workload): readonly number[] {
  if (kind === 'Volume') return volumes.get(name)?.pools.map((pool) => poolNode[pool]!) ?? []

  const node = vms.get(name)?.node ?? -1
  return node < 0 ? [] : [node]
}
