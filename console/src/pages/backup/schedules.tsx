/** The page that lists the schedules for snapshots, backups and restore tests. */
import type { Schedule, ScheduleRun } from '@keelson/shared/model'
import { getSchedule, listSchedules, serverNow } from '@keelson/shared/web'
import type { JSX } from 'preact'
import { Facts, Section, Subject } from '../../components/index.ts'
import { ago, count, duration, humanizeName } from '../../format.ts'
import type { StatusLabel } from '../../status-labels.ts'
import { resourcePage, TENANT_PROPERTY } from '../resource-list/index.ts'
import { CREATE_SCHEDULE, SCHEDULE_ACTIONS } from './schedule-actions.ts'
import { KEEP_RULES, SOURCES } from './schedule-form.ts'
import { agoOrNever } from './state.ts'

const until = (time: number): string => `in ${duration(time - serverNow())}`

function stateOf({ spec, status }: Schedule): StatusLabel {
  if (status.currentRun) return ['work', 'Running']
  if (status.lastRun?.failed) return ['bad', 'Failed']
  if (spec.suspended) return ['hold', 'Suspended']
  return status.sourceCount === 0 ? ['warn', 'No sources'] : ['ok', 'Active']
}

function Run({
  of: run,
  title,
}: {
  readonly of: ScheduleRun
  readonly title: string
}): JSX.Element {
  return (
    <Section title={title} note={`started ${ago(run.startedAt)}`}>
      <p>{`${run.succeeded} succeeded, ${run.failed} failed, ${run.skipped} skipped`}</p>
      {run.failures.map(({ message, retryAt, subject }) => (
        <p key={subject} class="note">
          <Subject of={subject} />: {message}
          {retryAt !== undefined && ` (retry ${until(retryAt)})`}
        </p>
      ))}
    </Section>
  )
}

function Details({ of: { spec, status } }: { readonly of: Schedule }): JSX.Element {
  const settings: (readonly [string, string | number])[] = [
    ['Time zone', spec.timeZone],
    ['Target', spec.target],
    ['Selects', spec.action === 'ClusterBackup' ? 'The cluster state' : SOURCES[spec.sources]],
    ['Labels', spec.selector],
    ['Tenants', spec.sourceTenants.join(', ')],
    ...KEEP_RULES.map((rule) => [humanizeName(rule), spec[rule]] as const),
  ]

  return (
    <>
      <Section title="Settings">
        <Facts of={settings.filter(([, value]) => value)} />
      </Section>
      {status.currentRun && <Run title="Current run" of={status.currentRun} />}
      {status.lastRun && <Run title="Last run" of={status.lastRun} />}
    </>
  )
}

export const Schedules = resourcePage({
  page: 'schedules',
  title: 'Schedules',
  noun: 'schedule',
  command: 'schedule',
  about:
    'A schedule takes snapshots or backups and deletes the old ones, or tests that backups restore.',
  source: {
    method: listSchedules,
    on: ['schedule'],
    rowsOf: ({ schedules }) => schedules,
  },
  get: getSchedule,
  rowOf: ({ schedule }) => schedule,
  stateOf,
  filters: { target: 'spec.target', tenant: 'meta.tenant' },
  properties: [
    ['Action', ({ spec }) => humanizeName(spec.action), 'spec.action'],
    ['Cron', ({ spec }) => <code>{spec.cron}</code>],
    ['Sources', ({ status }) => count(status.sourceCount)],
    ['Last success', ({ status }) => agoOrNever(status.lastSuccessAt), 'status.lastSuccessAt'],
    [
      'Next run',
      ({ status }) => (status.nextRunAt ? until(status.nextRunAt) : '–'),
      'status.nextRunAt',
    ],
    TENANT_PROPERTY,
  ],
  sections: Details,
  create: CREATE_SCHEDULE,
  actions: SCHEDULE_ACTIONS,
})
