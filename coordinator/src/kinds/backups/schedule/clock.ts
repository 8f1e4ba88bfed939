/** Detects times that were recorded while the clock was ahead, and plans a schedule again. */
import type { ScheduleRecord } from './records.ts'
import { withNextRun } from './schedule.ts'

/** A smaller step back, as after a leader change, must not repeat a run. */
const CLOCK_TOLERANCE_MS = 120_000

const GAP_MS = 12 * 3_600_000

/** Whether a run that starts now is so late that the clock may have jumped ahead. */
export function followsGap({ status }: ScheduleRecord, now: number): boolean {
  return now > (status.nextRunAt ?? Infinity) + GAP_MS
}

/** Whether the time of a past event is too far in the future to be right. */
export function isMisdated(time: number, now: number): boolean {
  return time > now + CLOCK_TOLERANCE_MS
}

/** Whether the schedule waits for a time that it computed before the clock was set back. */
export function needsReplanning({ meta, plannedAt, status }: ScheduleRecord, now: number): boolean {
  const run = status.currentRun ?? status.lastRun
  return isMisdated(plannedAt ?? run?.startedAt ?? meta.createdAt, now)
}

/** The schedule with its next true due time, and without waits that end in the false future. */
export function replan(schedule: ScheduleRecord, now: number): ScheduleRecord {
  const { gapEndedAt = 0, heldBefore, progress, status } = schedule
  const tasks = progress?.tasks.map((task) => ({ ...task, since: Math.min(task.since, now) })) ?? []
  const corrected: ScheduleRecord = {
    ...schedule,
    status: (status.lastSuccessAt ?? 0) > now ? { ...status, lastSuccessAt: now } : status,
    ...(gapEndedAt > now && { gapEndedAt: now }),
    ...(progress && { progress: { ...progress, tasks } }),
    ...(typeof heldBefore === 'number' && heldBefore > now && { heldBefore: 'NextRun' }),
  }

  return withNextRun(corrected, now)
}
