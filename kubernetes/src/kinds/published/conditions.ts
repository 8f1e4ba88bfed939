/** Summarizes the failing conditions of a record. */
import { type Condition, ConditionStatus } from '@keelson/shared/api'

/** The messages of all conditions that do not hold, as one text; empty if all do. */
export function failingConditionsText(conditions: readonly Condition[]): string {
  return conditions
    .filter(({ status }) => status === ConditionStatus.CONDITION_STATUS_FALSE)
    .map(({ message, type }) => message || `not ${type}`)
    .join('; ')
}
