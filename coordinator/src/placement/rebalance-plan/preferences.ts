/**
 * Keeps a rebalance from undoing preferred rules: a workload may go only where it violates them no
 * more than it does now. Its peers count where the plan has put them so far.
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
  narrow(workload: Workload, open: Uint8Array | undefined, fleet: Fleet): Uint8Array | undefined
}

/** The limits for a plan that starts from the view. */
export function preferenceLimits(view: FleetView): PreferenceLimits {
  const relations = Map.groupBy(preferredRelations(view), ({ subject }) =>
    affinitySubjectId(subject),
  )

  const masks = new Map<string, { readonly peerNodes: string; readonly mask: Uint8Array }>()

  function penalties(workload: Workload, fleet: Fleet): (node: number) => number {
    const { tolerations } = findAffinitySubject(view, workload.kind, workload.name)!.rules
    const own = relations.get(affinitySubjectId(workload)) ?? []
    const parts = own.map((relation) => relationPenalty(view, fleet, relation))

    for (const { keeps, weight } of taintPreferences(view, tolerations)) {
      parts.push((node) => weight * (1 - keeps(node)))
    }

    return (node) => parts.reduce((sum, part) => sum + part(node), 0)
  }

  function narrowed(workload: Workload, open: Uint8Array, fleet: Fleet): Uint8Array {
    // Any replica may be the one that moves, so the best placed one sets the limit.
    const limit = Math.min(...nodesOf(view.fleet, workload).map(penalties(workload, view.fleet)))
    const penaltyOn = penalties(workload, fleet)

    return open.map((isOpen, row) => {
      const node = workload.kind === 'Volume' ? fleet.poolNode[row]! : row
      return isOpen && Number(penaltyOn(node) <= limit)
    })
  }

  return {
    hasPeers: (workload) => relations.has(affinitySubjectId(workload)),
    narrow(workload, open, fleet) {
      const id = affinitySubjectId(workload)
      const own = relations.get(id) ?? []
      if (!open || (own.length === 0 && view.tainted.size === 0)) return open

      // The search asks many times between two moves of a peer.
      const peerNodes = String(own.map(({ peers }) => peers.map((peer) => nodesOf(fleet, peer))))
      if (masks.get(id)?.peerNodes !== peerNodes) {
        masks.set(id, { peerNodes, mask: narrowed(workload, open, fleet) })
      }

      return masks.get(id)!.mask
    },
  }
}

function relationPenalty(
  view: FleetView,
  fleet: Fleet,
  { failureDomain, maximumPerDomain, peers, relation, weight }: PreferredRelation,
): (node: number) => number {
  const domains = view.domains(failureDomain, true)
  const counts = new Map<number, number>()

  for (const peer of peers) {
    for (const domain of new Set(nodesOf(fleet, peer).map((node) => domains[node]!))) {
      counts.set(domain, (counts.get(domain) ?? 0) + 1)
    }
  }

  return (node) => {
    const count = counts.get(domains[node]!) ?? 0
    const excess = relation === 'Apart' ? count + 1 - maximumPerDomain : 1 - count
    return weight * Math.max(0, excess)
  }
}

function nodesOf({ poolNode, vms, volumes }: Fleet, { kind, name }: Workload): readonly number[] {
  if (kind === 'Volume') return volumes.get(name)?.pools.map((pool) => poolNode[pool]!) ?? []

  const node = vms.get(name)?.node ?? -1
  return node < 0 ? [] : [node]
}
