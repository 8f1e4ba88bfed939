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
  /** What reports say of it; empty if none was wanted. */
  readonly remark: string
}

/** Chooses tiebreakers one after the other: each counts for those that come after it. */
export interface TiebreakerChooser {
  /**
   * Chooses a tiebreaker for replicas on these node rows. Raises the errors of `compileTiebreaker`.
   */
  choose(demand: VolumeDemand, seed: number, nodes: readonly number[]): Tiebreaker
}

const UNWANTED: Tiebreaker = { node: '', remark: '' }
const MISSING: Tiebreaker = { node: '', remark: 'no tie-breaker: no other node can hold one' }

/** Chooses in a view. */
export function createTiebreakerChooser(view: FleetView): TiebreakerChooser {
  const chosen = new Map<string, number>()
  return {
    choose(demand, seed, nodes) {
      const request = compileTiebreaker(view, demand)
      if (!request || !nodes.every((host) => knowsVotes(view, host))) return UNWANTED

      const host = bestNode(view, request, seed, nodes, chosen)
      if (host < 0) return MISSING

      const node = view.fleet.nodes[host]!.name
      chosen.set(node, (chosen.get(node) ?? 0) + 1)
      return { node, remark: remarkOf(view, request, nodes, host) }
    },
  }
}

/** Two nodes without quorum support have no use for a third vote. */
function knowsVotes({ nodes }: FleetView, node: number): boolean {
  return node < 0 || replicationProfileOf(nodes[node])?.quorum !== false
}

/**
 * Node of a tiebreaker beside replicas on these nodes; empty if none is wanted or there is none.
 * Raises what `compileTiebreaker` raises.
 */
export function placeTiebreaker(
  state: StateView,
  { uid }: Pick<PlacementSubject, 'uid'>,
  demand: VolumeDemand,
  nodes: readonly string[],
): string {
  const view = fleetView(state)
  const hosts = nodes.map((node) => view.fleet.nodeRow(node))
  return createTiebreakerChooser(view).choose(demand, seedFromUid(uid), hosts).node
}

/**
 * Node that would hold the tiebreaker of a volume better than the one that does: in a failure
 * domain with fewer of its copies. Empty if there is none. Raises what `compileTiebreaker` raises.
 */
export function betterTiebreaker(state: StateView, volume: Volume): string {
  const { meta, status } = volume
  const staying = status.replicas.filter(({ phase }) => phase !== 'Deleting')
  const vote = staying.find(({ role }) => role === 'TieBreaker')
  const copies = staying.filter(isDiskful)
  if (!vote) return ''

  const view = fleetView(state)
  const demand = { ...demandOfVolume(volume), replicas: copies.length }
  const request = compileTiebreaker(view, demand)
  const nodes = copies.map(({ node }) => view.fleet.nodeRow(node))
  const now = view.fleet.nodeRow(vote.node)
  if (!request || now < 0 || !nodes.every((node) => knowsVotes(view, node))) return ''

  const crowdingOf = (node: number) =>
    request.spread.reduce((sum, rule) => sum + crowding(rule, nodes, node), 0)
  if (crowdingOf(now) === 0) return ''

  const others = staying.filter((one) => !isDiskful(one) && one !== vote)
  const taken = new Set(others.map(({ node }) => view.fleet.nodeRow(node)))
  const open = request.mask.open.map((isOpen, node) => (taken.has(node) ? 0 : isOpen))
  const free = { ...request, mask: { ...request.mask, open } }
  const best = bestNode(view, free, seedFromUid(meta.uid), nodes, new Map())
  return best >= 0 && crowdingOf(best) < crowdingOf(now) ? view.fleet.nodes[best]!.name : ''
}

/** A node's penalties, most significant first; the node with the lowest is chosen. */
type Flaws = readonly [domains: number, disliked: number, volumes: number]

/** Penalty-free nodes to compare; the one with the fewest volumes is chosen. */
const ENOUGH = 64

/** The best eligible node, scanning from the seed's row; -1 if there is none. */
function bestNode(
  { fleet, state }: FleetView,
  request: TiebreakerRequest,
  seed: number,
  nodes: readonly number[],
  chosen: ReadonlyMap<string, number>,
): number {
  const { nodeCount } = fleet
  const { dislikes, mask, spread } = request
  let best = -1
  let least: Flaws | undefined
  let flawless = 0
  for (let step = 0; step < nodeCount && flawless < ENOUGH; step++) {
    const node = (seed + step) % nodeCount
    if (mask.open[node] === 0 || nodes.includes(node)) continue
    if (takesMajority(request, nodes, node)) continue

    const domains = spread.reduce((sum, rule) => sum + crowding(rule, nodes, node), 0)
    if (least && domains > least[0]) continue

    const disliked = dislikes(node) ? 1 : 0
    if (domains + disliked === 0) flawless++

    const { name } = fleet.nodes[node]!
    const volumes = state.nodeIndex.volumesOn(name).size + (chosen.get(name) ?? 0)
    const flaws: Flaws = [domains, disliked, volumes]
    if (least && !isLess(flaws, least)) continue

    best = node
    least = flaws
  }

  return best
}

/**
 * Whether losing a guarded domain would stop a volume only because of this tiebreaker. Two replicas
 * alone have no quorum to lose: the survivor continues.
 */
function takesMajority(
  { guarded }: TiebreakerRequest,
  nodes: readonly number[],
  node: number,
): boolean {
  if (nodes.length > 2) return false
  return guarded.some(
    (domains) => domains[node]! >= 0 && countIn(domains, nodes, node) * 2 === nodes.length,
  )
}

/** How many of the nodes share the domain of `host`. */
function countIn(domains: Int32Array, nodes: readonly number[], node: number): number {
  let count = 0
  for (const other of nodes) {
    if (domains[other] === domains[node]) count++
  }

  return count
}

function isLess(a: Flaws, b: Flaws): boolean {
  const first = a.findIndex((flaw, index) => flaw !== b[index])
  return first >= 0 && a[first]! < b[first]!
}

type Spread = TiebreakerRequest['spread'][number]

/**
 * Counts the replicas in the same domain or, if they must be colocated, in other domains: a
 * tiebreaker away from all of them is only one more point of failure. Nodes with an unknown domain
 * rank after those with a known one.
 */
function crowding({ domains, mode }: Spread, nodes: readonly number[], node: number): number {
  const inside = countIn(domains, nodes, node)
  const crowd = mode === 'Same' ? nodes.length - inside : inside
  return crowd + (domains[node]! < 0 ? 0.5 : 0)
}

function remarkOf(
  { fleet }: FleetView,
  { spread }: TiebreakerRequest,
  nodes: readonly number[],
  node: number,
): string {
  const { labels, name } = fleet.nodes[node]!
  const risky = spread.find(({ domains, mode }) => {
    const left = nodes.length - countIn(domains, nodes, node)
    return mode !== 'Same' && domains[node]! >= 0 && !isMajority(left, nodes.length + 1)
  })

  const alone = `tie-breaker on ${name}`
  if (!risky) return alone

  const short = shortLabel(risky.label)
  const value = labels[risky.label]
  const domain = value === undefined ? `the nodes without a ${short}` : `${short} ${value}`
  return `${alone}, though the loss of ${domain} would lose quorum`
}
