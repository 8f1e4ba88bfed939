/**
 * Places tiebreakers: diskless quorum voters for volumes with an even number of replicas. A
 * separate failure domain is preferred, so that losing one domain keeps quorum. This is best
 * effort: without a suitable node, the volume gets none.
 */

import { isDiskful, type Volume, type VolumeDemand } from '@keelson/shared/model'
import { isMajority, replicationProfileOf, type StateView } from '../state/index.ts'
import {
  compileTiebreaker,
  seedFromUid,
  shortLabel,
  type TiebreakerRequest,
} from './rules/index.ts'
import type { PlacementSubject } from './types.ts'
import { demandOfVolume, type FleetView, fleetView } from './view/index.ts'

/** A tiebreaker in a placement result. */
export interface Tiebreaker {
  /** The node; empty for none. */
  readonly node: string
  /** A remark for the placement report; empty if the volume needs no tiebreaker. */
  readonly remark: string
}

/** Chooses tiebreakers in sequence. Earlier choices count toward a node's load in later ones. */
export interface TiebreakerChooser {
  /**
   * Chooses a tiebreaker for replicas on these node rows. Raises the errors of `compileTiebreaker`.
   */
  choose(demand: VolumeDemand, seed: number, nodes: readonly number[]): Tiebreaker
}

const NOT_NEEDED: Tiebreaker = { node: '', remark: '' }
const NO_ELIGIBLE_NODE: Tiebreaker = {
  node: '',
  remark: 'no tie-breaker: no other node can hold one',
}

/**
 * Creates a chooser that picks the diskless tiebreaker node for a volume with replicas on
 * `replicaNodes`. It remembers its choices, so that the tiebreakers of volumes placed together are
 * spread over the nodes.
 */
export function createTiebreakerChooser(view: FleetView): TiebreakerChooser {
  const chosenPerNode = new Map<string, number>()
  return {
    choose(demand, seed, replicaNodes) {
      const request = compileTiebreaker(view, demand)
      if (!request || !replicaNodes.every((node) => supportsQuorum(view, node))) return NOT_NEEDED

      const best = bestNode(view, request, seed, replicaNodes, chosenPerNode)
      if (best < 0) return NO_ELIGIBLE_NODE

      const { name } = view.fleet.nodes[best]!
      chosenPerNode.set(name, (chosenPerNode.get(name) ?? 0) + 1)
      return { node: name, remark: remarkOf(view, request, replicaNodes, best) }
    },
  }
}

/**
 * Whether a node's DRBD supports quorum, without which a tiebreaker is useless. True if unknown.
 */
function supportsQuorum({ nodes }: FleetView, node: number): boolean {
  return node < 0 || replicationProfileOf(nodes[node])?.quorum !== false
}

/**
 * Chooses the tiebreaker node for replicas on these nodes; empty if none is needed or no node
 * qualifies. Raises the errors of `compileTiebreaker`.
 */
export function placeTiebreaker(
  state: StateView,
  { uid }: Pick<PlacementSubject, 'uid'>,
  demand: VolumeDemand,
  replicaNodes: readonly string[],
): string {
  const view = fleetView(state)
  const rows = replicaNodes.map((node) => view.fleet.nodeRow(node))
  return createTiebreakerChooser(view).choose(demand, seedFromUid(uid), rows).node
}

/**
 * Finds a better node for a volume's tiebreaker, in a failure domain with fewer of the volume's
 * replicas; empty if there is none. Raises the errors of `compileTiebreaker`.
 */
