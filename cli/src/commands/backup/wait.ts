/** Waits until a backup is complete or deleted. */
import { type Backup, BackupPhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { waiterFor } from '../../noun/index.ts'
import type { Session } from '../../verb/index.ts'
import { backupKind, backupPhase } from './kind.ts'

/** An upload ends by itself. A deletion is retried for as long as the target is unreachable. */
const TIMEOUT_MS = { ready: 7 * 86_400_000, gone: 600_000 } as const

const waiter = waiterFor({
  resource: 'Backup',
  kind: backupKind,
  isReady({ meta, status }) {
    if (status?.phase === BackupPhase.BACKUP_PHASE_FAILED) {
      throw new KeelsonError('ABORTED', `backup "${meta?.name}" failed: ${status.message}`, {
        details: [
          `earlier backups are intact; to remove this one: keelson backup delete ${meta?.name}`,
        ],
      })
    }

    return status?.phase === BackupPhase.BACKUP_PHASE_READY
  },
  standing: (backup) => ({
    summary: [backupPhase(backup), backup.status?.message].filter(Boolean).join(': '),
    problems: [],
  }),
})

/** Waits until the backup is complete, or gone; returns its last state. */
export function waitForBackup(
  session: Session,
  backup: Backup,
  goal: 'ready' | 'gone',
): Promise<Backup> {
  return waiter({ ...session, timeoutMs: session.givenTimeoutMs ?? TIMEOUT_MS[goal] }, backup, goal)
}
