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
 * Tries to place the unplaced requests until all fit or the attempts run out. The number of placed
 * requests never falls. Unless they are identical, no request is traded for a later one.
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
    tryRearranging(workspace, [target, ...sampleNeighbors(workspace, placed, random)], options)
  }
}

/** Samples a few placed requests, preferring those that share a node with the first sample. */
function sampleNeighbors(
  workspace: BatchWorkspace,
  placed: readonly number[],
  random: () => number,
): number[] {
  const draw = () => placed[Math.floor(random() * placed.length)]!
  const sampled = new Set([draw()])
  const nodes = new Set(nodesOf(workspace, workspace.choices[[...sampled][0]!]!))
  const sampleSize = Math.min(placed.length, 1 + Math.floor(random() * MAX_REMOVED))
  for (
    let attempt = 0;
    attempt < sampleSize * DRAWS_PER_SAMPLE && sampled.size < sampleSize;
    attempt++
  ) {
    const other = draw()
    const sharesNode = nodesOf(workspace, workspace.choices[other]!).some((node) => nodes.has(node))
    const isLastDraw = attempt % DRAWS_PER_SAMPLE === DRAWS_PER_SAMPLE - 1
    if (sharesNode || isLastDraw) sampled.add(other)
  }

  return [...sampled].sort((a, b) => a - b)
}

function nodesOf(
  { fleet }: BatchWorkspace,
  { node, pools, failoverNode }: PlacementChoice,
): number[] {
  return [node, failoverNode, ...pools.flat().map((pool) => fleet.poolNode[pool]!)]
}

/** Places `indexes` again with a random bias; reverts if the result is worse. */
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

  if (workspace.count === countBefore && (identical || !losesEarlier(workspace, indexes, before))) {
    return
  }

  for (const index of indexes) {
    if (workspace.choices[index]) workspace.unplace(index)
  }

  for (const [row, index] of indexes.entries()) {
    if (before[row]) workspace.put(index, before[row])
  }
}

/** Whether, of the requests that gained or lost a placement, the earliest one lost it. */
function losesEarlier(
  workspace: BatchWorkspace,
  indexes: readonly number[],
  before: readonly (PlacementChoice | null)[],
): boolean {
  let earliest = Infinity
  let lost = false
  for (const [row, index] of indexes.entries()) {
    if ((workspace.choices[index] !== null) === (before[row] !== null) || index > earliest) continue

    earliest = index
    lost = before[row] !== null
  }

  return lost
}
