/** Creates, edits, runs and deletes schedules. */
import { qualifiedName, type Schedule } from '@keelson/shared/model'
import {
  callApi,
  createSchedule,
  deleteSchedule,
  runSchedule,
  updateSchedule,
} from '@keelson/shared/web'
import { type Action, type Managed, sameResource, sameSpec } from '../../actions/index.ts'
import { countWithNoun, formatDateTime } from '../../format.ts'
import { cli, nameField, TENANT_FIELD } from '../../forms/index.ts'
import { scheduleFields, scheduleFlags, scheduleSpec } from './schedule-form.ts'

function preview({ schedule }: { readonly schedule?: Schedule | undefined }): string {
  const { spec, status } = schedule!
  const next = status.nextRunAt
    ? `next run at ${formatDateTime(status.nextRunAt)} UTC`
    : 'suspended'

  const expired = countWithNoun(status.expiredCount, `expired ${spec.action.toLowerCase()}`)
  const deletion = status.expiredCount > 0 ? `; a run deletes ${expired}` : ''
  return `selects ${countWithNoun(status.sourceCount, 'source')}; ${next}${deletion}`
}

export const CREATE_SCHEDULE: Action<Managed> = {
  title: 'New schedule',
  done: 'created',
  method: 'CreateSchedule',
  isWide: true,
  fieldsOf: () => [nameField('schedule'), TENANT_FIELD, ...scheduleFields()],
  makes: ({ name = '', tenant }) => `schedule/${qualifiedName(tenant, name)}`,
  commandOf: (_, { name = '', tenant, ...values }) =>
    cli('schedule create', [name], { tenant, ...scheduleFlags(scheduleSpec(values)) }),
  run: (_, { name = '', tenant = '', ...values }, dryRun) =>
    callApi(createSchedule, { name, tenant, spec: scheduleSpec(values), dryRun }).then(preview),
}

/** The actions on a schedule. */
export const SCHEDULE_ACTIONS: readonly Action<Schedule>[] = [
  {
    title: 'Run',
    done: 'started',
    method: 'RunSchedule',
    fieldsOf: (schedules) =>
      schedules.some(({ status }) => status.heldCount)
        ? [{ name: 'release', label: 'Expire held snapshots and backups', kind: 'flag' }]
        : [],
    commandOf: ({ meta }, { release }) =>
      cli('schedule run', [meta.name], { 'release-held': Boolean(release) }),
    run: ({ meta }, { release }, dryRun) =>
      callApi(runSchedule, {
        name: meta.name,
        dryRun,
        releaseHeld: Boolean(release),
        ...sameResource(meta),
      }).then(preview),
  },
  {
    title: 'Edit',
    done: 'changed',
    method: 'UpdateSchedule',
    isForOne: true,
    isWide: true,
    fieldsOf: ([schedule]) => scheduleFields(schedule?.spec),
    commandOf: ({ meta, spec }, values) =>
      cli('schedule update', [meta.name], scheduleFlags(scheduleSpec(values), spec)),
    run({ meta }, values, dryRun) {
      const request = { name: meta.name, spec: scheduleSpec(values), dryRun, ...sameSpec(meta) }
      return callApi(updateSchedule, request).then(preview)
    },
  },
  {
    title: 'Delete',
    done: 'deleted',
    method: 'DeleteSchedule',
    commandOf: ({ meta }) => cli('schedule delete', [meta.name]),
    async run({ meta }, _, dryRun) {
      await callApi(deleteSchedule, { name: meta.name, dryRun, ...sameResource(meta) })
      return 'runs no more; its snapshots and backups are kept'
    },
  },
]
