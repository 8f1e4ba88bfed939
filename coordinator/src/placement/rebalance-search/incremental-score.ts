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
  /** Count of term `t` on the node of slot `s` after the change, at `t * SLOTS + s`. */
  readonly counts: Float64Array
}

/** Most nodes that one change may touch. */
export const MAX_TOUCHED_NODES = 64

/** The score of a fleet that changes. */
export interface IncrementalScore {
  /** The score of the counts as they are. */
  score(): number
  /** The share of each term in it. */
  parts(): number[]
  /** What the score would be. */
  scoreWith(touched: TouchedNodeCounts): number
  /** Makes the change. */
  apply(touched: TouchedNodeCounts): void
  /** Forgets rounding errors, which add up over many changes. */
  refresh(): void
}

interface Row {
  readonly kind: ObjectiveTerm['kind']
  readonly weight: number
  readonly members: number
  /** 1 / total; 0 for excluded nodes. */
  readonly factor: Float64Array
  readonly besides: Float64Array
  readonly values: Float64Array
  /** Sums of `value - reference` and of its square: near the mean, little precision is lost. */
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
  const rows = terms.map((term, t) => rowOf(term, totals[t]!, excluded))

  function refresh(): void {
    for (let t = 0; t < rows.length; t++) refreshRow(rows[t]!, counts[t]!)
  }

  refresh()

  return {
    refresh,
    score: () => rows.reduce((total, row) => total + part(row, row.sum, row.squares), 0),
    parts: () => rows.map((row) => part(row, row.sum, row.squares)),
    scoreWith({ count, counts: after, nodes }) {
      let score = 0
      for (let t = 0; t < rows.length; t++) {
        const row = rows[t]!
        const { besides, factor, reference, values } = row
        let sum = row.sum
        let squares = row.squares
        for (let slot = 0; slot < count; slot++) {
          const node = nodes[slot]!
          if (factor[node] === 0) continue

          const value = (after[t * MAX_TOUCHED_NODES + slot]! + besides[node]!) * factor[node]!
          const change = value - values[node]!
          sum += change
          squares += change * (value + values[node]! - 2 * reference)
        }

        score += part(row, sum, squares)
      }

      return score
    },
    apply({ count, counts: after, nodes }) {
      for (let t = 0; t < rows.length; t++) {
        const row = rows[t]!
        const { besides, factor, reference, values } = row
        for (let slot = 0; slot < count; slot++) {
          const node = nodes[slot]!
          if (factor[node] === 0) continue

          const value = (after[t * MAX_TOUCHED_NODES + slot]! + besides[node]!) * factor[node]!
          const change = value - values[node]!
          row.sum += change
          row.squares += change * (value + values[node]! - 2 * reference)
          values[node] = value
        }
      }
    },
  }
}

function rowOf(
  { besides, kind, weight }: ObjectiveTerm,
  totals: Float64Array,
  excluded?: Uint8Array,
): Row {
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

function refreshRow(row: Row, counts: Float64Array): void {
  const { besides, factor, members, values } = row
  let total = 0
  for (let node = 0; node < values.length; node++) {
    values[node] = (counts[node]! + besides[node]!) * factor[node]!
    total += values[node]!
  }

  row.reference = members === 0 ? 0 : total / members
  row.sum = 0
  row.squares = 0

  for (let node = 0; node < values.length; node++) {
    if (factor[node] === 0) continue

    const difference = values[node]! - row.reference
    row.sum += difference
    row.squares += difference * difference
  }
}

function part({ kind, members, reference, weight }: Row, sum: number, squares: number): number {
  if (members === 0) return 0
  if (kind === 'sum') return weight * (sum + members * reference)

  const mean = sum / members
  if (kind === 'mean') return weight * (mean + reference)
  return weight * Math.sqrt(Math.max(0, squares / members - mean * mean))
}
