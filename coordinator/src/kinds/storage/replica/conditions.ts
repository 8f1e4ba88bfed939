/** Reads, adds and removes the conditions that mark a volume, often one for each of its nodes. */
import { type Condition, setCondition, type Volume } from '@keelson/shared/model'

/** The condition of a volume whose record no longer names its data. */
export const DATA_FOREIGN = 'DataForeign'

/** The condition that a volume has, as False, while it cannot be written. */
export const WRITABLE = 'Writable'

export function hasCondition({ status }: Volume, type: string): boolean {
  return status.conditions.some((condition) => condition.type === type)
}

/** Adds the condition with the status True, or replaces the one of its type. */
export function withCondition(
  volume: Volume,
  { message, reason, type }: Pick<Condition, 'type' | 'reason' | 'message'>,
  now: number,
): Volume {
  const condition = { type, status: 'True', reason, message } as const
  const conditions = setCondition(volume.status.conditions, condition, now)
  return { ...volume, status: { ...volume.status, conditions } }
}

/** Returns the same volume object if no condition is selected. */
export function withoutConditions(volume: Volume, isSelected: (type: string) => boolean): Volume {
  const conditions = volume.status.conditions.filter(({ type }) => !isSelected(type))
  if (conditions.length === volume.status.conditions.length) return volume

  return { ...volume, status: { ...volume.status, conditions } }
}
