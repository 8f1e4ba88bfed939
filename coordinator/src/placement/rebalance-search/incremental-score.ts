/**
 * Evaluates the rebalance objective incrementally. Each term has a count per node; the score after
 * changing a few nodes follows from the sums of the values and of their squares.
 */
import type { ObjectiveTerm } from './objective.ts'

/** The counts of the nodes that a change touches. */
export interface TouchedNodeCounts {
  count: number
  /** Node row of each slot. */
  readonly nodes: Int32Array
  /** The count of each term and slot after the change, at `term * MAX_TOUCHED_NODES + slot`. */
  readonly counts: Float64Array
}

/** The maximum number of nodes that a single change may affect. */
export const MAX_TOUCHED_NODES = 64

/** A fleet's score, updated as placements change. */
export interface IncrementalScore {
  /** The current score. */
  score(): number
  /** Each term's contribution to the score. */
  parts(): number[]
  /** The score that a change would give, without applying the change. */
  scoreWith(touched: TouchedNodeCounts): number
  apply(touched: TouchedNodeCounts): void
  /** Recomputes the sums from the counts, which discards accumulated rounding errors. */
  refresh(): void
}

interface TermState {
  readonly kind: ObjectiveTerm['kind']
  readonly weight: number
  /** The number of nodes that are not excluded. */
  readonly nodeCount: number
  /** 1 / total; 0 for excluded nodes. */
  readonly inverseTotals: Float64Array
  /** A fixed amount added to each node's count, such as the memory that the host itself uses. */
  readonly offsets: Float64Array
  readonly values: Float64Array
  /**
   * The mean at the last refresh. `sum` and `squares` add up `value - reference` and its square,
   * which loses little precision because the differences are small.
   */
  reference: number
  sum: number
  squares: number
}

/**
 * Creates a scorer whose cost per change depends only on the nodes that the change touches. For
 * each objective term, a node's value is its count plus an offset, divided by its total; `counts`
 * and `totals` are indexed by term, then node. The scorer keeps running sums of the values and of
 * their squares, from which the mean and standard deviation follow. `refresh` rereads `counts`.
 */
export function createIncrementalScore(
  terms: readonly ObjectiveTerm[],
  totals: readonly Float64Array[],
  counts: readonly Float64Array[],
  excluded: Uint8Array | undefined,
): IncrementalScore {
  const termStates = terms.map((term, termIndex) =>
    createTermState(term, totals[termIndex]!, excluded),
  )

  function refresh(): void {
    for (let termIndex = 0; termIndex < termStates.length; termIndex++) {
      recomputeTerm(termStates[termIndex]!, counts[termIndex]!)
    }
  }

  refresh()

  return {
    refresh,
    score: () =>
      termStates.reduce((total, term) => total + termScore(term, term.sum, term.squares), 0),
    parts: () => termStates.map((term) => termScore(term, term.sum, term.squares)),
    /** Computes the score with the new counts of the touched nodes, without storing anything. */
    scoreWith({ count: touchedCount, counts: newCounts, nodes }) {
      let score = 0
      for (let termIndex = 0; termIndex < termStates.length; termIndex++) {
        const term = termStates[termIndex]!
        const { offsets, inverseTotals, reference, values } = term
        let sum = term.sum
        let squares = term.squares
        for (let slot = 0; slot < touchedCount; slot++) {
          const node = nodes[slot]!
          const isExcluded = inverseTotals[node] === 0
          if (isExcluded) continue

          const value =
            (newCounts[termIndex * MAX_TOUCHED_NODES + slot]! + offsets[node]!) *
            inverseTotals[node]!

          const change = value - values[node]!
          sum += change
          // Equal to (new value - reference)² - (old value - reference)².
          squares += change * (value + values[node]! - 2 * reference)
        }

        score += termScore(term, sum, squares)
      }

      return score
    },
    /** Stores the new values of the touched nodes, and updates each term's running sums. */
    apply({ count: touchedCount, counts: newCounts, nodes }) {
      for (let termIndex = 0; termIndex < termStates.length; termIndex++) {
        const term = termStates[termIndex]!
        const { offsets, inverseTotals, reference, values } = term
        for (let slot = 0; slot < touchedCount; slot++) {
          const node = nodes[slot]!
          const isExcluded = inverseTotals[node] === 0
          if (isExcluded) continue

          const value =
            (newCounts[termIndex * MAX_TOUCHED_NODES + slot]! + offsets[node]!) *
            inverseTotals[node]!

          const change = value - values[node]!
          term.sum += change
          // Equal to (new value - reference)² - (old value - reference)².
          term.squares += change * (value + values[node]! - 2 * reference)
          values[node] = value
        }
      }
    },
  }
}

/**
 * Creates the running statistics for one term of the rebalance objective, such as the standard
 * deviation of memory use. `totals` has each node's divisor, such as its memory capacity. `offsets`
 * has a fixed amount to add to each node's count, such as the memory that the host itself uses.
 */
function createTermState(
  { besides: offsets, kind, weight }: ObjectiveTerm,
  totals: Float64Array,
  excluded?: Uint8Array,
): TermState {
  // A node that is excluded or has no capacity gets 0, which leaves it out of the term.
  const inverseTotals = totals.map((total, node) =>
    total > 0 && !excluded?.[node] ? 1 / total : 0,
  )

  const includedNodeCount = inverseTotals.reduce(
    (count, inverse) => count + (inverse > 0 ? 1 : 0),
    0,
  )

  return {
    kind,
    weight,
    nodeCount: includedNodeCount,
    inverseTotals,
    offsets: offsets ?? new Float64Array(totals.length),
    // Zero until `recomputeTerm` fills them. `reference` becomes the mean of `values`, and `sum`
    // and `squares` add up the differences from it.
    values: new Float64Array(totals.length),
    reference: 0,
    sum: 0,
    squares: 0,
  }
}

/**
 * Recomputes the statistics for one term of the rebalance objective from `counts`, such as each
 * node's used memory. A node's value is its count, plus any offset, as a share of its total. Nodes
 * with an inverse total of 0 are not part of the term.
 */
function recomputeTerm(term: TermState, counts: Float64Array): void {
  const { offsets, inverseTotals, nodeCount, values } = term
  let sumOfValues = 0
  for (let node = 0; node < values.length; node++) {
    values[node] = (counts[node]! + offsets[node]!) * inverseTotals[node]!
    sumOfValues += values[node]!
  }

  // Sum the differences from the mean instead of the values themselves, to limit rounding errors.
  term.reference = nodeCount === 0 ? 0 : sumOfValues / nodeCount
  term.sum = 0
  term.squares = 0

  for (let node = 0; node < values.length; node++) {
    if (inverseTotals[node] === 0) continue

    const difference = values[node]! - term.reference
    term.sum += difference
    term.squares += difference * difference
  }
}

/**
 * A term's weighted score: the sum, mean or standard deviation of its per-node values. `sum` and
 * `squares` add up each value's difference from `reference`, and the square of that difference.
 */
function termScore(
  { kind, nodeCount, reference, weight }: TermState,
  sum: number,
  squares: number,
): number {
  if (nodeCount === 0) return 0
  if (kind === 'sum') return weight * (sum + nodeCount * reference)

  const meanDifference = sum / nodeCount
  if (kind === 'mean') return weight * (meanDifference + reference)

  // Rounding errors can make the variance slightly negative.
  const variance = squares / nodeCount - meanDifference * meanDifference
  return weight * Math.sqrt(Math.max(0, variance))
}
