/** Defines the API resource for schedules. */
import { scheduleCodec, scheduleSpecCodec } from '@keelson/shared/codec'
import type { ScheduleFailure, ScheduleRun, ScheduleStatus } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { defineResource, selectByTenant } from '../../kind.ts'
import { admitScheduleSpec } from './admit.ts'
import { scheduleCheck } from './convergence.ts'
import type { ScheduleRecord } from './records.ts'
import { countExpired } from './recovery-points.ts'
import { MAX_LISTED_FAILURES } from './run.ts'
import { allSources, selectorOf } from './sources.ts'

/** Schedules in the API. */
export const schedules = defineResource({
  message: 'Schedule',
  kind: 'schedule',
  codec: scheduleCodec,
  convergence: scheduleCheck,
  selects: selectByTenant,
  derived: [
    'status.sourceCount',
    'status.expiredCount',
    'status.heldCount',
    'status.currentRun.failures',
  ],
  present: (schedule, { state }) => ({ ...schedule, status: statusOf(state, schedule) }),
  written: {
    codec: scheduleSpecCodec,
    admit: admitScheduleSpec,
    creates: 'CreateSchedule',
    updates: 'UpdateSchedule',
    deletes: 'DeleteSchedule',
  },
})

function statusOf(state: StateView, schedule: ScheduleRecord): ScheduleStatus {
  const { spec, status } = schedule
  const sources = [...allSources(state)].filter(selectorOf(state, schedule))
  const { expiredCount, heldCount } = countExpired(state, schedule)
  return {
    ...status,
    ...(status.currentRun && { currentRun: withRetries(status.currentRun, schedule) }),
    sourceCount: spec.action === 'ClusterBackup' ? 1 : sources.length,
    expiredCount,
    ...(heldCount > 0 && { heldCount }),
  }
}

function withRetries(run: ScheduleRun, { progress }: ScheduleRecord): ScheduleRun {
  const retries = (progress?.tasks ?? []).flatMap(
    ({ error, since, stage, subject }): ScheduleFailure[] =>
      stage === 'Start' && error ? [{ subject, message: error, retryAt: since }] : [],
  )

  return { ...run, failures: [...run.failures, ...retries].slice(0, MAX_LISTED_FAILURES) }
}
