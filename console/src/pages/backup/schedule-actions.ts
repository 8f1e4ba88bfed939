/** Creates, edits, runs and deletes schedules. */
import { qualifiedName, type Schedule } from '@keelson/shared/model'
import { createSchedule, deleteSchedule, runSchedule, updateSchedule } from '@keelson/shared/web'
import {
  type Action,
  type Managed,
  sameResource,
  sameSpec,
  specChanges,
} from '../../actions/index.ts'
import { countWithNoun, formatDateTime } from '../../format.ts'
import { nameField, TENANT_FIELD } from '../../forms/index.ts'
import { scheduleFields, scheduleSpec } from './schedule-form.ts'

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
  run: (_, { name = '', tenant = '', ...values }, { send }) =>
    send(createSchedule, { name, tenant, spec: scheduleSpec(values) }).then(preview),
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
    run: ({ meta }, { release }, { send }) =>
      send(runSchedule, {
        name: meta.name,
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
    run({ meta, spec }, values, { send }) {
      const request = {
        name: meta.name,
        ...specChanges(spec, scheduleSpec(values)),
        ...sameSpec(meta),
      }

      return send(updateSchedule, request).then(preview)
    },
  },
  {
    title: 'Delete',
    done: 'deleted',
    method: 'DeleteSchedule',
    async run({ meta }, _, { send }) {
      await send(deleteSchedule, { name: meta.name, ...sameResource(meta) })
      return 'runs no more; its snapshots and backups are kept'
    },
  },
]
