/**
 * The first, fast phase of the rebalance search: greedily takes the step with the most gain per
 * copied byte.
 */
import { createLazyQueue, type MoveCandidate } from './lazy-queue.ts'
import { bytesToCopy, oneStepTargets, type RebalanceSearch } from './targets.ts'
import type { MoveUnit, UnitPlacement } from './units.ts'

/** Gains below this are rounding errors. */
export const SMALLEST_GAIN = 1e-9

/** Ranks a step by its gain per copied byte. Gains that need no copying rank highest. */
export function rankByGainPerByte(gain: number, extraBytes: number): number {
  // A loss is not divided by the bytes, because more copying would then improve its rank.
  if (gain < 0) return gain
  return extraBytes > 0 ? gain / extraBytes : gain * Number.MAX_SAFE_INTEGER
}

/**
 * Repeatedly applies the move with the highest score gain per copied byte, within the copy budget.
 * Stops when no move is worth its copying, or after `maxProbes` evaluated placements.
 */
export function runGreedyDescent(
  search: RebalanceSearch,
  movable: readonly MoveUnit[],
  maxProbes: number,
): void {
  const { searchState } = search
  const probeLimit = searchState.probes() + maxProbes
  const hasProbesLeft = () => searchState.probes() < probeLimit
  const queue = createLazyQueue((unit) => bestStep(search, unit))
  let spentBytes = movable.reduce(
    (sum, unit) => sum + bytesToCopy(search, unit, searchState.places[unit.row]!),
    0,
  )

  // Each round queues the best move of every unit (VM or volume), then works through the queue.
  let moved = true
  while (moved && hasProbesLeft()) {
    moved = false

    for (const unit of movable) {
      if (!hasProbesLeft()) break

      queue.refresh(unit)
    }

    for (let candidate = queue.take(); candidate && hasProbesLeft(); candidate = queue.take()) {
      const { place: target, unit } = candidate
      const current = searchState.places[unit.row]!
      const extraBytes = bytesToCopy(search, unit, target) - bytesToCopy(search, unit, current)
      const exceedsBudget = extraBytes > 0 && spentBytes + extraBytes > search.budgetBytes
      if (exceedsBudget) continue

      // Apply the move: `lift` removes the unit's load, and `put` adds it at the target. That makes
      // the gains of all queued moves stale.
      searchState.lift(unit)
      search.put(unit, target)
      spentBytes += extraBytes
      moved = true
      queue.invalidate()
      queue.refresh(unit)
    }
  }
}

/**
 * Finds the single move of a unit (VM or volume) with the highest score gain per copied byte.
 * Returns undefined if no move gains more than its copying costs. Leaves the unit where it is.
 */
function bestStep(search: RebalanceSearch, unit: MoveUnit): MoveCandidate | undefined {
  const { searchState, price } = search
  const current = searchState.places[unit.row]!
  const targets = oneStepTargets(search, unit, current)
  if (targets.length === 0) return undefined

  // A lower score is better. Bytes count from the original placement, which the unit may have left.
  const currentScore = searchState.score()
  const currentBytes = bytesToCopy(search, unit, current)
  let best: UnitPlacement | undefined
  let bestRank = 0

  // Remove the unit's load, so that `probe` can compute the score with the unit at each target.
  searchState.lift(unit)

  for (const placement of targets) {
    const gain = currentScore - searchState.probe(placement)
    const extraBytes = bytesToCopy(search, unit, placement) - currentBytes
    const copyCost = price * extraBytes
    if (gain - copyCost < SMALLEST_GAIN) continue

    const rank = rankByGainPerByte(gain, extraBytes)
    if (best && rank <= bestRank) continue

    best = placement
    bestRank = rank
  }

  searchState.put(current)
  return best && { unit, place: best, rank: bestRank }
}
