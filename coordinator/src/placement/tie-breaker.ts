/**
 * Places tiebreakers: diskless quorum voters for volumes with an even number of replicas. A
 * separate failure domain is preferred, so that losing one domain keeps quorum. This is best
 * effort: without a suitable node, the volume gets none.
 */
import { isDiskful, type Volume, type VolumeDemand } from '@keelson/shared/model'
import { replicationOf, type StateView } from '../state/index.ts'
import type { Subject } from './contract.ts'
import { compileTieBreaker, seedOf, shortLabel, type TieBreakerRequest } from './rules/index.ts'
import { demandOfVolume, type FleetView, fleetView } from './view/index.ts'

/** A tiebreaker in a placement result. */
export interface TieBreaker {
  /** The node; empty for none. */
  readonly node: string
  /** What reports say of it; empty if none was wanted. */
  readonly remark: string
}

/** Chooses tiebreakers one after the other: each counts for those that come after it. */
export interface TieBreakers {
  /**
   * Chooses a tiebreaker for replicas on these node rows. Raises the errors of `compileTieBreaker`.
   */
  choose(demand: VolumeDemand, seed: number, hosts: readonly number[]): TieBreaker
}

const UNWANTED: TieBreaker = { node: '', remark: '' }
const MISSING: TieBreaker = { node: '', remark: 'no tie-breaker: no other node can hold one' }

/** Chooses in a view. */
export function createTieBreakers(view: FleetView): TieBreakers {
  const chosen = new Map<string, number>()
  return {
    choose(demand, seed, hosts) {
      const request = compileTieBreaker(view, demand)
      if (!request || !hosts.every((host) => knowsVotes(view, host))) return UNWANTED
      const host = bestHost(view, request, seed, hosts, chosen)
      if (host < 0) return MISSING
      const node = view.fleet.hosts[host]!.name
      chosen.set(node, (chosen.get(node) ?? 0) + 1)
      return { node, remark: remarkOf(view, request, hosts, host) }
    },
  }
}

/** Two nodes without quorum support have no use for a third vote. */
function knowsVotes({ nodes }: FleetView, host: number): boolean {
  return host < 0 || replicationOf(nodes[host])?.quorum !== false
}

/**
 * Node of a tiebreaker beside replicas on these nodes; empty if none is wanted or there is none.
 * Raises what `compileTieBreaker` raises.
 */
export function placeTieBreaker(
  state: StateView,
  { uid }: Pick<Subject, 'uid'>,
  demand: VolumeDemand,
  nodes: readonly string[],
): string {
  const view = fleetView(state)
  const hosts = nodes.map((node) => view.fleet.hostRow(node))
  return createTieBreakers(view).choose(demand, seedOf(uid), hosts).node
}

/**
 * Node that would hold the tiebreaker of a volume better than the one that does: in a failure
 * domain with fewer of its copies. Empty if there is none. Raises what `compileTieBreaker` raises.
 */
export function betterTieBreaker(state: StateView, volume: Volume): string {
  const { meta, status } = volume
  const staying = status.replicas.filter(({ phase }) => phase !== 'Deleting')
  const vote = staying.find(({ role }) => role === 'TieBreaker')
  const copies = staying.filter(isDiskful)
  if (!vote) return ''
  const view = fleetView(state)
  const demand = { ...demandOfVolume(volume), replicas: copies.length }
  const request = compileTieBreaker(view, demand)
  const hosts = copies.map(({ node }) => view.fleet.hostRow(node))
  const now = view.fleet.hostRow(vote.node)
  if (!request || now < 0 || !hosts.every((host) => knowsVotes(view, host))) return ''
  const crowdingOf = (host: number) =>
    request.spread.reduce((sum, rule) => sum + crowding(rule, hosts, host), 0)
  if (crowdingOf(now) === 0) return ''
  const others = staying.filter((one) => !isDiskful(one) && one !== vote)
  const taken = new Set(others.map(({ node }) => view.fleet.hostRow(node)))
  const open = request.mask.open.map((isOpen, host) => (taken.has(host) ? 0 : isOpen))
  const free = { ...request, mask: { ...request.mask, open } }
  const best = bestHost(view, free, seedOf(meta.uid), hosts, new Map())
  return best >= 0 && crowdingOf(best) < crowdingOf(now) ? view.fleet.hosts[best]!.name : ''
}

