/** Validates the spec of a schedule. */
import { checkName, parseSelector, type ScheduleSpec } from '@keelson/shared/model'
import { refuseField, withFieldPath } from '../../common/rules.ts'
import { dueAfter } from './cron.ts'
import { KEEP_RULES } from './retention.ts'

const MAX_KEPT = 1_000
const MAX_DELETED_DAYS = 3_650
/** Croner also accepts dates and further fields. */
const CRON_SHAPE = /^(@[a-z]+|[\w*,/#+?-]+( [\w*,/#+?-]+){4})$/

/** The spec with its defaults. Raises INVALID_ARGUMENT with the path of the field. */
export function admitScheduleSpec(spec: ScheduleSpec): ScheduleSpec {
  const cron = admitCron(spec.cron)
  const timeZone = admitTimeZone(spec.timeZone || 'UTC')
  checkSources(spec)
  checkTarget(spec)
  checkRetention(spec)

  const { keepDeletedDays, ...rest } = spec
  return { ...rest, cron, timeZone, ...(keepDeletedDays && { keepDeletedDays }) }
}

function admitCron(text: string): string {
  const cron = text.trim().replace(/\s+/g, ' ')
  const problem = cronProblem(cron)
  if (problem) refuseField('spec.cron', `"${cron}" ${problem}`)
  return cron
}

function cronProblem(cron: string): string | undefined {
  if (!CRON_SHAPE.test(cron)) {
    return 'must have five fields (minute, hour, day, month, weekday), such as "0 2 * * *"'
  }

  try {
    return dueAfter({ cron, timeZone: 'UTC' }, 0) === undefined ? 'matches no date' : undefined
  } catch (error) {
    return `is not a cron expression: ${(error as Error).message.replace(/^Cron\w*: /, '')}`
  }
}

function admitTimeZone(timeZone: string): string {
  try {
    Intl.DateTimeFormat('en-US', { timeZone })
    return timeZone
  } catch {
    const shown = timeZone.slice(0, 80)
    refuseField('spec.time_zone', `"${shown}" is not an IANA time zone such as "Europe/Berlin"`)
  }
}

function checkSources({ action, selector, sources, sourceTenants }: ScheduleSpec): void {
  withFieldPath('spec.selector', () => parseSelector(selector))

  for (const [index, tenant] of sourceTenants.entries()) {
    withFieldPath(`spec.source_tenants[${index}]`, () => checkName('tenant', tenant))
  }

  const selects = selector !== '' || sources !== 'All' || sourceTenants.length > 0
  if (action === 'ClusterBackup' && selects) {
    refuseField('spec.selector', 'a cluster backup cannot select VMs, volumes or tenants')
  }
}

function checkTarget({ action, target }: ScheduleSpec): void {
  if (target === '') {
    if (action === 'Backup' || action === 'ClusterBackup') {
      refuseField('spec.target', 'a backup schedule needs a backup target')
    }
  } else if (action === 'Snapshot') {
    refuseField('spec.target', 'snapshots stay in their pool and have no backup target')
  } else {
    withFieldPath('spec.target', () => checkName('backup target', target))
  }
}

function checkRetention(spec: ScheduleSpec): void {
  const { keepDeletedDays: days = 0 } = spec
  if (days > MAX_DELETED_DAYS) {
    refuseField('spec.keep_deleted_days', `${days} exceeds the limit of ${MAX_DELETED_DAYS}`)
  }

  if (days > 0 && spec.action !== 'Backup') {
    refuseField('spec.keep_deleted_days', 'only backups of VMs and volumes outlive their source')
  }

  for (const rule of KEEP_RULES) {
    const path = `spec.${rule.replace('keep', 'keep_').toLowerCase()}`
    if (spec[rule] > MAX_KEPT) refuseField(path, `${spec[rule]} exceeds the limit of ${MAX_KEPT}`)

    if (spec[rule] > 0 && spec.action === 'RestoreTest') {
      refuseField(path, 'a restore test keeps nothing, so it has no retention rules')
    }
  }

  if (spec.action !== 'RestoreTest' && KEEP_RULES.every((rule) => spec[rule] === 0)) {
    refuseField('spec.keep_last', 'set at least one retention rule: last, daily, weekly or monthly')
  }
}
