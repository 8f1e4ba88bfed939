/** Places as many identical VMs as fit. */
import { assert } from '@keelson/shared/errors'
import type { ChooseWeights } from '../choose/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'
import { type PairSearchResult, searchPairs } from './pair-search.ts'
import { pairPlanToChoices, toPairProblem } from './pair-shape.ts'
import type { PairProblem } from './pairs.ts'
import { repairBatch } from './repair.ts'
import { type BatchWorkspace, createBatchWorkspace } from './workspace.ts'

/** How a fleet is filled. */
export interface FillOptions {
  /** Most copies; needed for a request that takes nothing, of which there is no most. */
  readonly limit?: number
  /** Equal seeds give equal answers. */
  readonly seed: number
  /** 1 for nodes that VMs may run on; failover capacity may also be reserved on others. */
  readonly within?: Uint8Array | undefined
  readonly weights?: ChooseWeights | undefined
  /** Part of the usual effort, for one of many fillings; left out: 1. */
  readonly effort?: number
}

/** The result of filling a fleet. */
export interface FillResult {
  readonly choices: readonly PlacementChoice[]
  /** No more than this many fit, if that is known; the limit is not part of it. */
  readonly bound: number | undefined
}

/** Maximum of nodes times groups for a global pair search. */
const MOST_CELLS = 2e5
/** Repair attempts per copy, and the maximum of attempts times nodes. */
const ATTEMPTS_EACH = 10
const MOST_WORK = 1e5
const MOST_ATTEMPTS = 1000

/**
 * As many copies of a request as are found to fit, up to a limit; each choice keeps the rules after
 * those before it. The fleet stays as it is: the work is done on a clone, and what stands on it
 * does not move.
 */
export function fillIdentical(
  fleet: Fleet,
  request: VmRequest,
  options: FillOptions,
): readonly PlacementChoice[] {
  return fillWithBound(fleet, request, options).choices
}

/**
 * `fillIdentical` with what is known about the most that fit. If a limit is within reach, copies
 * stand as they would if they came one by one, with capacity left for others; otherwise they stand
 * as densely as possible.
 */
export function fillWithBound(fleet: Fleet, request: VmRequest, options: FillOptions): FillResult {
  const { effort = 1, limit = Infinity, seed, within } = options
  assert(limit < Infinity || takesSomething(request), 'copies that take nothing need a limit')

  const random = createSeededRandom(seed).next
  const problem = toPairProblem(fleet, request, within, effort * MOST_CELLS)
  let found =
    problem && options.limit === undefined ? searchPairs(problem, random, { effort }) : undefined
  if (problem && found && found.plan.total >= found.bound) return fillingOf(problem, found)

  const board = createBatchWorkspace(fleet, [], options)
  while (board.count < limit && board.place(board.add(request)));
  if (!problem && board.count < limit) makeRoom(board, request, { limit, effort, random })

  const placed = board.choices.filter((choice) => choice !== null)
  if (!problem || placed.length >= limit) return { choices: placed, bound: undefined }

  found ??= searchPairs(problem, random, { effort })

  if (found.plan.total < placed.length) {
    found = searchPairs(problem, random, { effort, start: runningOf(placed) })
  }

  return fillingOf(problem, found)

  function fillingOf(pairs: PairProblem, { bound, plan }: PairSearchResult): FillResult {
    return { choices: pairPlanToChoices(fleet, request, pairs, plan).slice(0, limit), bound }
  }

  function runningOf(choices: readonly PlacementChoice[]): Int32Array {
    const running = new Int32Array(fleet.nodeCount)
    for (const { node } of choices) running[node]!++
    return running
  }
}

/** Number of initial-size blocks that represent all copies; few blocks pack well on few nodes. */
const MANY_BLOCKS = 2048
const FEW_BLOCKS = 16
const FEW_NODES = 100

/**
 * How many copies of a request were found to fit, up to `most`, where they are too many to be
 * placed one by one: blocks of many copies are placed as one that takes as much, then ever smaller
 * ones into what is left. Copies of a block share their nodes, which breaks no rule.
 */
export function countInBlocks(
  fleet: Fleet,
  request: VmRequest,
  most: number,
  options: FillOptions,
): number {
  const tries = fleet.nodeCount > FEW_NODES ? [MANY_BLOCKS] : [MANY_BLOCKS, FEW_BLOCKS]
  const counts = tries.map((blocks) => {
    const first = 2 ** Math.max(0, Math.ceil(Math.log2(most / blocks)))
    return countFrom(fleet, request, first, most, options)
  })

  return Math.max(...counts)
}

/** How many are placed in blocks that begin with a size. */
function countFrom(
  fleet: Fleet,
  request: VmRequest,
  first: number,
  most: number,
  options: FillOptions,
): number {
  const board = createBatchWorkspace(fleet, [], options)
  let count = 0
  for (let size = first; size >= 1; size /= 2) {
    const block = blockOf(request, size)
    while (count + size <= most && board.place(board.add(block))) count += size
  }

  return count
}

function blockOf(request: VmRequest, size: number): VmRequest {
  return {
    ...request,
    amounts: request.amounts.map((one) => ({ ...one, amount: one.amount * size })),
    volumes: request.volumes.map((one) => ({ ...one, sizeBytes: one.sizeBytes * size })),
    numa: request.numa && {
      ...request.numa,
      cpuMillis: request.numa.cpuMillis * size,
      memoryBytes: request.numa.memoryBytes * size,
    },
  }
}

function takesSomething({ amounts, volumes }: VmRequest): boolean {
  return (
    amounts.some(({ amount }) => amount > 0) ||
    volumes.some(({ replicas, sizeBytes }) => replicas * sizeBytes > 0)
  )
}

/** Goes on where the choices one by one ended. The last request of the board has no place. */
function makeRoom(
  board: BatchWorkspace,
  request: VmRequest,
  { effort, limit, random }: { limit: number; effort: number; random: () => number },
): void {
  const most = effort * Math.min(MOST_ATTEMPTS, MOST_WORK / board.fleet.nodeCount)
  for (let count = -1; count < board.count && board.count < limit; ) {
    count = board.count
    if (board.choices.every((choice) => choice !== null)) board.add(request)

    const attempts = Math.ceil(Math.min(most, ATTEMPTS_EACH * (count + 1)))
    repairBatch(board, { attempts, random, alike: true })
  }
}
