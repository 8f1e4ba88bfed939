/**
 * Generates candidates for the rebalance search: the placements that are one step from a VM's or
 * volume's current one.
 */

import { MEMORY } from '../fleet/index.ts'
import type { SeededRandom } from '../seeded-random.ts'
import type { AllowedPlacements } from './allowed-placements.ts'
import { unitResourceAmount } from './counters.ts'
import type { RebalanceState } from './search-state.ts'
import { copiedBytes, type MoveUnit, type UnitPlacement } from './units.ts'

/** Everything a search works with. */
export interface RebalanceSearch {
  readonly nodeCount: number
  readonly units: readonly MoveUnit[]
  readonly board: RebalanceState
  readonly reach: AllowedPlacements
  /** Where everything was when the search began: what is back there needs no copy. */
  readonly start: readonly UnitPlacement[]
  /** Most bytes that may be copied. */
  readonly budgetBytes: number
  /** What a copied byte has to gain. */
  readonly price: number
  /** Puts the lifted unit down for good. */
  put(unit: MoveUnit, place: UnitPlacement): void
}

/** Bytes that have to be copied to bring a unit from where it began to a place. */
export function bytesToCopy(
  { start }: RebalanceSearch,
  unit: MoveUnit,
  place: UnitPlacement,
): number {
  return copiedBytes(unit, start[unit.row]!, place)
}

/** Bytes that count for the price: those of volumes, and the memory of a VM that moves. */
export function moveCostBytes(game: RebalanceSearch, unit: MoveUnit, place: UnitPlacement): number {
  const moved = place.node !== game.start[unit.row]!.node
  return bytesToCopy(game, unit, place) + (moved ? unitResourceAmount(unit, MEMORY) : 0)
}

/** Volumes whose replicas on one node move together or not at all; -1 means all. */
function movingVolumes({ locality, failoverMode, volumes }: MoveUnit): readonly number[] {
  const together = volumes.length <= 1 || locality === 'Required' || failoverMode === 'Replica'
  return together ? [-1] : volumes.map((_, volume) => volume)
}

/** Every place that one switch of replicas, a change of seat, or both lead to. */
export function oneStepTargets(
  { nodeCount, reach }: RebalanceSearch,
  unit: MoveUnit,
  place: UnitPlacement,
): UnitPlacement[] {
  const found: UnitPlacement[] = []

  const add = (pools: UnitPlacement['pools']) => {
    for (const { node, failoverNode } of reach.seats(unit, place, pools)) {
      if (pools === place.pools && node === place.node && failoverNode === place.failoverNode) {
        continue
      }

      found.push({ node, failoverNode, pools })
    }
  }

  add(place.pools)

  for (const volume of movingVolumes(unit)) {
    for (const from of reach.sources(place)) {
      for (let to = 0; to < nodeCount; to++) {
        const pools = reach.switched(unit, place.pools, { from, to, volume })
        if (pools) add(pools)
      }
    }
  }

  return found
}

/** Places that a step at random leads to: some replicas moved, and any seat with them. */
export function randomTargets(
  game: RebalanceSearch,
  unit: MoveUnit,
  chance: SeededRandom,
): readonly UnitPlacement[] {
  const { board, nodeCount, reach } = game
  const place = board.places[unit.row]!
  if (unit.volumes.length === 0 || chance.next() < SEAT_ONLY) {
    return seated(game, unit, place, place.pools)
  }

  const sources = reach.sources(place)
  const volumes = movingVolumes(unit)
  const pools = reach.switched(unit, place.pools, {
    from: sources[chance.below(sources.length)]!,
    to: chance.below(nodeCount),
    volume: volumes[chance.below(volumes.length)]!,
  })

  return pools ? seated(game, unit, place, pools) : []
}

/** How often a step at random leaves the replicas alone. */
const SEAT_ONLY = 0.1

/** How many units are looked at for one that can make up for a step. */
const LOOKS = 40

/** Where replicas come from and go to. */
export interface MoveDirection {
  readonly from: number
  readonly to: number
}

/** The nodes between which replicas go from one place to another; undefined if none do. */
export function findMoveDirection(
  { reach }: RebalanceSearch,
  before: UnitPlacement,
  after: UnitPlacement,
): MoveDirection | undefined {
  if (before.pools === after.pools) return undefined

  const old = reach.sources(before)
  const now = reach.sources(after)
  const from = old.find((node) => !now.includes(node))
  const to = now.find((node) => !old.includes(node))
  return from === undefined || to === undefined ? undefined : { from, to }
}

/** Another unit that can move in this direction, and its resulting placements. */
export function findSwapPartner(
  game: RebalanceSearch,
  way: MoveDirection,
  not: MoveUnit,
  movable: readonly MoveUnit[],
  chance: SeededRandom,
): { readonly unit: MoveUnit; readonly places: readonly UnitPlacement[] } | undefined {
  const { board, reach } = game
  for (let look = 0; look < LOOKS; look++) {
    const unit = movable[chance.below(movable.length)]!
    const place = board.places[unit.row]!
    if (unit === not || !reach.stands(place, way.from)) continue

    const volumes = movingVolumes(unit)
    const volume = volumes[chance.below(volumes.length)]!
    const pools = reach.switched(unit, place.pools, { ...way, volume })
    if (pools) return { unit, places: seated(game, unit, place, pools) }
  }

  return undefined
}

function seated(
  { reach }: RebalanceSearch,
  unit: MoveUnit,
  place: UnitPlacement,
  pools: UnitPlacement['pools'],
): UnitPlacement[] {
  return reach
    .seats(unit, place, pools)
    .map(({ node, failoverNode }) => ({ node, failoverNode, pools }))
}
