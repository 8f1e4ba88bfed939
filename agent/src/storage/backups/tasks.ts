/**
 * Dispatches a backup job to the handler for its task: check, scan, upload, commit, restore, verify
 * or delete.
 */
import type { ItemSpec } from '@keelson/shared/node-items'
import { openRepository, requireTarget } from '@keelson/shared/restic'
import type { JobContext, JobResult } from './context.ts'
import { verifyBackup } from './download.ts'
import { commitBackup, deleteBackups } from './manifests.ts'
import { restoreDisk } from './restore.ts'
import { checkTarget, scanTarget } from './scan.ts'
import { uploadLayer } from './upload.ts'

/** Every task can start over after an interruption. */
export async function runTask(
  { target, task }: ItemSpec<'backupJob'>,
  context: JobContext,
): Promise<JobResult> {
  if (task.type === 'Check') return checkTarget(target, task, context)
  await requireTarget(target, context.signal)
  if (task.type === 'Scan') return scanTarget(target, task, context)
  const repository = openRepository(target, task.repository, context)
  switch (task.type) {
    case 'Upload':
      return uploadLayer(repository, task, context)
    case 'Commit':
      await commitBackup(repository, task.manifest)
      return {}
    case 'Restore':
      await restoreDisk(repository, task, context)
      return {}
    case 'Verify':
      await verifyBackup(repository, task.backup, context)
      return {}
    case 'Delete':
      await deleteBackups(repository, task)
      return {}
  }
}
