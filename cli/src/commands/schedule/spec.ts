/** Builds a schedule's spec from the flags of `schedule create` and `schedule update`. */
import { ScheduleAction, ScheduleSources, type ScheduleSpec } from '@keelson/shared/api'
import {
  type Arguments,
  changedList,
  choice,
  type Flag,
  type Invocation,
  optionalToggle,
  text,
  texts,
  wholeNumber,
} from '../../verb/index.ts'

const ACTIONS: Readonly<Record<string, ScheduleAction>> = {
  backup: ScheduleAction.SCHEDULE_ACTION_BACKUP,
  snapshot: ScheduleAction.SCHEDULE_ACTION_SNAPSHOT,
  'restore-test': ScheduleAction.SCHEDULE_ACTION_RESTORE_TEST,
  'cluster-backup': ScheduleAction.SCHEDULE_ACTION_CLUSTER_BACKUP,
}

const SOURCES: Readonly<Record<string, ScheduleSources>> = {
  all: ScheduleSources.SCHEDULE_SOURCES_ALL,
  vms: ScheduleSources.SCHEDULE_SOURCES_VMS,
  volumes: ScheduleSources.SCHEDULE_SOURCES_VOLUMES,
}

const keep = (summary: string): Flag<number | undefined> =>
  wholeNumber('count', summary, [0, 1_000])

export const specFlags = {
  action: choice(Object.keys(ACTIONS), 'what each run does; cannot change (default: backup)'),
  cron: text('expression', 'when to run, such as "0 2 * * *" or @daily'),
  timeZone: text('zone', 'IANA time zone, such as Europe/Berlin (default: UTC)'),
  target: text('name|none', 'backup target', { complete: 'backup-target' }),
  sources: choice(Object.keys(SOURCES), 'kinds of sources (default: all)'),
  select: text('selector|none', 'label selector for the VMs and volumes (default: all)'),
  sourceTenant: texts(
    'name|none',
    'only sources of this tenant and its descendants; may be repeated',
    {
      complete: 'tenant',
    },
  ),
  keepLast: keep('keep this many of the newest snapshots or backups of each source'),
  keepDaily: keep('keep the newest of each day, for this many days'),
  keepWeekly: keep('keep the newest of each week, for this many weeks'),
  keepMonthly: keep('keep the newest of each month, for this many months'),
  keepDeleted: wholeNumber(
    'days',
    'delete all backups of a VM or volume this long after its deletion (default: 0, never)',
    [0, 3_650],
  ),
  suspend: optionalToggle('resume the schedule; --suspend starts no further runs'),
}

type SpecFlags = Invocation<Arguments, typeof specFlags>['flags']

function changedText(given: string | undefined, before: string): string {
  return given === 'none' ? '' : (given ?? before)
}

/** The spec with the given flags applied. */
export function changedSpec(spec: ScheduleSpec, flags: SpecFlags): ScheduleSpec {
  return {
    action: ACTIONS[flags.action ?? ''] ?? spec.action,
    cron: flags.cron ?? spec.cron,
    timeZone: flags.timeZone ?? spec.timeZone,
    sources: SOURCES[flags.sources ?? ''] ?? spec.sources,
    selector: changedText(flags.select, spec.selector),
    sourceTenants: changedList(flags.sourceTenant, spec.sourceTenants),
    target: changedText(flags.target, spec.target),
    keepLast: flags.keepLast ?? spec.keepLast,
    keepDaily: flags.keepDaily ?? spec.keepDaily,
    keepWeekly: flags.keepWeekly ?? spec.keepWeekly,
    keepMonthly: flags.keepMonthly ?? spec.keepMonthly,
    keepDeletedDays: flags.keepDeleted ?? spec.keepDeletedDays,
    suspended: flags.suspend ?? spec.suspended,
  }
}

/** The value of --action. */
export function actionText(spec: ScheduleSpec | undefined): string {
  return Object.keys(ACTIONS).find((name) => ACTIONS[name] === spec?.action) ?? ''
}

/** The value of --sources. */
export function sourcesText(spec: ScheduleSpec | undefined): string {
  return Object.keys(SOURCES).find((name) => SOURCES[name] === spec?.sources) ?? ''
}
