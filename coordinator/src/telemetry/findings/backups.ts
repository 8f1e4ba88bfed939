/**
 * Reports damaged, overdue and missing backups of VMs and volumes, and failed backup targets and
 * schedules.
 */
import { backupCoverage, type Coverage, countExpired, isMisdated } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** Time for the owner of a new VM or volume to set up its backup. */
const GRACE_MS = 24 * 3_600_000

/** A cluster without a target or schedule is assumed to be backed up in another way. */
export function backupFindings(state: StateView, now: number): readonly FindingGroup[] {
  const hasTarget = state.table('dataBackupTarget').size > 0
  if (!hasTarget && state.table('schedule').size === 0) return []
  const coverage = backupCoverage(state, now)
  return [
    damagedBackups(state),
    failedTargets(state),
    unwritableTargets(state),
    failedSchedules(state),
    misdatedBackups(state, now),
    heldRetention(state),
    overdueBackups(coverage),
    missingBackups(hasTarget ? coverage : [], now),
  ]
}

function damagedBackups(state: StateView): FindingGroup {
  return {
    reason: 'BackupDamaged',
    urgency: 'Now',
    one: 'Backup {} is damaged',
    many: '{} backups are damaged',
    command: 'keelson backup show {}',
    commandOfMany: 'keelson backup list --where status.damaged=true',
    effect: () =>
      'it cannot be restored, and can keep deletions from freeing space; create a new backup, then bring its data back or delete it',
    cases: [...state.table('dataBackup').values()]
      .filter(({ status }) => status.damaged && status.phase === 'Ready')
      .map(({ meta }) => ({ subject: `backup/${meta.name}` })),
  }
}

function failedTargets(state: StateView): FindingGroup {
  return {
    reason: 'BackupTargetFailed',
    urgency: 'Soon',
    one: 'Backup target {} has failed its check',
    many: '{} backup targets have failed their check',
    command: 'keelson backup-target scan {}',
    commandOfMany: 'keelson backup-target list',
    cases: [...state.table('dataBackupTarget').values()]
      .filter(({ status }) => status.phase === 'Failed')
      .map(({ meta, status }) => ({
        subject: `backup-target/${meta.name}`,
        message: status.message,
      })),
  }
}

function unwritableTargets(state: StateView): FindingGroup {
  return {
    reason: 'BackupTargetUnwritable',
    urgency: 'Soon',
    one: 'Backup target {} cannot be written',
    many: '{} backup targets cannot be written',
    command: 'keelson backup-target show {}',
    commandOfMany: 'keelson backup-target list',
    cases: [...state.table('dataBackupTarget').values()].flatMap(({ meta, status }) =>
      status.phase === 'Ready' && status.writeError
        ? { subject: `backup-target/${meta.name}`, message: status.writeError }
        : [],
    ),
  }
}

function misdatedBackups(state: StateView, now: number): FindingGroup {
  const subjects = [...state.table('dataBackup').values()]
    .filter(({ meta, status }) => status.phase === 'Ready' && isMisdated(meta.createdAt, now))
    .map(({ meta }) => `backup/${meta.name}`)
  if (isMisdated(state.cluster.get('info')?.lastBackupAt ?? 0, now)) subjects.push('cluster/backup')
  return {
    reason: 'BackupMisdated',
    urgency: 'Soon',
    one: '{} is dated in the future',
    many: '{} backups are dated in the future',
    command: 'keelson backup list',
    effect: () =>
      "a coordinator's clock is or was wrong; such a backup neither counts as recent nor expires",
    cases: subjects.map((subject) => ({ subject, name: subject })),
  }
}

function heldRetention(state: StateView): FindingGroup {
  return {
    reason: 'ScheduleRetentionHeld',
    urgency: 'Soon',
    one: 'Schedule {} keeps expired snapshots or backups',
    many: '{} schedules keep expired snapshots or backups',
    command: 'keelson schedule run {} --release-held --dry-run',
    commandOfMany: 'keelson schedule list',
    effect: () =>
      'the restore of the cluster state may have undone pins; pin them again, then release the rest',
    cases: [...state.table('schedule').values()]
      .filter((schedule) => schedule.heldBefore && countExpired(state, schedule).heldCount > 0)
      .map(({ meta }) => ({ subject: `schedule/${meta.name}` })),
  }
}

function failedSchedules(state: StateView): FindingGroup {
  return {
    reason: 'ScheduleFailed',
    urgency: 'Soon',
    one: 'The last run of schedule {} failed',
    many: 'The last runs of {} schedules failed',
    command: 'keelson schedule show {}',
    commandOfMany: 'keelson schedule list',
    cases: [...state.table('schedule').values()].flatMap(({ meta, status: { lastRun } }) => {
      const failure = lastRun?.failures[0]
      if (!failure) return []
      const message = `${failure.subject}: ${failure.message}`
      return { subject: `schedule/${meta.name}`, message, since: lastRun.finishedAt }
    }),
  }
}

function overdueBackups(coverage: readonly Coverage[]): FindingGroup {
  return {
    reason: 'BackupOverdue',
    urgency: 'Soon',
    one: 'The scheduled backup of {} is overdue',
    many: 'The scheduled backups of {} VMs and volumes are overdue',
    command: 'keelson backup status --at-risk',
    effect: () => 'a restore would lose more recent data than the schedule allows',
    cases: coverage
      .filter(({ overdue }) => overdue)
      .map(({ subject }) => ({ subject, name: subject })),
  }
}

function missingBackups(coverage: readonly Coverage[], now: number): FindingGroup {
  return {
    reason: 'BackupMissing',
    urgency: 'Soon',
    one: '{} has no backup and no backup schedule',
    many: '{} VMs and volumes have no backup and no backup schedule',
    command: 'keelson backup status --at-risk',
    effect: () => 'replicas and snapshots do not survive the loss of the cluster',
    cases: coverage
      .filter(
        (row) =>
          row.backupCount === 0 &&
          !row.unavailableCount &&
          !row.scheduled &&
          now - row.meta.createdAt > GRACE_MS,
      )
      .map(({ subject }) => ({ subject, name: subject })),
  }
}
