/**
 * Helpers for the health verdicts in a hardware report. Verdicts are stored facts; the changing
 * numbers behind them are metrics.
 */
import type { PartHealth } from '../../gen/model/index.ts'

/**
 * Condition of nodes and pools: whether their memory or disks are healthy. False blocks new
 * placements. It is absent until the first fault.
 */
export const SOUND_CONDITION = 'Sound'

/** Whether a part will not work for long, or does not. */
export function isFailing({ verdict }: Pick<PartHealth, 'verdict'>): boolean {
  return verdict === 'FAILING' || verdict === 'FAILED'
}

/** "FAILING (its media errors grew within a day)". */
export function describeHealth({ verdict, reasons }: PartHealth): string {
  const why = reasons.map(({ message }) => message).join('; ')
  return why === '' ? verdict : `${verdict} (${why})`
}
