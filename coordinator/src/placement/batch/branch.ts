/** Places as many of a few VMs as possible, by a backtracking search with a step limit. */
import type { PlacementChoice } from '../fleet/index.ts'
import type { BatchWorkspace } from './workspace.ts'

/** The extra cost of a node that was already tried. */
const AVERSION = 1e4

/** A branching search. */
export interface BranchOptions {
  /** Choices that may be tried. */
  readonly nodes: number
  /** Alternative nodes tried for each request before it is skipped. */
  readonly branches: number
}

/**
 * Places as many of `indexes` as possible, none of which has a place now. Each request tries its
 * best nodes in turn, and then none, and the requests after it all that follows from that. Stops at
 * once when all are placed.
 */
export function placeByBranching(
  board: BatchWorkspace,
  indexes: readonly number[],
  { branches, nodes }: BranchOptions,
): void {
  let left = nodes
  let best: (PlacementChoice | null)[] = indexes.map(() => null)
  let bestCount = -1

  function search(depth: number, count: number): void {
    if (count + indexes.length - depth <= bestCount) return

    const index = indexes[depth]
    if (index === undefined) {
      bestCount = count
      best = indexes.map((placed) => board.choices[placed] ?? null)
      return
    }

    let taste: Float64Array | undefined
    const tried = new Set<number>()
    for (let branch = 0; branch < branches && left > 0; branch++) {
      left--
      if (!board.place(index, taste)) break

      const { node } = board.choices[index]!
      if (tried.has(node)) {
        board.take(index)
        break
      }

      tried.add(node)
      search(depth + 1, count + 1)
      board.take(index)
      if (bestCount === indexes.length) return

      // The node is penalized, not forbidden, so that another is chosen if there is one.
      taste = taste?.slice() ?? new Float64Array(board.fleet.nodeCount)
      taste[node] = -AVERSION
    }

    search(depth + 1, count)
  }

  search(0, 0)

  for (const [depth, index] of indexes.entries()) {
    if (best[depth]) board.put(index, best[depth])
  }
}
