/** Places a batch of different VMs as one optimization problem. */

import type { ChooseWeights } from '../choose/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'
import { placeByBranching } from './branch.ts'
import { hardestFirst } from './order.ts'
import { repairBatch } from './repair.ts'
import { type BatchWorkspace, createBatchWorkspace } from './workspace.ts'

export interface BatchOptions {
  /** Equal seeds give equal answers. */
  readonly seed: number
  readonly weights?: ChooseWeights | undefined
  /** Scales the search for requests that do not fit at first. Default: 1; 0 disables it. */
  readonly effort?: number
}

export interface BatchPlacement {
  /** The placement of each request, in the order given; null if it does not fit. */
  readonly choices: readonly (PlacementChoice | null)[]
  /** Indexes of the placed requests. Applied in this order, each choice satisfies the rules. */
  readonly order: readonly number[]
}

/** Repair attempts per unplaced request, and their overall limit. */
const ATTEMPTS_PER_REQUEST = 20
const MAX_ATTEMPTS = 200
/** Batches up to this size get a backtracking search as a last resort. */
const SMALL_BATCH = 10
const BACKTRACKING_STEPS = 1000
const BRANCHES_PER_REQUEST = 4

/**
 * Places as many of the requested VMs as possible, without modifying the fleet or moving existing
 * workloads. At least as many VMs are placed as by taking them one by one in the given order, and a
 * request that fits nowhere takes no capacity from the others.
 *
 * Callers list important requests first. So if two results place equally many VMs, the result that
 * places the earlier request wins.
 */
export function placeBatch(
  fleet: Fleet,
  requests: readonly VmRequest[],
  { effort = 1, seed, weights }: BatchOptions,
): BatchPlacement {
  const hardestFirstOrder = hardestFirst(fleet, requests)

  const placeInOrder = (order: readonly number[]): Attempt => {
    const workspace = createBatchWorkspace(fleet, requests, { weights })
    for (const index of order) workspace.place(index)
    return { workspace, order }
  }

  let best = placeInOrder(hardestFirstOrder)
  if (best.workspace.count < requests.length && effort > 0) {
    // Some requests did not fit: also try easiest first, and the caller's order.
    for (const order of [hardestFirstOrder.toReversed(), [...requests.keys()]]) {
      const other = placeInOrder(order)
      if (isBetter(other.workspace, best.workspace)) best = other
    }

    // Rearrange the batch's own placements to fit the remaining requests.
    improve(fleet, best, effort, { seed, weights })
  }

  const { choices } = best.workspace
  return { choices: [...choices], order: best.order.filter((index) => choices[index]) }
}

/** The result of placing a batch in one particular order. */
interface Attempt {
  readonly workspace: BatchWorkspace
  readonly order: readonly number[]
}

/**
 * Whether `candidate` is better than `best`: it places more requests or, on a tie, it places
 * the earliest request that only one of the two results places.
 */
function isBetter(candidate: BatchWorkspace, best: BatchWorkspace): boolean {
  if (candidate.count !== best.count) return candidate.count > best.count

  const firstPlacedByOnlyOne = candidate.choices.findIndex(
    (choice, index) => Boolean(choice) !== Boolean(best.choices[index]),
  )

  return firstPlacedByOnlyOne >= 0 && candidate.choices[firstPlacedByOnlyOne] !== null
}

/** Finds the requests that would not fit even if nothing else of the batch were placed. */
function findInfeasible(
  fleet: Fleet,
  requests: readonly VmRequest[],
  indexes: readonly number[],
  weights: ChooseWeights | undefined,
): Set<number> {
  const emptyWorkspace = createBatchWorkspace(fleet, requests, { weights })
  return new Set(
    indexes.filter((index) => {
      const fitsAlone = emptyWorkspace.place(index)
      if (fitsAlone) emptyWorkspace.unplace(index)
      return !fitsAlone
    }),
  )
}

/**
 * Rearranges a partly placed batch of VMs in place, so that more of them fit, or earlier (more
 * important) ones. `order` lists the request indexes, and `effort` scales the search budgets.
 */
function improve(
  fleet: Fleet,
  { workspace, order }: Attempt,
  effort: number,
  { seed, weights }: BatchOptions,
): void {
  // Spend no effort on requests that would not fit even alone.
  const unplaced = order.filter((index) => !workspace.choices[index])
  const infeasible = findInfeasible(fleet, workspace.requests, unplaced, weights)
  const feasible = order.filter((index) => !infeasible.has(index))

  // First try local search, which rearranges a few placements at a time.
  const leftoverCount = feasible.length - workspace.count
  const attempts = Math.ceil(effort * Math.min(MAX_ATTEMPTS, ATTEMPTS_PER_REQUEST * leftoverCount))
  repairBatch(workspace, {
    attempts,
    random: createSeededRandom(seed).next,
    infeasible,
    // The requests may differ, so an earlier (more important) one must not yield to a later one.
    identical: false,
  })

  // If requests are still left over, try backtracking, which only a small batch can afford.
  if (feasible.length > SMALL_BATCH || workspace.count === feasible.length) return

  backtrackAndKeepIfBetter(workspace, feasible, effort)
}

/**
 * Places the requests at the `feasible` indexes again from scratch, with a backtracking search.
 * Keeps the result only if it places more requests than before.
 */
function backtrackAndKeepIfBetter(
  workspace: BatchWorkspace,
  feasible: readonly number[],
  effort: number,
): void {
  const previousChoices = [...workspace.choices]
  const { count: previousCount } = workspace
  removePlacements(workspace, feasible)
  placeByBranching(workspace, feasible, {
    nodes: Math.ceil(effort * BACKTRACKING_STEPS),
    branches: BRANCHES_PER_REQUEST,
  })

  if (workspace.count > previousCount) return

  // Backtracking placed no more requests, so restore the previous placements.
  removePlacements(workspace, feasible)

  for (const index of feasible) {
    if (previousChoices[index]) workspace.put(index, previousChoices[index])
  }
}

function removePlacements(workspace: BatchWorkspace, indexes: readonly number[]): void {
  for (const index of indexes) {
    if (workspace.choices[index]) workspace.unplace(index)
  }
}
