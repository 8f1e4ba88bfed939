/** Convergence of backups, their targets and schedules. */
import { createGrouping, type RecordTypes, type StateView } from '../../state/index.ts'
import { SCHEDULE_LABEL } from '../backups/backup-job/records.ts'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
  TRANSFER_DELAY_MS,
} from './divergence.ts'

type Backup = RecordTypes['dataBackup']

const DAMAGED: Problem = {
  reason: 'BackupDamaged',
  urgency: 'Now',
  one: 'Backup {} is damaged',
  many: '{} backups are damaged',
  commandOfMany: 'keelson backup list --where status.damaged=true',
}
const BACKUP_NOT_READY = notReady('BackupNotReady', 'backup')

const backupsOfSource = createGrouping(({ status }: Backup) => status.sourceUid)

/** A backup is as requested when it can be restored. */
export const backupCheck: ConvergenceCheck<Backup> = {
  title: 'backup',
  isSettled: ({ status }) => status.phase === 'Ready' && !status.damaged,
  divergences(backup, state) {
    const { meta, spec, status } = backup
    if (status.phase === 'Ready') {
      const message =
        'it cannot be restored, and can keep deletions from freeing space; create a new backup, then bring its data back or delete it'
      return [{ problem: DAMAGED, message }]
    }

    // A schedule reports its own runs.
    if (SCHEDULE_LABEL in meta.labels || isSuperseded(state, backup)) return []
    return [
      {
        problem: BACKUP_NOT_READY,
        message: status.message || `it is ${status.phase}`,
        delayMs: SETUP_DELAY_MS,
        causes: [`backup-target/${spec.target}`],
      },
    ]
  },
}

function isSuperseded(state: StateView, { meta, status }: Backup): boolean {
  return backupsOfSource(state.table('dataBackup'), status.sourceUid).some(
    (other) => other.status.phase === 'Ready' && other.meta.createdAt > meta.createdAt,
  )
}

const TARGET_FAILED: Problem = {
  reason: 'BackupTargetFailed',
  urgency: 'Soon',
  one: 'Backup target {} has failed its check',
  many: '{} backup targets have failed their check',
  command: 'keelson backup-target scan {}',
}
const TARGET_UNWRITABLE: Problem = {
  reason: 'BackupTargetUnwritable',
  urgency: 'Soon',
  one: 'Backup target {} cannot be written',
  many: '{} backup targets cannot be written',
}
const TARGET_NOT_READY = notReady('BackupTargetNotReady', 'backup target')

/** A target is as requested when a node has opened it, and the last write has not failed. */
export const backupTargetCheck: ConvergenceCheck<RecordTypes['dataBackupTarget']> = {
  title: 'backup target',
  divergences({ status: { message, phase, writeError } }) {
    if (phase === 'Failed') return [{ problem: TARGET_FAILED, message }]
    if (phase === 'Pending') {
      return [{ problem: TARGET_NOT_READY, message, delayMs: TRANSFER_DELAY_MS }]
    }
    return writeError ? [{ problem: TARGET_UNWRITABLE, message: writeError }] : []
  },
}

const SCHEDULE_FAILED: Problem = {
  reason: 'ScheduleFailed',
  urgency: 'Soon',
  one: 'The last run of schedule {} failed',
  many: 'The last runs of {} schedules failed',
}

/** A schedule is as requested unless its last run failed. */
export const scheduleCheck: ConvergenceCheck<RecordTypes['schedule']> = {
  title: 'schedule',
  divergences({ spec, status: { lastRun } }) {
    const failure = lastRun?.failures[0]
    if (!failure) return []

    return [
      {
        problem: SCHEDULE_FAILED,
        message: `${failure.subject}: ${failure.message}`,
        since: lastRun.finishedAt,
        causes: [`backup-target/${spec.target}`],
      },
    ]
  },
}
