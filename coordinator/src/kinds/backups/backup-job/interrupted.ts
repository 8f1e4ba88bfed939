/**
 * Marks unfinished backups and restores as interrupted, and cancels their jobs, when the cluster
 * state is restored. They may have ended long ago: repeating them would store today's data in an
 * old backup, or overwrite a volume that has been in use since.
 */
import type { BackupRecord } from './records.ts'

/** Why such work fails. */
export const INTERRUPTED = 'the cluster state was restored while it was running'

/** A backup's, restore's or job's record as a restored cluster state gets it. */
export function markInterrupted(kind: string, record: object): object {
  if (kind === 'dataBackupJob') return { ...record, phase: 'Cancelled' }

  const isUnfinished = kind === 'dataBackup' && !(record as BackupRecord).status.completedAt
  return isUnfinished || kind === 'dataBackupRestore' ? { ...record, isInterrupted: true } : record
}
