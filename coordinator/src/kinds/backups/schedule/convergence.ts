/** Says why a schedule is not as requested. */
import type { RecordTypes } from '../../../state/index.ts'
import type { ConvergenceCheck, Problem } from '../../common/convergence.ts'

const SCHEDULE_FAILED: Problem = {
  reason: 'ScheduleFailed',
  urgency: 'Soon',
  one: 'The last run of schedule {} failed',
  many: 'The last runs of {} schedules failed',
}

const TARGET_MISSING: Problem = {
  reason: 'ScheduleTargetMissing',
  urgency: 'Soon',
  one: 'Schedule {} has no backup target',
  many: '{} schedules have no backup target',
}

/** A schedule is as requested unless its target is gone, or its last run failed. */
export const scheduleCheck: ConvergenceCheck<RecordTypes['schedule']> = {
  title: 'schedule',
  divergences({ spec, status: { lastRun } }, state) {
    const target = state.table('dataBackupTarget').get(spec.target)
    if (spec.target !== '' && (!target || target.meta.deletionRequestedAt !== undefined)) {
      const message = `${spec.target} was deleted; choose another target, or delete the schedule`
      return [{ problem: TARGET_MISSING, message, isLasting: true }]
    }

    const failure = lastRun?.failures[0]
    if (!failure) return []

    return [
      {
        problem: SCHEDULE_FAILED,
        message: `${failure.subject}: ${failure.message}`,
        since: lastRun.finishedAt,
        causes: [`backup-target/${spec.target}`],
      },
    ]
  },
}