export function betterTiebreaker(state: StateView, volume: Volume): string {
  const { meta, status } = volume
  const activeReplicas = status.replicas.filter(({ phase }) => phase !== 'Deleting')
  const tiebreaker = activeReplicas.find(({ role }) => role === 'TieBreaker')
  const diskful = activeReplicas.filter(isDiskful)
  if (!tiebreaker) return ''

  const view = fleetView(state)
  const demand = { ...demandOfVolume(volume), replicas: diskful.length }
  const request = compileTiebreaker(view, demand)
  const replicaNodes = diskful.map(({ node }) => view.fleet.nodeRow(node))
  const currentNode = view.fleet.nodeRow(tiebreaker.node)
  const isCurrentNodeKnown = currentNode >= 0
  if (!request || !isCurrentNodeKnown) return ''
  if (!replicaNodes.every((node) => supportsQuorum(view, node))) return ''

  // Crowding measures how badly a node suits the volume's failure domain rules; 0 is ideal.
  const crowdingOf = (node: number) =>
    request.spread.reduce((sum, rule) => sum + crowding(rule, replicaNodes, node), 0)
  if (crowdingOf(currentNode) === 0) return ''

  // Exclude the nodes that already have another diskless replica of this volume.
  const occupiedNodes = activeReplicas
    .filter((replica) => !isDiskful(replica) && replica !== tiebreaker)
    .map(({ node }) => view.fleet.nodeRow(node))

  const narrowedRequest = excludeNodes(request, new Set(occupiedNodes))
  const noPendingChoices = new Map<string, number>()
  const seed = seedFromUid(meta.uid)
  const best = bestNode(view, narrowedRequest, seed, replicaNodes, noPendingChoices)

  const isImprovement = best >= 0 && crowdingOf(best) < crowdingOf(currentNode)
  return isImprovement ? view.fleet.nodes[best]!.name : ''
}

/** Copies a request, and clears the "allowed" flag (`mask.open`) of the given nodes. */
function excludeNodes(request: TiebreakerRequest, nodes: ReadonlySet<number>): TiebreakerRequest {
  const open = request.mask.open.map((isAllowed, node) => (nodes.has(node) ? 0 : isAllowed))
  return { ...request, mask: { ...request.mask, open } }
}

/** A node's penalties, most significant first; the node with the lowest is chosen. */
type Penalties = readonly [domainPenalty: number, taintPenalty: number, volumeCount: number]

/** Penalty-free nodes to compare; the one with the fewest volumes is chosen. */
const MAX_CANDIDATES = 64

/**
 * Picks the node for a tiebreaker; -1 if none is eligible. Nodes are compared by three penalties:
 * 1. how badly the node's failure domains suit the replicas (`crowding`),
 * 2. whether a PreferNoSchedule taint discourages the node,
 * 3. the node's number of volumes, including the pending tiebreakers in `chosenPerNode`.
 *
 * The scan starts at a node that `seed` selects, so that ties fall differently for each volume. To
 * save time, it stops after MAX_CANDIDATES nodes without the first two penalties.
 */
function bestNode(
  { fleet, state }: FleetView,
  request: TiebreakerRequest,
  seed: number,
  replicaNodes: readonly number[],
  chosenPerNode: ReadonlyMap<string, number>,
): number {
  const { nodeCount } = fleet
  const { shouldAvoid, mask, spread } = request

  let best = -1
  let bestPenalties: Penalties | undefined
  let penaltyFreeCount = 0
  for (let step = 0; step < nodeCount && penaltyFreeCount < MAX_CANDIDATES; step++) {
    const node = (seed + step) % nodeCount
    const isRejectedByRules = mask.open[node] === 0
    if (isRejectedByRules || replicaNodes.includes(node)) continue
    if (endangersQuorum(request, replicaNodes, node)) continue

    const domainPenalty = spread.reduce((sum, rule) => sum + crowding(rule, replicaNodes, node), 0)
    const hasWorseDomainPenalty = bestPenalties !== undefined && domainPenalty > bestPenalties[0]
    if (hasWorseDomainPenalty) continue

    const taintPenalty = shouldAvoid(node) ? 1 : 0
    if (domainPenalty + taintPenalty === 0) penaltyFreeCount++

    const { name } = fleet.nodes[node]!
    const volumeCount = state.nodeIndex.volumesOn(name).size + (chosenPerNode.get(name) ?? 0)
    const penalties: Penalties = [domainPenalty, taintPenalty, volumeCount]
    if (bestPenalties && !isLess(penalties, bestPenalties)) continue

    best = node
    bestPenalties = penalties
  }

  return best
}

