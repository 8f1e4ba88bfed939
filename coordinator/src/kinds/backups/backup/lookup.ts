/** Reads and updates the records of backups and targets. */
import { type BackupStatus, type BackupTarget, sameData } from '@keelson/shared/model'
import type { Claim } from '../../../operations/index.ts'
import { createGrouping, type Draft, type StateView } from '../../../state/index.ts'
import { refuseStillDeleting, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import type { BackupRecord } from '../backup-job/records.ts'

/** The target, unless it is being deleted. */
export function findTarget(state: StateView, name: string): BackupTarget {
  const target = requireFound(state.table('dataBackupTarget').get(name), 'backup-target', name)
  if (target.meta.deletionRequestedAt !== undefined) refuseStillDeleting('backup-target', name)
  return target
}

/** FAILED_PRECONDITION unless this cluster may write to the target. */
export function requireWritable(target: BackupTarget): void {
  const { name } = target.meta
  refuseReadOnly(target)

  if (target.status.otherWriter) {
    refusePrecondition(
      `another cluster writes to backup target "${name}"`,
      `if that cluster is gone: keelson backup-target take-over ${name}`,
    )
  }
}

/** FAILED_PRECONDITION for a read-only target. */
export function refuseReadOnly({ meta, spec }: BackupTarget): void {
  if (spec.readOnly) {
    refusePrecondition(
      `backup target "${meta.name}" is read-only`,
      `if no other cluster writes to it: keelson backup-target update ${meta.name} --no-read-only`,
    )
  }
}

/** A backup that can be restored or verified. */
export function findReadyBackup(state: StateView, name: string): BackupRecord {
  const backup = requireFound(state.table('dataBackup').get(name), 'backup', name)
  findTarget(state, backup.spec.target)

  if (backup.status.phase !== 'Ready') {
    refusePrecondition(
      `backup "${name}" is ${backup.status.phase}`,
      'choose a Ready one: keelson backup list',
    )
  }

  return backup
}

/** The backups in a target. Scans all backups. */
export function backupsIn(state: StateView, target: string): readonly BackupRecord[] {
  return [...state.table('dataBackup').values()].filter(({ spec }) => spec.target === target)
}

const byRepository = createGrouping<BackupRecord>(({ repository }) => repository)

/** The backups of the same source in the same target. */
export function backupsInRepository(
  state: StateView,
  backup: BackupRecord,
): readonly BackupRecord[] {
  return byRepository(state.table('dataBackup'), backup.repository).filter((one) =>
    isSameRepository(one, backup),
  )
}

/** Whether both are backups of the same source in the same target. */
export function isSameRepository(a: BackupRecord, b: BackupRecord): boolean {
  return a.spec.target === b.spec.target && a.repository === b.repository
}

/** Whether the backup is being created. */
export function isInProgress({ status }: BackupRecord): boolean {
  return status.phase === 'Pending' || status.phase === 'Running'
}

/** "backup/shop/web-monday". */
export function subjectOf({ meta }: BackupRecord): string {
  return `backup/${meta.name}`
}

/** The claim of an operation on the target of its backup. */
export function targetClaim({ meta, spec }: BackupRecord): Claim {
  return {
    subject: `backup-target/${spec.target}`,
    activity: 'reading',
    description: `it is in use for backup "${meta.name}"`,
  }
}

/** Stores a backup with changes to its status, unless that is what is stored. */
export function putBackup(
  draft: Draft,
  backup: BackupRecord,
  changes: Partial<BackupStatus> = {},
): void {
  const next = { ...backup, status: { ...backup.status, ...changes } }
  if (!sameData(next, draft.get('dataBackup', backup.meta.name))) {
    draft.put('dataBackup', backup.meta.name, next)
  }
}

/** Whether a scan has found the backup, rather than this cluster having made it. */
export function isImported({ hasNoDisks, uploads }: BackupRecord): boolean {
  return uploads.length === 0 && !hasNoDisks
}
