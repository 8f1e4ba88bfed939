/** Checks a node's access to a backup target (an S3 bucket or directory). */
import type { BackupTargetAccess, BackupTask } from '@keelson/shared/node-items'
import {
  isFailure,
  isLocalDirectory,
  isTarget,
  openRepository,
  requireTarget,
} from '@keelson/shared/restic'
import { describeError } from '../../reconcile/index.ts'
import { type JobContext, JobError, type JobResult } from './context.ts'
import {
  claimTarget,
  renewToken,
  requireDurable,
  requireToken,
  setMarkers,
  testWrite,
} from './markers.ts'
import { listRepositories } from './scan.ts'

/**
 * Tests a backup target's credentials and recovery key, initializing the target if requested, and
 * counts its repositories. Unless the target is read-only, also registers this cluster as its
 * writer and tests a write. A refused write is returned as `writeError`, because restores still
 * work.
 */
export async function checkTarget(
  target: BackupTargetAccess,
  task: BackupTask<'Check'>,
  context: JobContext,
): Promise<JobResult> {
  // A directory or bucket counts as an initialized target once it has this restic repository.
  const markerRepository = openRepository(target, task.repository, context)
  if (task.create && !(await isTarget(target, context.signal))) {
    await requireDurable(target, context)
    await markerRepository.ensure()
  }

  await requireTarget(target, context.signal)

  // The listing fails if the recovery key is wrong.
  await markerRepository.snapshots()
  if (task.token && !task.newToken) await requireToken(target, task.token, context)

  const opened: JobResult = {
    repositories: (await listRepositories(target, context)).length,
    isLocal: await isLocalDirectory(target, context.signal),
  }

  // A read-only target has no writer.
  const { writer: clusterId } = target
  if (!clusterId) return opened

  try {
    await requireDurable(target, context)
    await claimTarget(target, clusterId, task.takeOver ?? false, context)

    // Note on the target which repositories hold backups of a source that has been deleted.
    await setMarkers(target, 'deleted-', Object.entries(task.deletedSources ?? {}), context)
    await testWrite(target, context)
    if (task.newToken) await renewToken(target, task.newToken, task.token, context)

    return { ...opened, token: task.newToken }
  } catch (error) {
    if (!isFailure(error, 'Denied', 'Full', 'Other')) throw error

    const result = error instanceof JobError ? error.result : {}
    return { ...result, ...opened, writeError: describeError(error) }
  }
}
