/** Orders backups in a way that a wrong clock cannot disturb. */
import type { Backup } from '../../gen/model/backup.ts'

/** Larger for a backup that was taken later, even if its date is earlier. */
export function backupOrder({ meta, status }: Pick<Backup, 'meta' | 'status'>): number {
  return status.orderedAt ?? meta.createdAt
}
