/** Joins the messages of a Keelson resource's failing status conditions into one text. */
import { type Condition, ConditionStatus } from '@keelson/shared/api'

/** The messages of all conditions that do not hold, as one text; empty if all do. */
export function failingConditionsText(conditions: readonly Condition[]): string {
  return conditions
    .filter(({ status }) => status === ConditionStatus.CONDITION_STATUS_FALSE)
    .map(({ message, type }) => message || `not ${type}`)
    .join('; ')
}
