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
  readonly members: number
  /** 1 / total; 0 for excluded nodes. */
  readonly factor: Float64Array
  /** An offset that is added to each node's count. */
  readonly besides: Float64Array
  readonly values: Float64Array
  /**
   * The mean at the last refresh. `sum` and `squares` add up `value - reference` and its square,
   * which loses little precision because the differences are small.
   */
  reference: number
  sum: number
  squares: number
}

/** Reads `counts` (by term, then node) on creation and on each refresh. */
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
    scoreWith({ count, counts: newCounts, nodes }) {
      let score = 0
      for (let termIndex = 0; termIndex < termStates.length; termIndex++) {
        const term = termStates[termIndex]!
        const { besides, factor, reference, values } = term
        let sum = term.sum
        let squares = term.squares
        for (let slot = 0; slot < count; slot++) {
          const node = nodes[slot]!
          if (factor[node] === 0) continue

          const value =
            (newCounts[termIndex * MAX_TOUCHED_NODES + slot]! + besides[node]!) * factor[node]!

          const change = value - values[node]!
          sum += change
          squares += change * (value + values[node]! - 2 * reference)
        }

        score += termScore(term, sum, squares)
      }

      return score
    },
    apply({ count, counts: newCounts, nodes }) {
      for (let termIndex = 0; termIndex < termStates.length; termIndex++) {
        const term = termStates[termIndex]!
        const { besides, factor, reference, values } = term
        for (let slot = 0; slot < count; slot++) {
          const node = nodes[slot]!
          if (factor[node] === 0) continue

          const value =
            (newCounts[termIndex * MAX_TOUCHED_NODES + slot]! + besides[node]!) * factor[node]!

          const change = value - values[node]!
          term.sum += change
          term.squares += change * (value + values[node]! - 2 * reference)
          values[node] = value
        }
      }
    },
  }
}

function createTermState(
  { besides, kind, weight }: ObjectiveTerm,
  totals: Float64Array,
  excluded?: Uint8Array,
): TermState {
  const factor = totals.map((total, node) => (total > 0 && !excluded?.[node] ? 1 / total : 0))
  return {
    kind,
    weight,
    members: factor.reduce((members, inverse) => members + (inverse > 0 ? 1 : 0), 0),
    factor,
    besides: besides ?? new Float64Array(totals.length),
    values: new Float64Array(totals.length),
    reference: 0,
    sum: 0,
    squares: 0,
  }
}

function recomputeTerm(term: TermState, counts: Float64Array): void {
  const { besides, factor, members, values } = term
  let total = 0
  for (let node = 0; node < values.length; node++) {
    values[node] = (counts[node]! + besides[node]!) * factor[node]!
    total += values[node]!
  }

  term.reference = members === 0 ? 0 : total / members
  term.sum = 0
  term.squares = 0

  for (let node = 0; node < values.length; node++) {
    if (factor[node] === 0) continue

    const difference = values[node]! - term.reference
    term.sum += difference
    term.squares += difference * difference
  }
}

function termScore(
  { kind, members, reference, weight }: TermState,
  sum: number,
  squares: number,
): number {
  if (members === 0) return 0
  if (kind === 'sum') return weight * (sum + members * reference)

  const mean = sum / members
  if (kind === 'mean') return weight * (mean + reference)
  return weight * Math.sqrt(Math.max(0, squares / members - mean * mean))
}
