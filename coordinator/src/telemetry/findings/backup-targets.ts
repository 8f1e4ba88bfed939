/** Reports backup targets that work, but protect less than their users expect. */
import type { BackupTarget } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** Scans take 28 days to read a target, and may be late or long. */
const FULL_READ_DEADLINE_MS = 30 * 24 * 3_600_000

/** A target that was never opened is a finding of its own. */
export function backupTargetFindings(state: StateView, now: number): readonly FindingGroup[] {
  const targets = [...state.table('dataBackupTarget').values()]
  const opened = targets.filter(({ status }) => status.scannedAt !== undefined)
  return [localTargets(opened), unreadTargets(opened, now)]
}

function localTargets(targets: readonly BackupTarget[]): FindingGroup {
  const cases = targets.flatMap(({ meta, spec, status: { localTo } }) => {
    const message = `its backups would be lost with ${localTo}; back up to S3, or to a share on another computer`
    return localTo && !spec.readOnly ? { subject: `backup-target/${meta.name}`, message } : []
  })

  return {
    reason: 'BackupTargetLocal',
    urgency: 'Soon',
    one: "Backup target {} is on a node's own disk",
    many: "{} backup targets are on a node's own disk",
    // A location cannot change, so the remedy is another target.
    command: 'keelson backup-target create offsite --location /mnt/SHARE --save-key offsite.key',
    cases,
  }
}

function unreadTargets(targets: readonly BackupTarget[], now: number): FindingGroup {
  return {
    reason: 'BackupTargetReadOverdue',
    urgency: 'Soon',
    one: 'Backup target {} has not been read in full for 30 days',
    many: '{} backup targets have not been read in full for 30 days',
    command: 'keelson backup-target scan {} --read-data',
    commandOfMany: 'keelson backup-target list',
    effect: () => 'corrupt data may go unnoticed until a restore needs it',
    cases: targets
      .filter(
        ({ meta, status }) => now - (status.fullyReadAt ?? meta.createdAt) > FULL_READ_DEADLINE_MS,
      )
      .map(({ meta }) => ({ subject: `backup-target/${meta.name}` })),
  }
}
