/** Derives the status label, size and age that the backup pages show. */
import type { Backup, BackupPhase } from '@keelson/shared/model'
import { ago, bytes } from '../../format.ts'
import type { StatusLabel } from '../../status-labels.ts'

const PHASES: Readonly<Record<BackupPhase, StatusLabel>> = {
  Pending: ['work', 'Pending'],
  Running: ['work', 'Running'],
  Ready: ['ok', 'Ready'],
  Failed: ['bad', 'Failed'],
  Deleting: ['work', 'Being deleted'],
}

/** The phase of a backup, or its damage. */
export const backupState = ({ status }: Backup): StatusLabel =>
  status.damaged && status.phase === 'Ready' ? ['bad', 'Damaged'] : PHASES[status.phase]

/** The size of the volumes in a backup. */
export const backupSize = ({ status }: Backup): string =>
  bytes(status.disks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0))

/** "3 h ago", or "never". */
export const agoOrNever = (time: number | undefined): string =>
  time === undefined ? 'never' : ago(time)
