/** Places as many identical VMs as fit. */
import { assert } from '@keelson/shared/errors'
import type { ChooseWeights } from '../choose/index.ts'
import type { Fleet, PlacementChoice, VmRequest } from '../fleet/index.ts'
import { createSeededRandom } from '../seeded-random.ts'
import { type PairSearchResult, searchPairs } from './pair-search.ts'
import { pairPlanToChoices, toPairProblem } from './pair-shape.ts'
import type { PairProblem } from './pairs.ts'
import { repairBatch } from './repair.ts'
import {
  type BatchWorkspace,
  type BatchWorkspaceOptions,
  createBatchWorkspace,
} from './workspace.ts'

export interface FillOptions {
  /** Maximum copies. Required for a request that uses no resources, which would fit endlessly. */
  readonly limit?: number
  /** Equal seeds give equal answers. */
  readonly seed: number
  /** 1 for nodes that VMs may run on; failover capacity may also be reserved on others. */
  readonly within?: Uint8Array | undefined
  readonly weights?: ChooseWeights | undefined
  /** Fraction of the usual search effort, for callers that fill many times. Default: 1. */
  readonly effort?: number
}

/** The result of filling a fleet. */
export interface FillResult {
  readonly choices: readonly PlacementChoice[]
  /** Upper bound on the copies that fit, regardless of `limit`; undefined if not computed. */
  readonly bound: number | undefined
}

/** Maximum of nodes times groups for a global pair search. */
const MAX_CELLS = 2e5
/** Repair attempts per copy, and the maximum of attempts times nodes. */
const ATTEMPTS_PER_COPY = 10
const MAX_WORK = 1e5
const MAX_ATTEMPTS = 1000

/**
 * Places as many copies of a VM request as fit, up to `options.limit`, and also returns an upper
 * bound on their number if one was computed. Applied in order, each choice satisfies the rules.
 * Existing workloads do not move, and the fleet is not modified.
 *
 * There are two methods. One-by-one placement is preferred if it reaches the limit, because it
 * leaves capacity for other VMs. The pair search packs more densely, but applies only to VMs that
 * occupy exactly two nodes each (see `pairs.ts`).
 */
export function fillWithBound(fleet: Fleet, request: VmRequest, options: FillOptions): FillResult {
  const { effort = 1, limit = Infinity, seed, within } = options
  assert(limit < Infinity || usesResources(request), 'copies that take nothing need a limit')

  const toFillResult = (problem: PairProblem, { bound, plan }: PairSearchResult): FillResult => ({
    choices: pairPlanToChoices(fleet, request, problem, plan).slice(0, limit),
    bound,
  })

  const random = createSeededRandom(seed).next
  // Undefined if the pair search does not apply.
  const pairProblem = toPairProblem(fleet, request, within, effort * MAX_CELLS)

  // Without a limit, try the pair search first: a plan that reaches the bound is optimal.
  let pairResult: PairSearchResult | undefined
  if (pairProblem && options.limit === undefined) {
    pairResult = searchPairs(pairProblem, random, { effort })
    if (pairResult.plan.total >= pairResult.bound) return toFillResult(pairProblem, pairResult)
  }

  // Place one by one. Rearranging the copies is the fallback where there is no pair search.
  const oneByOne = placeOneByOne(fleet, request, options, {
    limit,
    effort,
    random,
    rearranges: !pairProblem,
  })
  if (!pairProblem || oneByOne.length >= limit) return { choices: oneByOne, bound: undefined }

  // The pair search may fit more. Run it now, unless it ran above.
  pairResult ??= searchPairs(pairProblem, random, { effort })

  // If one-by-one placement did better, repeat the pair search with that result as its baseline.
  if (pairResult.plan.total < oneByOne.length) {
    const start = vmCountsByNode(fleet, oneByOne)
    pairResult = searchPairs(pairProblem, random, { effort, start })
  }

  return toFillResult(pairProblem, pairResult)
}

/**
 * Places copies of a VM until `limit` is reached or a copy does not fit, and returns their
 * placements. With `rearranges`, then moves placed copies around to fit more.
 */
