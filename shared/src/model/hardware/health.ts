/**
 * The section "health" of a hardware report: verdicts, which are facts. The numbers that lead to
 * them move by themselves and are readings.
 */
import type { PartHealth } from '../../gen/model/index.ts'

/**
 * Condition of hosts and pools: whether their memory, or their disks, are sound. False keeps new
 * work away. It is absent as long as nothing ever spoke against them.
 */
export const SOUND = 'Sound'

/** Whether a part will not work for long, or does not. */
export function isFailing({ verdict }: Pick<PartHealth, 'verdict'>): boolean {
  return verdict === 'FAILING' || verdict === 'FAILED'
}

/** Whether something speaks against a part; one that tells nothing is no trouble. */
export function isTrouble({ verdict }: PartHealth): boolean {
  return verdict === 'WARN' || verdict === 'FAILING' || verdict === 'FAILED'
}

/** "FAILING (its media errors grew within a day)". */
export function describeHealth({ verdict, reasons }: PartHealth): string {
  const why = reasons.map(({ message }) => message).join('; ')
  return why === '' ? verdict : `${verdict} (${why})`
}