/** A node's penalties, most significant first; the node with the lowest is chosen. */
type Flaws = readonly [domains: number, disliked: number, volumes: number]

/** Penalty-free nodes to compare; the one with the fewest volumes is chosen. */
const ENOUGH = 64

/** The best eligible node, scanning from the seed's row; -1 if there is none. */
function bestHost(
  { fleet, state }: FleetView,
  request: TieBreakerRequest,
  seed: number,
  hosts: readonly number[],
  chosen: ReadonlyMap<string, number>,
): number {
  const { hostCount } = fleet
  const { dislikes, mask, spread } = request
  let best = -1
  let least: Flaws | undefined
  let flawless = 0
  for (let step = 0; step < hostCount && flawless < ENOUGH; step++) {
    const host = (seed + step) % hostCount
    if (mask.open[host] === 0 || hosts.includes(host)) continue
    if (takesMajority(request, hosts, host)) continue
    const domains = spread.reduce((sum, rule) => sum + crowding(rule, hosts, host), 0)
    if (least && domains > least[0]) continue
    const disliked = dislikes(host) ? 1 : 0
    if (domains + disliked === 0) flawless++
    const { name } = fleet.hosts[host]!
    const volumes = state.hosts.volumesOn(name).size + (chosen.get(name) ?? 0)
    const flaws: Flaws = [domains, disliked, volumes]
    if (least && !isLess(flaws, least)) continue
    best = host
    least = flaws
  }
  return best
}

/**
 * Whether losing a guarded domain would stop a volume only because of this tiebreaker. Two replicas
 * alone have no quorum to lose: the survivor continues.
 */
function takesMajority(
  { guarded }: TieBreakerRequest,
  hosts: readonly number[],
  host: number,
): boolean {
  if (hosts.length > 2) return false
  return guarded.some(
    (domains) => domains[host]! >= 0 && countIn(domains, hosts, host) * 2 === hosts.length,
  )
}

/** How many of the nodes share the domain of `host`. */
function countIn(domains: Int32Array, hosts: readonly number[], host: number): number {
  let count = 0
  for (const other of hosts) if (domains[other] === domains[host]) count++
  return count
}

function isLess(a: Flaws, b: Flaws): boolean {
  const first = a.findIndex((flaw, index) => flaw !== b[index])
  return first >= 0 && a[first]! < b[first]!
}

type Spread = TieBreakerRequest['spread'][number]

/**
 * Counts the replicas in the same domain or, if they must be colocated, in other domains: a
 * tiebreaker away from all of them is only one more point of failure. Nodes with an unknown domain
 * rank after those with a known one.
 */
function crowding({ domains, mode }: Spread, hosts: readonly number[], host: number): number {
  const inside = countIn(domains, hosts, host)
  const crowd = mode === 'Same' ? hosts.length - inside : inside
  return crowd + (domains[host]! < 0 ? 0.5 : 0)
}

function remarkOf(
  { fleet }: FleetView,
  { spread }: TieBreakerRequest,
  hosts: readonly number[],
  host: number,
): string {
  const { labels, name } = fleet.hosts[host]!
  const risky = spread.find(({ domains, mode }) => {
    const lost = countIn(domains, hosts, host) + 1
    return mode !== 'Same' && domains[host]! >= 0 && 2 * lost > hosts.length
  })
  const alone = `tie-breaker on ${name}`
  if (!risky) return alone
  const short = shortLabel(risky.label)
  const value = labels[risky.label]
  const domain = value === undefined ? `the nodes without a ${short}` : `${short} ${value}`
  return `${alone}, though the loss of ${domain} would lose quorum`
}
