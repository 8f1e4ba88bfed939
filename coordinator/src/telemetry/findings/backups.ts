/** Reports overdue, missing and misdated backups, and retention that is on hold. */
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
    misdatedBackups(state, now),
    heldRetention(state),
    overdueBackups(coverage),
    missingBackups(hasTarget ? coverage : [], now),
  ]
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
