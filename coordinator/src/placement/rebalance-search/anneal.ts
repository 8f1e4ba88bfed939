/**
 * The second phase of the rebalance search: simulated annealing. When nodes are evenly loaded, any
 * single move makes them less even, so swaps are tried too. Slightly worse steps are accepted with
 * decreasing probability.
 */
import type { SeededRandom } from '../seeded-random.ts'
import {
  bytesToCopy,
  findMoveDirection,
  findSwapPartner,
  moveCostBytes,
  type RebalanceSearch,
  randomTargets,
} from './targets.ts'
import type { MoveUnit, UnitPlacement } from './units.ts'

/**
 * Temperatures, as fractions of the initial score. A step that worsens the score by that fraction
 * is accepted with probability 1/e.
 */
const INITIAL_TEMPERATURE = 0.0003
const FINAL_TEMPERATURE = 0.00003

/** How much a step adds to the copied volume bytes, and to the cost, which includes VM memory. */
interface CostDelta {
  readonly bytes: number
  readonly cost: number
}

const NO_COST: CostDelta = { bytes: 0, cost: 0 }

/** An evaluated placement of a unit. */
interface Candidate {
  readonly unit: MoveUnit
  readonly place: UnitPlacement
  /** The score with the unit at this placement. */
  readonly after: number
  readonly change: CostDelta
  /** The increase in score plus the price of the added copying; negative for an improvement. */
  readonly loss: number
}

/** How many swap partners are tried for a step; the best is used. */
const SWAP_PARTNERS = 6

/** Tries random steps for `maxProbes` evaluations, then restores the best state found. */
export function anneal(
  search: RebalanceSearch,
  movable: readonly MoveUnit[],
  maxProbes: number,
  random: SeededRandom,
): void {
  const { searchState, budgetBytes, price } = search
  const initialProbes = searchState.probes()
  let score = searchState.score()
  let bytes = movable.reduce(
    (sum, unit) => sum + bytesToCopy(search, unit, searchState.places[unit.row]!),
    0,
  )
  const scale = Math.abs(score)
  let cost = movable.reduce(
    (sum, unit) => sum + moveCostBytes(search, unit, searchState.places[unit.row]!),
    0,
  )
  let bestState = { total: score + price * cost, places: [...searchState.places] }
  let temperature = 0

  function costDeltaOf(unit: MoveUnit, place: UnitPlacement): CostDelta {
    const current = searchState.places[unit.row]!
    return {
      bytes: bytesToCopy(search, unit, place) - bytesToCopy(search, unit, current),
      cost: moveCostBytes(search, unit, place) - moveCostBytes(search, unit, current),
    }
  }

  /** The best placement for the lifted unit. `priorDelta` is the cost of a swap's first half. */
  function bestCandidate(
    unit: MoveUnit,
    placements: readonly UnitPlacement[],
    priorDelta: CostDelta,
  ): Candidate | undefined {
    let best: Candidate | undefined
    for (const place of placements) {
      const after = searchState.probe(place)
      if (after === Number.POSITIVE_INFINITY) continue

      const change = costDeltaOf(unit, place)
      const totalDelta = {
        bytes: priorDelta.bytes + change.bytes,
        cost: priorDelta.cost + change.cost,
      }

      const loss = after - score + price * totalDelta.cost
      if (!best || loss < best.loss) best = { unit, place, after, change: totalDelta, loss }
    }

    return best
  }

  function accepts({ change, loss }: Candidate): boolean {
    if (change.bytes > 0 && bytes + change.bytes > budgetBytes) return false
    return loss <= 0 || (temperature > 0 && random.next() < Math.exp(-loss / temperature))
  }

  /** Puts the lifted unit at the candidate placement, and updates the running totals. */
  function commit({ after, change, place, unit }: Candidate): void {
    search.put(unit, place)
    score = after
    bytes += change.bytes
    cost += change.cost
  }

  function tryStep(unit: MoveUnit, targets: readonly UnitPlacement[]): void {
    const from = searchState.places[unit.row]!
    searchState.lift(unit)

    const singleMove = bestCandidate(unit, targets, NO_COST)
    if (!singleMove) return searchState.put(from)
    if (accepts(singleMove)) return commit(singleMove)

    // The move alone was rejected, so try a swap with a unit that moves in the opposite direction.
    const reverseDirection = findMoveDirection(search, singleMove.place, from)
    if (!reverseDirection) return searchState.put(from)

    search.put(unit, singleMove.place)

    let bestSwap: Candidate | undefined
    for (let tries = 0; tries < SWAP_PARTNERS; tries++) {
      const partner = findSwapPartner(search, reverseDirection, unit, movable, random)
      if (!partner) break

      searchState.lift(partner.unit)

      const swap = bestCandidate(partner.unit, partner.places, singleMove.change)
      searchState.put(searchState.places[partner.unit.row]!)
      if (swap && (!bestSwap || swap.loss < bestSwap.loss)) bestSwap = swap
    }

    if (bestSwap && accepts(bestSwap)) {
      searchState.lift(bestSwap.unit)
      return commit(bestSwap)
    }

    searchState.lift(unit)
    search.put(unit, from)
  }

  for (let usedProbes = 0, tries = 0; usedProbes < maxProbes && tries < 4 * maxProbes; tries++) {
    temperature =
      scale *
      INITIAL_TEMPERATURE *
      (FINAL_TEMPERATURE / INITIAL_TEMPERATURE) ** (usedProbes / maxProbes)

    const unit = movable[random.below(movable.length)]!
    const targets = randomTargets(search, unit, random)
    if (targets.length > 0) tryStep(unit, targets)

    usedProbes = searchState.probes() - initialProbes

    const total = score + price * cost
    if (total < bestState.total) bestState = { total, places: [...searchState.places] }
  }

  applyUnitPlacements(search, bestState.places)
}

/** Moves every unit to the placement that is listed for its row. */
export function applyUnitPlacements(
  { searchState, put, units }: RebalanceSearch,
  placements: readonly UnitPlacement[],
): void {
  for (const unit of units) {
    const place = placements[unit.row]!
    if (searchState.places[unit.row] === place) continue

    searchState.lift(unit)
    put(unit, place)
  }
}
