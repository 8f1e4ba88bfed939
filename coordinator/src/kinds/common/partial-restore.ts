/** Marks a volume from the first write of a restore over it until its data is whole again. */
import { type Condition, type Snapshot, setCondition, type Volume } from '@keelson/shared/model'

const PARTLY_RESTORED = 'PartlyRestored'

/** The volume's mark, if it has one. The message names the snapshot with the previous data. */
export function findPartialRestore({ status }: Volume): Condition | undefined {
  return status.conditions.find(({ type }) => type === PARTLY_RESTORED)
}

/** Keeps an existing mark, because only the snapshot before the first attempt has whole data. */
export function withPartialRestore(volume: Volume, vmSnapshot: string, now: number): Volume {
  if (findPartialRestore(volume)) return volume

  const message = `VM snapshot "${vmSnapshot}" has the previous data`
  const mark = { type: PARTLY_RESTORED, status: 'True', reason: 'BackupRestore', message } as const
  return withConditions(volume, setCondition(volume.status.conditions, mark, now))
}

/** Removes the mark. */
export function withoutPartialRestore(volume: Volume): Volume {
  const conditions = volume.status.conditions.filter(({ type }) => type !== PARTLY_RESTORED)
  return withConditions(volume, conditions)
}

/** Removes the mark, unless the snapshot is newer, and so has the same partial data. */
export function withMarkAfterRollback(volume: Volume, snapshot: Snapshot | undefined): Volume {
  const mark = findPartialRestore(volume)
  const isOlder = mark && snapshot && snapshot.meta.createdAt <= mark.lastTransitionAt
  return isOlder ? withoutPartialRestore(volume) : volume
}

function withConditions(volume: Volume, conditions: readonly Condition[]): Volume {
  return { ...volume, status: { ...volume.status, conditions } }
}
