/** Places as many of a few VMs as possible, by a backtracking search with a step limit. */
import type { PlacementChoice } from '../fleet/index.ts'
import type { BatchWorkspace } from './workspace.ts'

/** The extra cost of a node that was already tried. */
const TRIED_NODE_PENALTY = 1e4

/** The limits of the backtracking search. */
export interface BranchOptions {
  /** Maximum placements tried in total (nodes of the search tree, not of the cluster). */
  readonly nodes: number
  /** Alternative nodes tried for each request before it is skipped. */
  readonly branches: number
}

/**
 * Places as many as possible of the requests in `indexes`, which must all be unplaced. Searches
 * depth first: each request is tried on its best nodes in turn, and then skipped. Stops as soon as
 * all requests are placed.
 */
export function placeByBranching(
  workspace: BatchWorkspace,
  indexes: readonly number[],
  { branches, nodes: maxSteps }: BranchOptions,
): void {
  let stepsLeft = maxSteps
  let bestChoices: (PlacementChoice | null)[] = indexes.map(() => null)
  let bestCount = -1

  /**
   * Tries placements for the requests from `indexes[depth]` onward, given that `placedCount` of the
   * earlier requests are placed. Records the fullest result in `bestChoices`, and undoes its own
   * placements before it returns.
   */
  function search(depth: number, placedCount: number): void {
    // Prune if placing every remaining request still would not beat the best result.
    const reachableCount = placedCount + indexes.length - depth
    if (reachableCount <= bestCount) return

    const index = indexes[depth]
    if (index === undefined) {
      // All requests are decided, and the check above shows that this result is the best so far.
      bestCount = placedCount
      bestChoices = indexes.map((requestIndex) => workspace.choices[requestIndex] ?? null)
      return
    }

    let nodeBias: Float64Array | undefined
    const triedNodes = new Set<number>()
    for (let branch = 0; branch < branches && stepsLeft > 0; branch++) {
      stepsLeft--

      const fits = workspace.place(index, nodeBias)
      if (!fits) break

      const { node } = workspace.choices[index]!
      if (triedNodes.has(node)) {
        // A node was chosen again despite its penalty, so there is no alternative left.
        workspace.unplace(index)
        break
      }

      triedNodes.add(node)
      search(depth + 1, placedCount + 1)
      workspace.unplace(index)
      if (bestCount === indexes.length) return

      // The node is penalized, not forbidden, so that another is chosen if there is one.
      // The bias is copied, because the chooser caches costs by array identity.
      nodeBias = nodeBias?.slice() ?? new Float64Array(workspace.fleet.nodeCount)
      nodeBias[node] = -TRIED_NODE_PENALTY
    }

    // Finally, try leaving this request unplaced.
    search(depth + 1, placedCount)
  }

  search(0, 0)

  for (const [depth, index] of indexes.entries()) {
    if (bestChoices[depth]) workspace.put(index, bestChoices[depth])
  }
}
