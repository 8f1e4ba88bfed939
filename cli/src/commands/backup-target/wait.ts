/** Waits for the scan of a backup target, and prints the target. */

import { type Backup, BackupTarget, BackupTargetPhase } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { plural } from '@keelson/shared/model'
import { listAll, waiterFor } from '../../noun/index.ts'
import { rowView } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'
import { backupTargetKind } from './kind.ts'

/** A scan opens every repository in the target. */
const SCAN_TIMEOUT_MS = 3_600_000

/** Waits until the target has no running scan, or is gone. */
export const waitForScan = waiterFor({
  resource: 'BackupTarget',
  kind: backupTargetKind,
  isReady: ({ status }) => !status?.scanning,
  standing: ({ status }) => ({ summary: status?.message || 'scanning', problems: [] }),
})

/** Prints a target, with `wait` after its running scan. FAILED_PRECONDITION if that fails. */
export async function printTarget(
  session: Session,
  begun: BackupTarget,
  wait: boolean,
): Promise<BackupTarget> {
  const waits = wait && begun.status?.scanning
  const timeoutMs = session.givenTimeoutMs ?? SCAN_TIMEOUT_MS
  const target = waits ? await waitForScan({ ...session, timeoutMs }, begun, 'ready') : begun
  const { meta, status } = target
  if (waits && status?.phase === BackupTargetPhase.BACKUP_TARGET_PHASE_FAILED) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `cannot open backup target "${meta?.name}": ${status.message}`,
      {
        details: [
          `to correct the location, key or credentials: keelson backup-target update ${meta?.name}`,
          `to try again: keelson backup-target scan ${meta?.name}`,
        ],
      },
    )
  }

  const json = { backupTarget: BackupTarget.toJSON(target) }
  await session.print(rowView(backupTargetKind, target, json))
  if (waits) await warnOfProblems(session, target)
  return target
}

async function warnOfProblems(session: Session, { meta, status }: BackupTarget): Promise<void> {
  if (status?.otherWriter) {
    session.progress.warn(
      `cluster ${status.otherWriter} writes to this target, so this cluster can only restore; if that cluster is gone: keelson backup-target take-over ${meta?.name}`,
    )
  }

  if (status?.localTo) {
    session.progress.warn(
      `the directory is on a disk of ${status.localTo}, so the backups would be lost with that node; use S3, or a share on another computer`,
    )
  }

  const where = [`spec.target=${meta?.name}`, 'status.damaged=true']
  const { items } = await listAll<Backup>(session, 'Backup', { where })
  if (items.length > 0) {
    session.progress.warn(
      `${plural(items.length, 'backup')} cannot be restored: keelson backup list --where status.damaged=true`,
    )
  }
}
