/** Places a batch of different VMs as one optimization problem. */

import type { ChooseWeights } from '../choose/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'
import { placeByBranching } from './branch.ts'
import { hardestFirst } from './order.ts'
import { repairBatch } from './repair.ts'
import { type BatchWorkspace, createBatchWorkspace } from './workspace.ts'

/** How a batch is placed. */
export interface BatchOptions {
  /** Equal seeds give equal answers. */
  readonly seed: number
  readonly weights?: ChooseWeights | undefined
  /** What is tried for requests that find no place at first; 1 if not given, 0 for nothing. */
  readonly effort?: number
}

/** Where a batch goes. */
export interface BatchPlacement {
  /** For each request, in the order given, its place, or null. */
  readonly choices: readonly (PlacementChoice | null)[]
  /** Indexes of the placed requests; applied in this order, each choice keeps the rules. */
  readonly order: readonly number[]
}

/** Attempts of the repair for each homeless request, and most of them. */
const ATTEMPTS_EACH = 20
const MOST_ATTEMPTS = 200
/** Batches up to this size are searched by branching in the end. */
const SMALL_BATCH = 10
const NODES = 1000
const BRANCHES = 4

/**
 * Places requests together, one by one, hardest first. If some do not fit, easiest first and the
 * given order are tried too; unplaced requests may then displace others of the batch, but never
 * existing workloads. A request that fits nowhere takes nothing from the others. At least as many
 * are placed as in the given order. Of two results that place equally many, the one that places the
 * first request in which they differ wins, because callers list important requests first. The fleet
 * is not modified.
 */
export function placeBatch(
  fleet: Fleet,
  requests: readonly VmRequest[],
  { effort = 1, seed, weights }: BatchOptions,
): BatchPlacement {
  const hardest = hardestFirst(fleet, requests)

  const inOrder = (order: readonly number[]): Attempt => {
    const board = createBatchWorkspace(fleet, requests, { weights })
    for (const index of order) board.place(index)
    return { board, order }
  }

  let best = inOrder(hardest)
  if (best.board.count < requests.length && effort > 0) {
    for (const order of [hardest.toReversed(), [...requests.keys()]]) {
      const other = inOrder(order)
      if (isBetter(other.board, best.board)) best = other
    }

    improve(fleet, best, effort, { seed, weights })
  }

  const { choices } = best.board
  return { choices: [...choices], order: best.order.filter((index) => choices[index]) }
}

/** A batch placed in an order. */
interface Attempt {
  readonly board: BatchWorkspace
  readonly order: readonly number[]
}

function isBetter({ choices, count }: BatchWorkspace, other: BatchWorkspace): boolean {
  if (count !== other.count) return count > other.count

  const first = choices.findIndex((choice, index) => !choice !== !other.choices[index])
  return first >= 0 && choices[first] !== null
}

/** Those that would not fit even if nothing else of the batch were placed. */
function impossible(
  fleet: Fleet,
  requests: readonly VmRequest[],
  indexes: readonly number[],
  weights: ChooseWeights | undefined,
): Set<number> {
  const empty = createBatchWorkspace(fleet, requests, { weights })
  return new Set(
    indexes.filter((index) => {
      if (!empty.place(index)) return true

      empty.take(index)
      return false
    }),
  )
}

/** Places more, or others that come earlier. */
function improve(
  fleet: Fleet,
  { board, order }: Attempt,
  effort: number,
  { seed, weights }: BatchOptions,
): void {
  const homeless = order.filter((index) => !board.choices[index])
  const hopeless = impossible(fleet, board.requests, homeless, weights)
  const movable = order.filter((index) => !hopeless.has(index))
  const hopeful = movable.length - board.count
  const attempts = Math.ceil(effort * Math.min(MOST_ATTEMPTS, ATTEMPTS_EACH * hopeful))
  repairBatch(board, { attempts, random: createSeededRandom(seed).next, hopeless, alike: false })
  if (movable.length > SMALL_BATCH || board.count === movable.length) return

  const before = [...board.choices]
  const { count } = board
  takeAll(board, movable)
  placeByBranching(board, movable, { nodes: Math.ceil(effort * NODES), branches: BRANCHES })
  if (board.count > count) return

  takeAll(board, movable)

  for (const index of movable) {
    if (before[index]) board.put(index, before[index])
  }
}

function takeAll(board: BatchWorkspace, indexes: readonly number[]): void {
  for (const index of indexes) {
    if (board.choices[index]) board.take(index)
  }
}
