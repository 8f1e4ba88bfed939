/** Reports missing, stale, overdue and misdated backups, and retention that is on hold. */
import {
  backupCoverage,
  type Coverage,
  countExpired,
  isMisdated,
  isStateBackupOverdue,
  STALE_BACKUP_MS,
} from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { backupTargetFindings } from './backup-targets.ts'
import type { FindingCase } from './cases.ts'
import type { FindingGroup } from './finding-group.ts'

const DAY_MS = 24 * 3_600_000
/** Time for the owner of a new cluster, VM or volume to set up its backup. */
const GRACE_MS = DAY_MS

/** The backups of the cluster state, and of each VM and volume that does not opt out. */
export function backupFindings(state: StateView, now: number): readonly FindingGroup[] {
  const coverage = backupCoverage(state, now)
  return [
    oldStateBackup(state, now),
    misdatedBackups(state, now),
    heldRetention(state),
    overdueBackups(coverage),
    staleBackups(coverage),
    missingBackups(state, coverage, now),
    ...backupTargetFindings(state, now),
  ]
}

function oldStateBackup(state: StateView, now: number): FindingGroup {
  const { createdAt = now, lastBackupAt } = state.cluster.get('info') ?? {}
  const ageMs = now - (lastBackupAt ?? createdAt)
  const isOld = ageMs >= (lastBackupAt === undefined ? GRACE_MS : STALE_BACKUP_MS)
  const isOverdue = isStateBackupOverdue(state, now)

  const whenOld =
    lastBackupAt === undefined
      ? 'The cluster state has no backup'
      : `The cluster state has had no backup for ${Math.floor(ageMs / DAY_MS)} days`

  return {
    reason: 'BackupOld',
    urgency: 'Soon',
    one: isOld ? whenOld : 'The scheduled backup of the cluster state is overdue',
    many: '',
    command: isOverdue ? 'keelson schedule list' : 'keelson cluster backup create keelson.backup',
    effect: () => 'without a backup, losing the store loses the cluster state',
    cases: isOld || isOverdue ? [{ subject: 'cluster/backup', since: lastBackupAt }] : [],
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

function overdueBackups(coverage: readonly Coverage[]): FindingGroup {
  return {
    reason: 'BackupOverdue',
    urgency: 'Soon',
    one: 'The scheduled backup of {} is overdue',
    many: 'The scheduled backups of {} VMs and volumes are overdue',
    command: 'keelson backup status --at-risk',
    effect: () => 'a restore would lose more recent data than the schedule allows',
    cases: coverage.filter(({ overdue, scheduled }) => overdue && scheduled).map(caseOf),
  }
}

function staleBackups(coverage: readonly Coverage[]): FindingGroup {
  return {
    reason: 'BackupStale',
    urgency: 'Soon',
    one: '{} has no backup schedule, and its last backup is over a week old',
    many: '{} VMs and volumes have no backup schedule, and their last backups are over a week old',
    command: 'keelson backup status --at-risk',
    effect: () => `a restore would lose all newer data; ${remedy('a backup schedule')}`,
    cases: coverage.filter(({ overdue, scheduled }) => overdue && !scheduled).map(caseOf),
  }
}

function missingBackups(
  state: StateView,
  coverage: readonly Coverage[],
  now: number,
): FindingGroup {
  // An overdue source and a failed target have findings of their own.
  const isMissing = ({ backupCount, meta, overdue, scheduled, unavailableCount }: Coverage) =>
    backupCount === 0 &&
    !unavailableCount &&
    !overdue &&
    now - meta.createdAt > (scheduled ? STALE_BACKUP_MS : GRACE_MS)

  const hasTarget = state.table('dataBackupTarget').size > 0
  const lacking = hasTarget ? 'a backup schedule' : 'a backup target and a schedule'
  return {
    reason: 'BackupMissing',
    urgency: 'Soon',
    one: '{} has no backup',
    many: '{} VMs and volumes have no backup',
    command: 'keelson backup status --at-risk',
    effect: () =>
      `replicas and snapshots do not survive the loss of the cluster; ${remedy(lacking)}`,
    cases: coverage.filter(isMissing).map(caseOf),
  }
}

function remedy(lacking: string): string {
  return `create ${lacking}, or opt out with the label keelson.io/no-backup=true`
}

function caseOf({ subject }: Coverage): FindingCase {
  return { subject, name: subject }
}
