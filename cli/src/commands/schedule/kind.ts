/** Defines the table columns and detail view of snapshot, backup and restore test schedules. */
import type { Schedule, ScheduleFailure, ScheduleRun, ScheduleSpec } from '@keelson/shared/api'
import { plural } from '@keelson/shared/model'
import {
  age,
  type Column,
  count,
  type Description,
  timeAndAge,
  timestamp,
  until,
} from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'
import { actionText, sourcesText } from './spec.ts'

/** "2 succeeded, 0 failed, 0 skipped". */
export function runCounts({ failed, skipped, succeeded }: ScheduleRun): string {
  return `${succeeded} succeeded, ${failed} failed, ${skipped} skipped`
}

function retentionText(spec: ScheduleSpec | undefined): string {
  const { keepDaily: daily, keepLast: last, keepMonthly: monthly, keepWeekly: weekly } = spec ?? {}
  return Object.entries({ last, daily, weekly, monthly })
    .flatMap(([rule, kept]) => (kept ? `${rule}=${kept}` : []))
    .join(',')
}

function resultText({ status }: Schedule): string {
  if (status?.currentRun) return 'Running'
  if (!status?.lastRun) return ''
  if (status.lastRun.failed > 0) return 'Failed'
  return status.lastRun.succeeded > 0 ? 'Succeeded' : 'Skipped'
}

function nextText({ status }: Schedule, nowMs: number): string {
  if (!status?.nextRunAt) return 'suspended'
  return status.nextRunAt.getTime() > nowMs ? until(status.nextRunAt, nowMs) : 'due'
}

const FAILURES: readonly Column<ScheduleFailure>[] = [
  { title: 'SOURCE', cell: ({ subject }) => subject },
  { title: 'RETRY', cell: ({ retryAt }) => timestamp(retryAt) },
  { title: 'ERROR', cell: ({ message }) => message },
]

function describeRun(run: ScheduleRun, to: Description, nowMs: number): void {
  to.fields([
    ['Started', timeAndAge(run.startedAt, nowMs)],
    ['Finished', timeAndAge(run.finishedAt, nowMs)],
    ['Sources', runCounts(run)],
  ])

  if (run.failures.length > 0) to.table(FAILURES, run.failures)
}

/** The columns and description. */
export const scheduleKind: Kind<Schedule> = {
  singular: 'schedule',
  plural: 'schedules',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'ACTION', cell: ({ spec }) => actionText(spec) },
    { title: 'CRON', cell: ({ spec }) => spec?.cron ?? '' },
    { title: 'ZONE', cell: ({ spec }) => spec?.timeZone ?? '', wide: true },
    { title: 'TARGET', cell: ({ spec }) => spec?.target ?? '', wide: true },
    { title: 'KEEP', cell: ({ spec }) => retentionText(spec) },
    { title: 'SOURCES', cell: ({ status }) => count(status?.sourceCount), right: true },
    { title: 'LAST', cell: ({ status }) => age(status?.lastRun?.finishedAt, nowMs) },
    { title: 'RESULT', cell: resultText, tone: (text) => (text === 'Failed' ? 'bad' : 'plain') },
    { title: 'NEXT', cell: (schedule) => nextText(schedule, nowMs) },
    { title: 'TENANT', cell: ({ meta }) => meta?.tenant ?? '', wide: true },
    ...metaColumns<Schedule>(nowMs),
  ],
  describe(schedule, to, nowMs) {
    const { meta, spec, status } = schedule
    const { currentRun, expiredCount, lastRun, lastSuccessAt, nextRunAt } = status ?? {}
    const next = nextText(schedule, nowMs)
    to.fields([
      ...identityFields(meta),
      ['Action', actionText(spec)],
      ['Cron', `${spec?.cron} (${spec?.timeZone})`],
      ['Target', spec?.target ?? ''],
      ['Sources', `${sourcesText(spec)} (${count(status?.sourceCount)} selected)`],
      ['Selector', spec?.selector ?? ''],
      ['Source tenants', spec?.sourceTenants.join(', ') ?? ''],
      ['Keep', retentionText(spec)],
      ['Keep deleted', spec?.keepDeletedDays ? plural(spec.keepDeletedDays, 'day') : ''],
      [
        'Held',
        status?.heldCount
          ? `${status.heldCount}, until: keelson schedule run ${meta?.name} --release-held`
          : '',
      ],
      ['Expired', expiredCount ? `${expiredCount}, which the next run deletes` : ''],
      ['Next run', nextRunAt ? `${timestamp(nextRunAt)} (${next})` : next],
      ['Last success', timeAndAge(lastSuccessAt, nowMs)],
      ...lifeFields(meta, nowMs),
    ])

    if (currentRun) to.section('Current run:', (inner) => describeRun(currentRun, inner, nowMs))
    if (lastRun) to.section('Last run:', (inner) => describeRun(lastRun, inner, nowMs))
  },
}

/** What a dry run reports. */
export function previewOf({ status }: Schedule): string {
  const { expiredCount, nextRunAt, sourceCount } = status ?? {}
  const next = nextRunAt ? `next run at ${timestamp(nextRunAt)}` : 'suspended'
  const expired = expiredCount ? `, ${expiredCount} expired and deleted by the next run` : ''
  return `${plural(sourceCount ?? 0, 'source')}, ${next}${expired}`
}
