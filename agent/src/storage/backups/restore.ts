/** Restores a backed-up disk to a volume, through the reader process. */
import { KeelsonError } from '@keelson/shared/errors'
import type { BackupTargetAccess, BackupTask } from '@keelson/shared/node-items'
import type { JobContext } from './context.ts'
import { runReader } from './reader/index.ts'

/** Writes one disk of a backup to a volume, and verifies it by reading it back. */
export async function restoreDisk(
  target: BackupTargetAccess,
  { backup, disk, erasesFirst, isZeroed = false, repository, volumeUid }: BackupTask<'Restore'>,
  context: JobContext,
): Promise<void> {
  const path = context.storage.writableDevice(volumeUid)
  if (!path) throw new KeelsonError('UNAVAILABLE', 'the new volume is no longer writable')

  const work = { type: 'Write', disk, path, isZeroed: isZeroed && !erasesFirst } as const
  for await (const event of runReader({ target, repository, backup, work }, context)) {
    if (event.type === 'Progress') {
      context.onProgress(event.activity, event.doneBytes, event.totalBytes)
    }
  }
}