/**
 * Whether a tiebreaker on `node` would make a volume less available than no tiebreaker. Up to two
 * replicas run with quorum off, so one survivor is enough. A tiebreaker turns quorum on: if its
 * failure domain has as many replicas inside as outside (one each), losing that domain takes the
 * majority of votes and stops the volume. `guarded` has each node's domain (-1 if unknown) for
 * every enforced guarantee.
 */
function endangersQuorum(
  { guarded }: TiebreakerRequest,
  replicaNodes: readonly number[],
  node: number,
): boolean {
  const isQuorumAlreadyOn = replicaNodes.length > 2
  if (isQuorumAlreadyOn) return false

  return guarded.some((domains) => {
    const isDomainKnown = domains[node]! >= 0
    if (!isDomainKnown) return false

    const replicasInside = replicasInDomain(domains, replicaNodes, node)
    const replicasOutside = replicaNodes.length - replicasInside
    return replicasInside === replicasOutside
  })
}

/** How many of the replica nodes share the domain of `node`. */
function replicasInDomain(
  domains: Int32Array,
  replicaNodes: readonly number[],
  node: number,
): number {
  let count = 0
  for (const other of replicaNodes) {
    if (domains[other] === domains[node]) count++
  }

  return count
}

/** Compares penalties lexicographically. */
function isLess(a: Penalties, b: Penalties): boolean {
  const firstDifference = a.findIndex((penalty, index) => penalty !== b[index])
  return firstDifference >= 0 && a[firstDifference]! < b[firstDifference]!
}

type Spread = TiebreakerRequest['spread'][number]

/**
 * The penalty for a tiebreaker on `node` under one failure domain rule; 0 is ideal. Normally this
 * is the number of replicas that would fail together with the tiebreaker. If the replicas must
 * share a domain ('Same'), it is the number outside the node's domain, because a distant tiebreaker
 * is only one more point of failure.
 */
function crowding(
  { domains, mode }: Spread,
  replicaNodes: readonly number[],
  node: number,
): number {
  const inside = replicasInDomain(domains, replicaNodes, node)
  const penalty = mode === 'Same' ? replicaNodes.length - inside : inside

  // Half a point ranks a node with an unknown domain after an otherwise equal node.
  return penalty + (domains[node]! < 0 ? 0.5 : 0)
}

/** Names the tiebreaker node, and warns if losing its failure domain would lose quorum. */
function remarkOf(
  { fleet }: FleetView,
  { spread }: TiebreakerRequest,
  replicaNodes: readonly number[],
  node: number,
): string {
  const { labels, name } = fleet.nodes[node]!
  // Each replica has a vote, and so has the tiebreaker.
  const totalVotes = replicaNodes.length + 1

  // Find a rule, such as "different racks", under which the votes outside the tiebreaker's domain
  // are no majority. A 'Same' rule asks for a single domain, so it needs no warning.
  const riskyRule = spread.find(({ domains, mode }) => {
    const isDomainKnown = domains[node]! >= 0
    const votesOutsideDomain = replicaNodes.length - replicasInDomain(domains, replicaNodes, node)
    return mode !== 'Same' && isDomainKnown && !isMajority(votesOutsideDomain, totalVotes)
  })

  const remark = `tie-breaker on ${name}`
  if (!riskyRule) return remark

  const labelName = shortLabel(riskyRule.label)
  const value = labels[riskyRule.label]
  const domain = value === undefined ? `the nodes without a ${labelName}` : `${labelName} ${value}`
  return `${remark}, though the loss of ${domain} would lose quorum`
}
