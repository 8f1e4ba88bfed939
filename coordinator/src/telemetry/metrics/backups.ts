/** Exports Prometheus metrics of VM and volume backups and their schedules. */
import type { BackupPhase, ScheduleStatus } from '@keelson/shared/model'
import { backupCoverage, type Coverage } from '../../kinds/index.ts'
import { countByPhase, type StateView } from '../../state/index.ts'
import { gauge, type Metric, type Sample } from './exposition.ts'

const PHASES: readonly BackupPhase[] = ['Pending', 'Running', 'Ready', 'Failed', 'Deleting']

const seconds = (time = 0): number => time / 1_000

/** Series for each VM and volume appear once the cluster has a backup target. */
export function backupMetrics(state: StateView, now: number): readonly Metric[] {
  const coverage = state.table('dataBackupTarget').size > 0 ? backupCoverage(state, now) : []
  const counts = countByPhase(state.table('dataBackup'))
  const perSource = (read: (row: Coverage) => number): Sample[] =>
    coverage.map((row) => ({
      labels: { source: row.subject, tenant: row.tenant },
      value: read(row),
    }))

  const perSchedule = (read: (status: ScheduleStatus) => number): Sample[] =>
    [...state.table('schedule').values()].map(({ meta, spec, status }) => ({
      labels: { schedule: meta.name, action: spec.action },
      value: read(status),
    }))

  return [
    gauge(
      'backups',
      'Number of backups of VMs and volumes by phase.',
      PHASES.map((phase) => ({ labels: { phase }, value: counts.get(phase) ?? 0 })),
    ),
    gauge(
      'backup_newest_timestamp_seconds',
      'Unix time of the newest restorable backup of the VM or volume; 0 if it has none.',
      perSource(({ lastBackupAt }) => seconds(lastBackupAt)),
    ),
    gauge(
      'backup_restored_timestamp_seconds',
      'Unix time at which a backup of the VM or volume was last restored; 0 if none was.',
      perSource(({ lastRestoreAt }) => seconds(lastRestoreAt)),
    ),
    gauge(
      'backup_target_scanned_timestamp_seconds',
      'Unix time at which the backups were last compared with the target; 0 if they never were.',
      [...state.table('dataBackupTarget').values()].map(({ meta, status }) => ({
        labels: { target: meta.name },
        value: seconds(status.scannedAt),
      })),
    ),
    gauge(
      'cluster_backup_timestamp_seconds',
      'Unix time of the last backup of the cluster state; 0 if none is known.',
      [{ value: seconds(state.cluster.get('info')?.lastBackupAt) }],
    ),
    gauge(
      'schedule_failed_sources',
      'Number of sources that failed in the last run of the schedule.',
      perSchedule(({ lastRun }) => lastRun?.failed ?? 0),
    ),
    gauge(
      'schedule_success_timestamp_seconds',
      'Unix time at which the schedule last ran without a failure; 0 if it never did.',
      perSchedule(({ lastSuccessAt }) => seconds(lastSuccessAt)),
    ),
  ]
}
