/** Starts the deletion of a backup. */
import { endOperation, requireNoConflict, runningOperation } from '../../../operations/index.ts'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import { endJobs } from '../backup-job/jobs.ts'
import { findTarget, putBackup, requireWritable, subjectOf } from './lookup.ts'
import { removeBackup } from './prune.ts'

/** Cancels the backup's upload or verification, and marks it for `prune.ts`. */
export function decideDeleteBackup(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteBackup'>,
): Decision {
  const backup = requireFound(state.table('dataBackup').get(name), 'backup', name)
  const draft = createDraft(state, stamp)
  if (backup.status.phase === 'Deleting') return draft.decision({ name })

  const target = state.table('dataBackupTarget').get(backup.spec.target)

  // The cluster that writes to the target may have deleted it, which leaves only the record here.
  const isGone =
    backup.status.damaged &&
    backup.defect === 'Missing' &&
    (target?.spec.readOnly || target?.status.otherWriter)

  const hasData = backup.hasData && !isGone
  if (hasData) requireWritable(findTarget(state, backup.spec.target))

  requireNoConflict(state, subjectOf(backup), 'delete', 'cannot be deleted')

  for (const kind of ['BackupCreate', 'BackupVerify'] as const) {
    const operation = runningOperation(draft, kind, subjectOf(backup))
    if (operation) endOperation(draft, operation, 'Cancelled', 'the backup was deleted')
  }

  endJobs(draft, backup.meta.uid)

  const meta = { ...backup.meta, deletionRequestedAt: stamp.now }
  putBackup(draft, { ...backup, meta }, { phase: 'Deleting', message: '' })
  draft.event('Normal', 'BackupDeleting', subjectOf(backup), 'deletion requested')
  if (!hasData) removeBackup(draft, backup)
  return draft.decision({ name })
}
