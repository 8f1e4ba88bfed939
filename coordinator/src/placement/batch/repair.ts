/**
 * Local search for unplaced requests: removes a few nearby placements and places them again, the
 * unplaced request first. Keeps any result that is no worse.
 */
import type { PlacementChoice } from '../fleet/index.ts'
import type { BatchWorkspace } from './workspace.ts'

/** Maximum placements that one attempt removes. */
const MAX_REMOVED = 4
/** Random draws spent on finding a placement that shares a node, before any is accepted. */
const DRAWS_PER_SAMPLE = 8

export interface RepairOptions {
  readonly attempts: number
  readonly random: () => number
  /** Indexes of requests that cannot fit and are not retried. */
  readonly infeasible?: ReadonlySet<number>
  /** Whether all requests are identical, so that only the number of placed ones matters. */
  readonly identical: boolean
}

/**
 * Tries to fit the unplaced requests of a batch, until all fit or the attempts run out. Each
 * attempt picks one at random and places it before a few placed requests, which are placed again.
 * The number of placed requests never falls and, unless the requests are identical, none is traded
 * for a later, less important one.
 */
export function repairBatch(workspace: BatchWorkspace, options: RepairOptions): void {
  const { attempts, infeasible, random } = options
  for (let attempt = 0; attempt < attempts; attempt++) {
    const placed: number[] = []
    const unplaced: number[] = []
    for (const [index, choice] of workspace.choices.entries()) {
      if (choice) placed.push(index)
      else if (!infeasible?.has(index)) unplaced.push(index)
    }

    if (unplaced.length === 0 || placed.length === 0) return

    // Squaring the random number favors the earlier, more important requests.
    const target = unplaced[Math.floor(random() ** 2 * unplaced.length)]!
    const displaced = sampleNeighbors(workspace, placed, random)
    tryRearranging(workspace, [target, ...displaced], options)
  }
}

/**
 * Picks up to MAX_REMOVED of the `placed` request indexes at random, and returns them sorted.
 * Prefers requests that share a node with the first pick, because they compete for its capacity.
 */
function sampleNeighbors(
  workspace: BatchWorkspace,
  placed: readonly number[],
  random: () => number,
): number[] {
  const pickAtRandom = () => placed[Math.floor(random() * placed.length)]!
  const firstPick = pickAtRandom()
  const sampled = new Set([firstPick])
  const firstPickNodes = new Set(nodesOf(workspace, workspace.choices[firstPick]!))
  const sampleSize = Math.min(placed.length, 1 + Math.floor(random() * MAX_REMOVED))
  const maxDraws = sampleSize * DRAWS_PER_SAMPLE
  for (let draws = 0; draws < maxDraws && sampled.size < sampleSize; draws++) {
    const other = pickAtRandom()
    const otherNodes = nodesOf(workspace, workspace.choices[other]!)
    const sharesNode = otherNodes.some((node) => firstPickNodes.has(node))

    // Periodically accept any request, so that the sample also grows if there are no neighbors.
    const acceptsAny = draws % DRAWS_PER_SAMPLE === DRAWS_PER_SAMPLE - 1
    if (sharesNode || acceptsAny) sampled.add(other)
  }

  return [...sampled].sort((a, b) => a - b)
}

/** The nodes that a placement uses: for the VM, for failover (-1 if none) and for replicas. */
function nodesOf(
  { fleet }: BatchWorkspace,
  { node, pools, failoverNode }: PlacementChoice,
): number[] {
  return [node, failoverNode, ...pools.flat().map((pool) => fleet.poolNode[pool]!)]
}

/**
 * Removes the requests at `indexes` and places them again in that order, with a random bias per
 * node so that the outcome varies. Restores the previous placements if the result is worse.
 */
function tryRearranging(
  workspace: BatchWorkspace,
  indexes: readonly number[],
  { identical, random }: RepairOptions,
): void {
  const before = indexes.map((index) => workspace.choices[index] ?? null)
  const countBefore = workspace.count
  const nodeBias = new Float64Array(workspace.fleet.nodeCount).map(random)
  for (const index of indexes) {
    if (workspace.choices[index]) workspace.unplace(index)
  }

  for (const index of indexes) workspace.place(index, nodeBias)
  if (workspace.count > countBefore) return

  // Keep an equal count too, unless an earlier (more important) request gave way to a later one.
  if (workspace.count === countBefore && (identical || !losesEarlier(workspace, indexes, before))) {
    return
  }

  // The result is worse, so roll back.
  for (const index of indexes) {
    if (workspace.choices[index]) workspace.unplace(index)
  }

  for (const [position, index] of indexes.entries()) {
    if (before[position]) workspace.put(index, before[position])
  }
}

/**
 * Whether a rearrangement sacrificed an earlier, more important request. Looks at the requests that
 * changed between placed and unplaced, and returns true if the earliest of them is now unplaced.
 * `before` has the previous placement for each entry of `indexes`.
 */
function losesEarlier(
  workspace: BatchWorkspace,
  indexes: readonly number[],
  before: readonly (PlacementChoice | null)[],
): boolean {
  let earliestChanged = Infinity
  let earliestWasPlaced = false
  for (const [position, index] of indexes.entries()) {
    const isPlaced = workspace.choices[index] !== null
    const wasPlaced = before[position] !== null
    if (isPlaced === wasPlaced || index > earliestChanged) continue

    earliestChanged = index
    earliestWasPlaced = wasPlaced
  }

  return earliestWasPlaced
}
