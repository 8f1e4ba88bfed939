/** Says why a schedule is not as requested. */
import type { RecordTypes } from '../../../state/index.ts'
import type { ConvergenceCheck, Problem } from '../../common/convergence.ts'

const SCHEDULE_FAILED: Problem = {
  reason: 'ScheduleFailed',
  urgency: 'Soon',
  one: 'The last run of schedule {} failed',
  many: 'The last runs of {} schedules failed',
}

/** A schedule is as requested unless its last run failed. */
export const scheduleCheck: ConvergenceCheck<RecordTypes['schedule']> = {
  title: 'schedule',
  divergences({ spec, status: { lastRun } }) {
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
