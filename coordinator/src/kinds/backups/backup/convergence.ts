/** Says why a backup is not as requested. */
import { createGrouping, type RecordTypes, type StateView } from '../../../state/index.ts'
import {
  type ConvergenceCheck,
  notReady,
  type Problem,
  SETUP_DELAY_MS,
} from '../../common/convergence.ts'
import { SCHEDULE_LABEL } from '../backup-job/records.ts'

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
