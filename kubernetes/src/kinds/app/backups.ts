/** Judges whether an app's own backups work, for the condition that becomes a finding. */
import type { AppBackups } from '@keelson/shared/apps'
import { BACKUPS_FAILING } from '@keelson/shared/model'
import { Cron } from 'croner'
import type { ConditionInput } from '../apps-group/index.ts'

/** An operator can take half an hour to record a backup. */
const RECORDING_MS = 3_600_000

/** What the status says about an app's backups. */
export interface BackupHealth {
  readonly conditions: readonly ConditionInput[]
  readonly warnings: readonly string[]
  /** Since when the app has waited for its first backup; null once it has one. */
  readonly awaitedSince: string | null
}

/** `lastBackup` is empty without one. `awaitedSince` comes from the previous status. */
export function judgeBackups(
  backups: AppBackups | undefined,
  { awaitedSince, lastBackup }: { awaitedSince: string | undefined; lastBackup: string },
  now: number,
): BackupHealth {
  if (!backups) return { conditions: [], warnings: [], awaitedSince: null }

  const since = lastBackup || (awaitedSince ?? new Date(now).toISOString())
  const problem = findProblem(backups, since, now)
  const condition: ConditionInput = problem
    ? { type: BACKUPS_FAILING, status: 'True', ...problem }
    : { type: BACKUPS_FAILING, status: 'False', reason: 'OnSchedule', message: '' }

  return {
    conditions: [condition],
    warnings: problem ? [problem.message] : [],
    awaitedSince: lastBackup ? null : since,
  }
}

function findProblem(
  { failure, schedule }: AppBackups,
  since: string,
  now: number,
): { readonly reason: string; readonly message: string } | undefined {
  if (failure) return { reason: 'Failed', message: `backups fail: ${failure}` }

  // One missed time can be a backup that is still running.
  const secondDue = dueTimes(schedule, since)[1]
  if (!secondDue || now < secondDue.getTime() + RECORDING_MS) return undefined

  return { reason: 'Overdue', message: `no scheduled backup has finished since ${since}` }
}

function dueTimes(schedule: string, after: string): readonly Date[] {
  try {
    return new Cron(schedule, { timezone: 'UTC' }).nextRuns(2, new Date(after))
  } catch {
    // There is no schedule, or it is in a syntax that only the operator knows.
    return []
  }
}
