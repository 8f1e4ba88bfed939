/** A task that takes a snapshot or backup, waits for it, and applies retention. */
import { appNamePrefix, EXPENDABLE_LABEL, flatName, localName } from '@keelson/shared/model'
import { DRAIN_GRACE_MS, drainAwaiting } from '../../cluster/rebalance/waiting-drains.ts'
import { idFor } from '../../common/ids.ts'
import type { NamedKind } from '../../common/tenancy.ts'
import { SCHEDULE_LABEL } from '../backup-job/records.ts'
import type { ScheduleTask } from './records.ts'
import {
  expiredPointsOf,
  isHeld,
  recoveryPointsOf,
  type SourceRecoveryPoint,
} from './recovery-points.ts'
import type { Source } from './sources.ts'
import { type Attempt, finish, postpone, retry, type Step, type TaskContext } from './task.ts'

/** After this time, a snapshot is abandoned, and a backup no longer delays the next run. */
const GRACE_MS = 3_600_000
/** Leaves 21 of a name's 63 characters for the time and a random suffix. */
const MAX_PREFIX_LENGTH = 42

/** The next step. */
export function stepRecoveryPointTask(
  context: TaskContext,
  task: ScheduleTask,
  source: Source,
): Step {
  if (task.stage === 'Wait') return awaitPoint(context, task, source)
  if (task.stage === 'Prune') return deleteOneExpired(context, source) ? task : 'Done'

  // A first attempt does not wait, or a long drain would leave its volumes without backups.
  const drained = task.error !== undefined && drainOf(context, source)
  if (drained) return postpone(context, task, `postponed for the drain of ${drained}`)

  const result = createPoint(context, source)
  if ('refusal' in result) return retry(context, task, result.refusal)
  return { ...task, stage: 'Wait', since: context.draft.stamp.now, created: result.name }
}

function drainOf({ draft: { state } }: TaskContext, { kind, meta }: Source): string | undefined {
  const vm = kind === 'vm' ? state.virtualMachines.get(meta.name) : undefined
  return drainAwaiting(state, vm?.status.disks.map(({ volume }) => volume) ?? [meta.name])
}

function createPoint({ attempt, draft, schedule }: TaskContext, { kind, meta }: Source): Attempt {
  const { now, uid } = draft.stamp
  const time = new Date(now).toISOString().slice(0, 16).replace(/[-:]/g, '').replace('T', '-')
  const prefix = kind === 'app' ? appNamePrefix(meta.name) : localName(meta.name)
  const name = `${prefix.slice(0, MAX_PREFIX_LENGTH)}-${time}-${uid.slice(0, 6)}`
  const id = (table: NamedKind): string => idFor(draft.state, table, meta.tenant ?? '', name)
  const owned = { [SCHEDULE_LABEL]: flatName(schedule.meta.name) }
  if (schedule.spec.action === 'Backup') {
    return attempt('CreateBackup', {
      name: id('dataBackup'),
      labels: owned,
      target: schedule.spec.target,
      volume: kind === 'volume' ? meta.name : '',
      virtualMachine: kind === 'vm' ? meta.name : '',
      ...(kind === 'app' && { app: meta.name }),
      full: false,
      ignoresQuota: schedule.meta.tenant === undefined,
    })
  }

  const labels = { ...owned, [EXPENDABLE_LABEL]: 'true' }
  return kind === 'vm'
    ? attempt('CreateVmSnapshot', { name: id('vmSnapshot'), labels, virtualMachine: meta.name })
    : attempt('CreateSnapshot', { name: id('snapshot'), labels, volume: meta.name })
}

function awaitPoint(context: TaskContext, task: ScheduleTask, source: Source): Step {
  const { draft, schedule } = context
  const points = recoveryPointsOf(draft.state, schedule, source)
  const point = points.find(({ meta }) => meta.name === task.created)
  if (point?.health === 'Good') return finish(task, draft.stamp.now)
  if (schedule.spec.action === 'Backup') return awaitBackup(context, task, point)

  const graceMs = drainOf(context, source) ? DRAIN_GRACE_MS : GRACE_MS
  if (point?.health === 'Pending' && draft.stamp.now < task.since + graceMs) return undefined

  // An unfinished snapshot would block its volume's moves, resizes and further snapshots.
  if (point) deletePoint(context, source, point)
  return retry(context, task, point?.message || `snapshot "${task.created}" did not complete`)
}

function awaitBackup(
  context: TaskContext,
  task: ScheduleTask,
  point: SourceRecoveryPoint | undefined,
): Step {
  const { now } = context.draft.stamp
  const { nextRunAt = Infinity } = context.schedule.status
  const title = `backup "${task.created}"`
  if (!point) return finish(task, now, `${title} was cancelled`)
  if (point.health !== 'Pending') return retry(context, task, point.message || `${title} failed`)
  if (now < Math.max(task.since + GRACE_MS, nextRunAt)) return undefined
  return finish(task, now, `${title} was still in progress when the next run was due`)
}

/** A point that is in use, as by a restore, is left for the next run. */
function deleteOneExpired(context: TaskContext, source: Source): boolean {
  const { draft, schedule } = context
  return expiredPointsOf(draft.state, schedule, source, draft.stamp.now).some(
    (point) => !isHeld(schedule, point) && deletePoint(context, source, point),
  )
}

/** Returns whether the deletion was accepted. */
function deletePoint(
  { attempt, schedule }: TaskContext,
  source: Source,
  point: SourceRecoveryPoint,
): boolean {
  const deleteSnapshot = source.kind === 'vm' ? 'DeleteVmSnapshot' : 'DeleteSnapshot'
  const type = schedule.spec.action === 'Backup' ? 'DeleteBackup' : deleteSnapshot
  return !('refusal' in attempt(type, { name: point.meta.name }))
}
