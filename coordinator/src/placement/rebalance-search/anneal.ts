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
  readonly volumeBytes: number
  readonly costBytes: number
}

/** For a move that is not the second half of a swap. */
const NO_PRIOR_DELTA: CostDelta = { volumeBytes: 0, costBytes: 0 }

/** An evaluated placement of a unit. */
interface Candidate {
  readonly unit: MoveUnit
  readonly place: UnitPlacement
  /** The score with the unit at this placement. */
  readonly scoreAfter: number
  /** For the second half of a swap, this includes the first half. */
  readonly delta: CostDelta
  /** The increase in score plus the price of the added copying; negative for an improvement. */
  readonly loss: number
}

/** How many swap partners are tried for a step; the best is used. */
const SWAP_PARTNERS = 6

/** Ends the annealing if most attempts find no placement to evaluate. */
const MAX_TRIES_PER_PROBE = 4

/**
 * Improves the placements in `search` by simulated annealing: tries random moves and swaps of units
 * (a VM with its volumes, or a single volume) for `maxProbes` evaluations, then restores the best
 * state found. It minimizes the score plus `price` times the bytes that the moves transfer.
 */
export function anneal(
  search: RebalanceSearch,
  movable: readonly MoveUnit[],
  maxProbes: number,
  random: SeededRandom,
): void {
  const { searchState, budgetBytes, price } = search
  const initialProbes = searchState.probes()

  // Running totals. Volume bytes count against the budget; the cost also includes VM memory.
  let score = searchState.score()
  let volumeBytes = movable.reduce(
    (sum, unit) => sum + bytesToCopy(search, unit, searchState.places[unit.row]!),
    0,
  )
  let costBytes = movable.reduce(
    (sum, unit) => sum + moveCostBytes(search, unit, searchState.places[unit.row]!),
    0,
  )
  let bestState = { total: score + price * costBytes, places: [...searchState.places] }

  const temperatureScale = Math.abs(score)
  let temperature = 0

  /** How the copied bytes and the cost change if the unit goes to `place` instead of staying. */
  function costDeltaOf(unit: MoveUnit, place: UnitPlacement): CostDelta {
    const current = searchState.places[unit.row]!
    return {
      volumeBytes: bytesToCopy(search, unit, place) - bytesToCopy(search, unit, current),
      costBytes: moveCostBytes(search, unit, place) - moveCostBytes(search, unit, current),
    }
  }

  /**
   * Picks the placement with the lowest loss (score increase plus copying cost); undefined if none
   * fits. The unit's load must have been removed with `lift`. For the second half of a swap,
   * `priorDelta` is the cost of the first half.
   */
  function bestCandidate(
    unit: MoveUnit,
    placements: readonly UnitPlacement[],
    priorDelta: CostDelta,
  ): Candidate | undefined {
    let best: Candidate | undefined
    for (const place of placements) {
      const scoreAfter = searchState.probe(place)
      if (scoreAfter === Number.POSITIVE_INFINITY) continue

      const ownDelta = costDeltaOf(unit, place)
      const delta = {
        volumeBytes: priorDelta.volumeBytes + ownDelta.volumeBytes,
        costBytes: priorDelta.costBytes + ownDelta.costBytes,
      }

      const loss = scoreAfter - score + price * delta.costBytes
      if (!best || loss < best.loss) {
        best = { unit, place, scoreAfter, delta, loss }
      }
    }

    return best
  }

  /**
   * Whether to take a step. Within the copy budget, an improvement is always accepted, and a worse
   * step with a probability that falls with its loss and as the temperature drops.
   */
  function accepts({ delta, loss }: Candidate): boolean {
    const exceedsBudget = delta.volumeBytes > 0 && volumeBytes + delta.volumeBytes > budgetBytes
    if (exceedsBudget) return false

    // The temperature scales with the initial score, so it is 0 if that score was.
    return loss <= 0 || (temperature > 0 && random.next() < Math.exp(-loss / temperature))
  }

  /** Puts the lifted unit at the candidate placement, and updates the running totals. */
  function commit({ scoreAfter, delta, place, unit }: Candidate): void {
    search.put(unit, place)
    score = scoreAfter
    volumeBytes += delta.volumeBytes
    costBytes += delta.costBytes
  }

  /**
   * Samples other VMs or volumes that could move in `direction`, as the second half of a swap.
   * Returns the best such move without applying it. `firstHalf` must already be applied.
   */
  function findBestSwap(
    firstHalf: Candidate,
    direction: { readonly from: number; readonly to: number },
  ): Candidate | undefined {
    let bestSwap: Candidate | undefined
    for (let tries = 0; tries < SWAP_PARTNERS; tries++) {
      const partner = findSwapPartner(search, direction, firstHalf.unit, movable, random)
      if (!partner) break

      // Remove the partner's load while its placements are evaluated, then put the load back.
      searchState.lift(partner.unit)

      const swap = bestCandidate(partner.unit, partner.places, firstHalf.delta)
      searchState.put(searchState.places[partner.unit.row]!)
      if (swap && (!bestSwap || swap.loss < bestSwap.loss)) bestSwap = swap
    }

    return bestSwap
  }

  /**
   * Moves the unit to the best of `targets` if that step is accepted, alone or as part of a swap.
   * Otherwise leaves all placements unchanged.
   *
   * `lift` removes a unit's load so that placements can be evaluated for it. `searchState.put` adds
   * the load back, which suffices if the unit has not moved. A move needs `search.put`, which also
   * updates the fleet for the rules that depend on other placements.
   */
  function tryStep(unit: MoveUnit, targets: readonly UnitPlacement[]): void {
    const from = searchState.places[unit.row]!
    searchState.lift(unit)

    const singleMove = bestCandidate(unit, targets, NO_PRIOR_DELTA)
    if (!singleMove) return searchState.put(from)
    if (accepts(singleMove)) return commit(singleMove)

    // The move alone was rejected, so try a swap with a unit that moves in the opposite direction.
    const reverseDirection = findMoveDirection(search, singleMove.place, from)
    if (!reverseDirection) return searchState.put(from)

    // Apply the first half of the swap tentatively, and evaluate several partners for the second.
    search.put(unit, singleMove.place)

    const bestSwap = findBestSwap(singleMove, reverseDirection)
    if (bestSwap && accepts(bestSwap)) {
      searchState.lift(bestSwap.unit)
      return commit(bestSwap)
    }

    // No swap was accepted, so undo the first half.
    searchState.lift(unit)
    search.put(unit, from)
  }

  const maxTries = MAX_TRIES_PER_PROBE * maxProbes
  for (let usedProbes = 0, tries = 0; usedProbes < maxProbes && tries < maxTries; tries++) {
    // Cool down exponentially as the probes are used up.
    temperature =
      temperatureScale *
      INITIAL_TEMPERATURE *
      (FINAL_TEMPERATURE / INITIAL_TEMPERATURE) ** (usedProbes / maxProbes)

    const unit = movable[random.below(movable.length)]!
    const targets = randomTargets(search, unit, random)
    if (targets.length > 0) tryStep(unit, targets)

    usedProbes = searchState.probes() - initialProbes

    const total = score + price * costBytes
    if (total < bestState.total) bestState = { total, places: [...searchState.places] }
  }

  applyUnitPlacements(search, bestState.places)
}

/**
 * Moves every unit (VM or volume) in the search state to its entry in `placements`, by removing its
 * load from the old placement (`lift`) and adding it at the new placement (`put`).
 */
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
