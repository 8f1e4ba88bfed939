/** Computes a schedule's next and previous due times from its cron expression and time zone. */
import type { ScheduleSpec } from '@keelson/shared/model'
import { Cron } from 'croner'

/** A cron expression in a time zone. */
export type Timing = Pick<ScheduleSpec, 'cron' | 'timeZone'>

/** Without a callback, Cron starts no timer. */
function parse({ cron, timeZone }: Timing): Cron {
  return new Cron(cron, { timezone: timeZone, mode: '5-part', fixedTimeRule: 'no-wildcard' })
}

/** The first due time after `time`, if there is one. Throws for an invalid expression. */
export function dueAfter(timing: Timing, time: number): number | undefined {
  return parse(timing).nextRun(new Date(time))?.getTime()
}

/** The last `count` due times before `time`, newest first. */
export function dueBefore(timing: Timing, time: number, count: number): number[] {
  return parse(timing)
    .previousRuns(count, new Date(time))
    .map((date) => date.getTime())
}
