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
 * A score is 1 minus the cost, where 1 stands for a typical node or pool, or the power of two that
 * the largest cost needs. All totals shift equally, which preserves differences and order.
 */
export function normalizeScores(candidates: readonly RawScores[]): ScorePart[][] {
  const scales = new Map<string, number>()
  for (const { costs } of candidates) {
    for (const { name, value } of costs) {
      const needed = value < -1 ? 2 ** Math.ceil(Math.log2(-value)) : 1
      scales.set(name, Math.max(scales.get(name) ?? 1, needed))
    }
  }

  return candidates.map(({ costs, merits }) => [
    ...costs.map(({ name, value, weight }) => {
      const scale = scales.get(name)!
      return { name, value: Math.min(1, Math.max(0, 1 + value / scale)), weight: weight * scale }
    }),
    ...merits,
  ])
}

export function weightedTotal(parts: readonly ScorePart[]): number {
  return parts.reduce((sum, { value, weight }) => sum + value * weight, 0)
}
