/** Normalizes costs to the scores in reports, from 0 (worst) to 1 (best). */
import type { ScorePart } from '@keelson/shared/model'

/** A candidate's scores before normalization. */
export interface RawScores {
  /** The negated costs from the search: 0 or less, with no lower limit. */
  readonly costs: readonly ScorePart[]
  /** Scores that already range from 0 to 1. */
  readonly merits: readonly ScorePart[]
}

/**
 * Converts each candidate's costs, which arrive negated, to scores from 0 (worst) to 1 (best).
 * `merits`, such as satisfied preferences, are already in that range and are appended unchanged.
 *
 * For example, if two nodes cost 1 and 3 in a component, its scale is 4. They score 0.75 and 0.25,
 * and the component's weight is multiplied by 4.
 */
export function normalizeScores(candidates: readonly RawScores[]): ScorePart[][] {
  // Each component's scale is the smallest power of two, at least 1, that covers its largest cost.
  const scales = new Map<string, number>()
  for (const { costs } of candidates) {
    for (const { name, value } of costs) {
      const cost = -value
      const neededScale = cost > 1 ? 2 ** Math.ceil(Math.log2(cost)) : 1
      scales.set(name, Math.max(scales.get(name) ?? 1, neededScale))
    }
  }

  // The score is 1 - cost / scale. Multiplying the weight by the scale makes all weighted totals
  // shift equally, which preserves their order and differences.
  return candidates.map(({ costs, merits }) => [
    ...costs.map(({ name, value: negatedCost, weight }) => {
      const scale = scales.get(name)!
      const score = Math.min(1, Math.max(0, 1 + negatedCost / scale))
      return { name, value: score, weight: weight * scale }
    }),
    ...merits,
  ])
}

export function weightedTotal(parts: readonly ScorePart[]): number {
  return parts.reduce((sum, { value, weight }) => sum + value * weight, 0)
}
