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

type Counts = Pick<ScheduleStatus, 'expiredCount' | 'heldCount' | 'sourceCount'>

const countsByRun = new WeakMap<ScheduleRecord['spec'], { sequence: number; counts: Counts }>()

function statusOf(state: StateView, schedule: ScheduleRecord): ScheduleStatus {
  const { spec, status } = schedule
  const run = status.currentRun
  if (!run) return { ...status, ...countsOf(state, schedule) }

  // A run changes its record for every source. Counting all sources for each watcher at each change
  // would be quadratic, so a run keeps its first counts.
  if (countsByRun.get(spec)?.sequence !== run.sequence) {
    countsByRun.set(spec, { sequence: run.sequence, counts: countsOf(state, schedule) })
  }

  return { ...status, currentRun: withRetries(run, schedule), ...countsByRun.get(spec)!.counts }
}

function countsOf(state: StateView, schedule: ScheduleRecord): Counts {
  const sources = [...allSources(state)].filter(selectorOf(state, schedule))
  const { expiredCount, heldCount } = countExpired(state, schedule)
  return {
    sourceCount: schedule.spec.action === 'ClusterBackup' ? 1 : sources.length,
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