function placeOneByOne(
  fleet: Fleet,
  request: VmRequest,
  workspaceOptions: BatchWorkspaceOptions,
  {
    limit,
    effort,
    random,
    rearranges,
  }: { limit: number; effort: number; random: () => number; rearranges: boolean },
): PlacementChoice[] {
  const workspace = createBatchWorkspace(fleet, [], workspaceOptions)
  while (workspace.count < limit) {
    const copyFits = workspace.place(workspace.add(request))
    if (!copyFits) break
  }

  if (rearranges && workspace.count < limit) {
    fillByRepair(workspace, request, { limit, effort, random })
  }

  return workspace.choices.filter((choice) => choice !== null)
}

function vmCountsByNode(fleet: Fleet, choices: readonly PlacementChoice[]): Int32Array {
  const running = new Int32Array(fleet.nodeCount)
  for (const { node } of choices) running[node]!++
  return running
}

/** Number of initial-size blocks that represent all copies; few blocks pack well on few nodes. */
const MANY_BLOCKS = 2048
const FEW_BLOCKS = 16
const FEW_NODES = 100

/**
 * Counts the copies of a request that fit, up to `limit`, when there are too many to place one by
 * one. A block of copies is placed as one large VM, and ever smaller blocks fill the remaining
 * capacity. The copies in a block share their nodes, which breaks no rule.
 */
export function countInBlocks(
  fleet: Fleet,
  request: VmRequest,
  limit: number,
  options: FillOptions,
): number {
  // Small clusters may pack better with a few large blocks, so try both granularities there.
  const blockCounts = fleet.nodeCount > FEW_NODES ? [MANY_BLOCKS] : [MANY_BLOCKS, FEW_BLOCKS]
  const counts = blockCounts.map((blocks) => {
    // Round up to a power of two, so that repeated halving ends at single copies.
    const firstBlockSize = 2 ** Math.max(0, Math.ceil(Math.log2(limit / blocks)))
    return countWithHalvingBlocks(fleet, request, firstBlockSize, limit, options)
  })

  return Math.max(...counts)
}

/**
 * Counts how many copies of a VM fit, up to `limit`. Places them in blocks, each of which is one
 * large VM with the resources of `size` copies, and halves the size whenever no more blocks fit.
 */
function countWithHalvingBlocks(
  fleet: Fleet,
  request: VmRequest,
  firstBlockSize: number,
  limit: number,
  options: FillOptions,
): number {
  const workspace = createBatchWorkspace(fleet, [], options)
  let count = 0
  for (let size = firstBlockSize; size >= 1; size /= 2) {
    const block = blockOf(request, size)
    while (count + size <= limit && workspace.place(workspace.add(block))) count += size
  }

  return count
}

/** A request for one large VM that needs the resources and storage of `size` copies. */
function blockOf(request: VmRequest, size: number): VmRequest {
  return {
    ...request,
    amounts: request.amounts.map((demand) => ({ ...demand, amount: demand.amount * size })),
    volumes: request.volumes.map((volume) => ({ ...volume, sizeBytes: volume.sizeBytes * size })),
    numa: request.numa && {
      ...request.numa,
      cpuMillis: request.numa.cpuMillis * size,
      memoryBytes: request.numa.memoryBytes * size,
    },
  }
}

function usesResources({ amounts, volumes }: VmRequest): boolean {
  return (
    amounts.some(({ amount }) => amount > 0) ||
    volumes.some(({ replicas, sizeBytes }) => replicas * sizeBytes > 0)
  )
}

/**
 * Fits more copies of a VM into a workspace in which one-by-one placement has run out of capacity.
 * Each round rearranges placed copies to fit one more. Stops at `limit`, or when a round gains
 * nothing.
 */
function fillByRepair(
  workspace: BatchWorkspace,
  request: VmRequest,
  { effort, limit, random }: { limit: number; effort: number; random: () => number },
): void {
  const maxAttempts = effort * Math.min(MAX_ATTEMPTS, MAX_WORK / workspace.fleet.nodeCount)
  let madeProgress = true
  while (madeProgress && workspace.count < limit) {
    const previousCount = workspace.count

    // The repair needs an unplaced copy to work on. The first round has the copy that did not fit.
    const allPlaced = workspace.choices.every((choice) => choice !== null)
    if (allPlaced) workspace.add(request)

    const targetCount = previousCount + 1
    const attempts = Math.ceil(Math.min(maxAttempts, ATTEMPTS_PER_COPY * targetCount))
    repairBatch(workspace, { attempts, random, identical: true })
    madeProgress = workspace.count > previousCount
  }
}
