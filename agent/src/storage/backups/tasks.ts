/**
 * Dispatches a backup job to the handler for its task: check, scan, upload, commit, restore,
 * verify, browse, delete or relay.
 */

import type { ItemSpec } from '@keelson/shared/node-items'
import { openRepository, requireTarget } from '@keelson/shared/restic'
import { browseBackup } from './browse/index.ts'
import { checkTarget } from './check.ts'
import type { JobContext, JobResult } from './context.ts'
import { verifyBackup } from './download.ts'
import { throwWithHealth } from './health.ts'
import { commitBackup, deleteBackups } from './manifests.ts'
import { requireDurable, requireWriter, withReserve } from './markers.ts'
import { relayFiles } from './relay.ts'
import { restoreDisk } from './restore.ts'
import { scanTarget } from './scan.ts'
import { uploadLayer } from './upload.ts'

/**
 * Checks the backup target, and runs the handler for the job's task. Every task is safe to run
 * again after an interruption. Tasks that change backups first check that this cluster owns the
 * target. A restore or verify that finds damage adds the repository's health to its error.
 */
export async function runTask(
  { target, task }: ItemSpec<'backupJob'>,
  context: JobContext,
): Promise<JobResult> {
  if (task.type === 'Check') return checkTarget(target, task, context)

  await requireTarget(target, context.signal)
  if (task.type === 'Scan') return scanTarget(target, task, context)

  if (task.type === 'Relay') {
    await requireDurable(target, context)
    return relayFiles(target, context)
  }

  const repository = openRepository(target, task.repository, context)

  switch (task.type) {
    case 'Upload':
      // Refuse to store new data in a directory that would be lost with the agent's container.
      await requireDurable(target, context)
      await requireWriter(target, context)
      return uploadLayer(repository, task, context)
    case 'Commit':
      await requireWriter(target, context)
      await commitBackup(repository, task.manifest)
      return {}
    case 'Restore':
      await restoreDisk(target, task, context).catch((error) => throwWithHealth(repository, error))

      return {}
    case 'Verify':
      await verifyBackup(repository, task.backup, context).catch((error) =>
        throwWithHealth(repository, error),
      )

      return {}
    case 'Browse':
      await browseBackup(target, task, context).catch((error) => throwWithHealth(repository, error))
      return {}
    case 'Delete':
      await requireWriter(target, context)
      // restic needs space even to delete. A full target gives up its reserve file for that.
      await withReserve(target, context, () => deleteBackups(repository, task))
      return {}
  }
}
