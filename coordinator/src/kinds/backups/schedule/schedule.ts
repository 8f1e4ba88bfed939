/** Creates, updates and deletes schedules. */
import { KeelsonError } from '@keelson/shared/errors'
import { isWithin, type ScheduleSpec, sameData } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import { requireTenant } from '../../cluster/tenant/tenant.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'
import { dueAfter } from './cron.ts'
import type { ScheduleRecord } from './records.ts'

/** The schedule with its first due time after `now`. */
export function withNextRun(schedule: ScheduleRecord, now: number): ScheduleRecord {
  const { nextRunAt: _, ...status } = schedule.status
  const nextRunAt = schedule.spec.suspended ? undefined : dueAfter(schedule.spec, now)
  return {
    ...schedule,
    plannedAt: now,
    status: nextRunAt === undefined ? status : { ...status, nextRunAt },
  }
}

export function decideCreateSchedule(
  state: StateView,
  command: CommandOf<'CreateSchedule'>,
): Decision {
  const { labels, name, spec, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('schedule', state.table('schedule').get(name), spec, tenant)) {
    return draft.decision({ name })
  }

  if (spec.action === 'ClusterBackup' && tenant !== '') {
    throw new KeelsonError(
      'PERMISSION_DENIED',
      "a tenant's schedule cannot back up the cluster state",
    )
  }

  checkReferences(state, tenant, spec)

  const meta = newMeta(name, labels, stamp, command)
  const status = { sourceCount: 0, expiredCount: 0 }
  draft.put(
    'schedule',
    name,
    withNextRun({ meta, spec, status, specRevision: state.revision }, stamp.now),
  )
  draft.event('Normal', 'ScheduleCreated', `schedule/${name}`, describeTiming(spec))
  return draft.decision({ name })
}

/** Replaces the spec. A run in progress continues with the new one. */
export function decideUpdateSchedule(
  state: StateView,
  { expectedResourceVersion: expected, name, spec, stamp }: CommandOf<'UpdateSchedule'>,
): Decision {
  const before = requireFound(state.table('schedule').get(name), 'schedule', name)
  // Each step of a run changes the resource version, which must not prevent suspending it.
  const hasSeenSpec = expected > before.specRevision && expected <= before.meta.resourceVersion
  if (!hasSeenSpec) checkVersion('schedule', name, before.meta, expected)

  const draft = createDraft(state, stamp)
  if (sameData(spec, before.spec)) return draft.decision({ name })

  if (spec.action !== before.spec.action) {
    refuseField('spec.action', 'the action cannot change; create another schedule')
  }

  checkReferences(state, before.meta.tenant ?? '', spec, before.spec)

  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  const updated: ScheduleRecord = { ...before, meta, spec, specRevision: state.revision }
  const isRetimed = describeTiming(spec) !== describeTiming(before.spec)
  draft.put('schedule', name, isRetimed ? withNextRun(updated, stamp.now) : updated)
  draft.event('Normal', 'ScheduleUpdated', `schedule/${name}`, describeTiming(spec))
  return draft.decision({ name })
}

/** Deletes a schedule and ends its run. Its snapshots and backups stay. */
export function decideDeleteSchedule(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteSchedule'>,
): Decision {
  requireFound(state.table('schedule').get(name), 'schedule', name)
  const draft = createDraft(state, stamp)
  draft.remove('schedule', name)
  draft.event('Normal', 'ScheduleDeleted', `schedule/${name}`, 'deleted')
  return draft.decision({ name })
}

function describeTiming({ cron, suspended, timeZone }: ScheduleSpec): string {
  return suspended ? 'suspended' : `runs at "${cron}" (${timeZone})`
}

/** Only new references are checked, because a schedule does not block deleting what it names. */
function checkReferences(
  state: StateView,
  owner: string,
  { action, sourceTenants, target }: ScheduleSpec,
  before?: ScheduleSpec,
): void {
  for (const name of sourceTenants) {
    if (owner !== '' && !isWithin(name, owner)) {
      refuseField('spec.source_tenants', `"${name}" is not tenant "${owner}" or a descendant`)
    }

    if (!before?.sourceTenants.includes(name)) {
      requireTenant(state, name)
    }
  }

  if (target === '' || target === before?.target) return

  const { spec } = requireFound(
    state.table('dataBackupTarget').get(target),
    'backup target',
    target,
  )
  if (spec.readOnly && action !== 'RestoreTest') {
    refusePrecondition(`backup target "${target}" is read-only`, 'choose a writable target')
  }
}
