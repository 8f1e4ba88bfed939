/** Helpers for the status conditions of resources. */
import type { Condition } from '../gen/model/index.ts'

/** Condition of volumes and VMs whose placement satisfies their rules. */
export const COMPLIANT = 'Compliant'

/**
 * `conditions` with one of them set. The transition time moves only when the status does, and the
 * same array comes back when nothing changed, so that callers can compare by identity.
 */
export function setCondition(
  conditions: readonly Condition[],
  next: Omit<Condition, 'lastTransitionAt'>,
  now: number,
): readonly Condition[] {
  const before = conditions.find((condition) => condition.type === next.type)
  if (
    before?.status === next.status &&
    before.reason === next.reason &&
    before.message === next.message
  ) {
    return conditions
  }

  const lastTransitionAt = before?.status === next.status ? before.lastTransitionAt : now
  const others = conditions.filter((condition) => condition.type !== next.type)
  return [...others, { ...next, lastTransitionAt }]
}
