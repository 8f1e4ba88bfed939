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

const UNWANTED: Tiebreaker = { node: '', remark: '' }
const MISSING: Tiebreaker = { node: '', remark: 'no tie-breaker: no other node can hold one' }

export function createTiebreakerChooser(view: FleetView): TiebreakerChooser {
  const chosenPerNode = new Map<string, number>()
  return {
    choose(demand, seed, nodes) {
      const request = compileTiebreaker(view, demand)
      if (!request || !nodes.every((row) => supportsQuorum(view, row))) return UNWANTED

      const row = bestNode(view, request, seed, nodes, chosenPerNode)
      if (row < 0) return MISSING

      const node = view.fleet.nodes[row]!.name
      chosenPerNode.set(node, (chosenPerNode.get(node) ?? 0) + 1)
      return { node, remark: remarkOf(view, request, nodes, row) }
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
  nodes: readonly string[],
): string {
  const view = fleetView(state)
  const rows = nodes.map((node) => view.fleet.nodeRow(node))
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
  const nodes = diskful.map(({ node }) => view.fleet.nodeRow(node))
  const currentRow = view.fleet.nodeRow(tiebreaker.node)
  if (!request || currentRow < 0 || !nodes.every((node) => supportsQuorum(view, node))) return ''

  const crowdingOf = (node: number) =>
    request.spread.reduce((sum, rule) => sum + crowding(rule, nodes, node), 0)
  if (crowdingOf(currentRow) === 0) return ''

  const otherDiskless = activeReplicas.filter(
    (replica) => !isDiskful(replica) && replica !== tiebreaker,
  )

  const occupiedRows = new Set(otherDiskless.map(({ node }) => view.fleet.nodeRow(node)))
  const open = request.mask.open.map((isOpen, node) => (occupiedRows.has(node) ? 0 : isOpen))
  const narrowedRequest = { ...request, mask: { ...request.mask, open } }

  const best = bestNode(view, narrowedRequest, seedFromUid(meta.uid), nodes, new Map())
  return best >= 0 && crowdingOf(best) < crowdingOf(currentRow) ? view.fleet.nodes[best]!.name : ''
}

/** A node's penalties, most significant first; the node with the lowest is chosen. */
type Penalties = readonly [domains: number, disliked: number, volumes: number]

/** Penalty-free nodes to compare; the one with the fewest volumes is chosen. */
const MAX_CANDIDATES = 64

/** The best eligible node, scanning from the seed's row; -1 if there is none. */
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
    if (mask.open[node] === 0 || replicaNodes.includes(node)) continue
    if (endangersQuorum(request, replicaNodes, node)) continue

    const domainPenalty = spread.reduce((sum, rule) => sum + crowding(rule, replicaNodes, node), 0)
    if (bestPenalties && domainPenalty > bestPenalties[0]) continue

    const disliked = shouldAvoid(node) ? 1 : 0
    if (domainPenalty + disliked === 0) penaltyFreeCount++

    const { name } = fleet.nodes[node]!
    const volumeCount = state.nodeIndex.volumesOn(name).size + (chosenPerNode.get(name) ?? 0)
    const penalties: Penalties = [domainPenalty, disliked, volumeCount]
    if (bestPenalties && !isLess(penalties, bestPenalties)) continue

    best = node
    bestPenalties = penalties
  }

  return best
}

/**
 * Whether losing a guarded domain would stop a volume only because of this tiebreaker. Two replicas
 * alone have no quorum to lose: the survivor continues.
 */
function endangersQuorum(
  { guarded }: TiebreakerRequest,
  replicaNodes: readonly number[],
  node: number,
): boolean {
  if (replicaNodes.length > 2) return false
  return guarded.some(
    (domains) =>
      domains[node]! >= 0 &&
      replicasInDomain(domains, replicaNodes, node) * 2 === replicaNodes.length,
  )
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
 * Counts the replicas in the same domain or, if they must be colocated, in other domains: a
 * tiebreaker away from all of them is only one more point of failure. Nodes with an unknown domain
 * rank after those with a known one.
 */
function crowding(
  { domains, mode }: Spread,
  replicaNodes: readonly number[],
  node: number,
): number {
  const inside = replicasInDomain(domains, replicaNodes, node)
  const penalty = mode === 'Same' ? replicaNodes.length - inside : inside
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
  const riskyRule = spread.find(({ domains, mode }) => {
    const survivingVotes = replicaNodes.length - replicasInDomain(domains, replicaNodes, node)
    return (
      mode !== 'Same' && domains[node]! >= 0 && !isMajority(survivingVotes, replicaNodes.length + 1)
    )
  })

  const remark = `tie-breaker on ${name}`
  if (!riskyRule) return remark

  const labelName = shortLabel(riskyRule.label)
  const value = labels[riskyRule.label]
  const domain = value === undefined ? `the nodes without a ${labelName}` : `${labelName} ${value}`
  return `${remark}, though the loss of ${domain} would lose quorum`
}
