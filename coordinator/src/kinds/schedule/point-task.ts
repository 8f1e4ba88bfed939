/** A task that takes a snapshot or backup, waits for it, and applies retention. */
import { EXPENDABLE_LABEL, flatName, localName } from '@keelson/shared/model'
import { idFor } from '../common/ids.ts'
import type { NamedKind } from '../common/tenancy.ts'
import { expiredOf, pointsOf, SCHEDULE_LABEL } from './points.ts'
import type { ScheduleTask } from './records.ts'
import type { Source } from './sources.ts'
import { type Attempt, finish, retry, type Step, type TaskContext } from './task.ts'

/** After this time, an unfinished snapshot or backup no longer delays the next run. */
const GRACE_MS = 3_600_000
/** Leaves 21 of a name's 63 characters for the time and a random suffix. */
const MAX_PREFIX_LENGTH = 42

/** The next step. */
export function stepPointTask(context: TaskContext, task: ScheduleTask, source: Source): Step {
  if (task.stage === 'Wait') return awaitPoint(context, task, source)
  if (task.stage === 'Prune') return deleteOneExpired(context, source) ? task : 'Done'
  const result = createPoint(context, source)
  if ('refusal' in result) return retry(context, task, result.refusal)
  return { ...task, stage: 'Wait', since: context.draft.stamp.now, created: result.name }
}

function createPoint({ attempt, draft, schedule }: TaskContext, { kind, meta }: Source): Attempt {
  const { now, uid } = draft.stamp
  const time = new Date(now).toISOString().slice(0, 16).replace(/[-:]/g, '').replace('T', '-')
  const name = `${localName(meta.name).slice(0, MAX_PREFIX_LENGTH)}-${time}-${uid.slice(0, 6)}`
  const id = (table: NamedKind): string => idFor(draft.state, table, meta.tenant ?? '', name)
  const owned = { [SCHEDULE_LABEL]: flatName(schedule.meta.name) }
  if (schedule.spec.action === 'Backup')
    return attempt('CreateBackup', {
      name: id('dataBackup'),
      labels: owned,
      target: schedule.spec.target,
      volume: kind === 'volume' ? meta.name : '',
      virtualMachine: kind === 'vm' ? meta.name : '',
      full: false,
    })
  const labels = { ...owned, [EXPENDABLE_LABEL]: 'true' }
  return kind === 'vm'
    ? attempt('CreateVmSnapshot', { name: id('vmSnapshot'), labels, virtualMachine: meta.name })
    : attempt('CreateSnapshot', { name: id('snapshot'), labels, volume: meta.name })
}

function awaitPoint(context: TaskContext, task: ScheduleTask, source: Source): Step {
  const { draft, schedule } = context
  const { now } = draft.stamp
  const { action } = schedule.spec
  const title = `${action.toLowerCase()} "${task.created}"`
  const points = pointsOf(draft.state, schedule, source)
  const point = points.find(({ meta }) => meta.name === task.created)
  // A failed snapshot deletes itself, but only a user cancels a backup.
  if (!point && action === 'Backup') return finish(task, now, `${title} was cancelled`)
  if (!point) return retry(context, task, `${title} did not complete; see its events`)
  if (point.health === 'Good') return finish(task, now)
  if (point.health !== 'Pending') return retry(context, task, point.message || `${title} failed`)
  if (now < Math.max(task.since + GRACE_MS, schedule.status.nextRunAt ?? Infinity)) return undefined
  return finish(task, now, `${title} was still in progress when the next run was due`)
}

/** A point that is in use, as by a restore, is left for the next run. */
function deleteOneExpired({ attempt, draft, schedule }: TaskContext, source: Source): boolean {
  const deleteSnapshot = source.kind === 'vm' ? 'DeleteVmSnapshot' : 'DeleteSnapshot'
  const type = schedule.spec.action === 'Backup' ? 'DeleteBackup' : deleteSnapshot
  return expiredOf(draft.state, schedule, source).some(
    ({ meta }) => !('refusal' in attempt(type, { name: meta.name })),
  )
}
