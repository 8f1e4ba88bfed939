/**
 * Checks access to a backup target (an S3 bucket or directory), and lists the complete backups in
 * it.
 */
import { type BackupManifest, SOURCE_REPOSITORY, sourceAccess } from '@keelson/shared/backup-format'
import type { BackupTargetAccess, BackupTask } from '@keelson/shared/node-items'
import {
  BackupError,
  isTarget,
  listTarget,
  openRepository,
  requireTarget,
} from '@keelson/shared/restic'
import { describeError } from '../../reconcile/index.ts'
import { committedBackups } from './catalog.ts'
import type { JobContext, JobResult } from './context.ts'
import { listSnapshots, readManifest, requireLayers } from './manifests.ts'

const PAGE_BACKUPS = 20
const PAGE_BYTES = 256 * 1024
const MAX_PROBLEMS = 20

/** Tests the credentials and the recovery key. */
export async function checkTarget(
  target: BackupTargetAccess,
  task: BackupTask<'Check'>,
  context: JobContext,
): Promise<JobResult> {
  const marker = openRepository(target, task.repository, context)
  if (task.create && !(await isTarget(target, context.signal))) await marker.ensure()
  await requireTarget(target, context.signal)
  await marker.snapshots()
  return { repositories: (await listRepositories(target, context)).length }
}

/** Returns one page of complete backups. A damaged repository does not hide the others. */
export async function scanTarget(
  target: BackupTargetAccess,
  task: BackupTask<'Scan'>,
  context: JobContext,
): Promise<JobResult> {
  const [lastRepository = '', lastBackup = ''] = task.after?.split('/') ?? []
  const known = new Set(task.known)
  const found: { repository: string; manifest: BackupManifest }[] = []
  const problems: string[] = []

  async function tolerate<T>(subject: string, read: () => Promise<T>): Promise<T | undefined> {
    try {
      return await read()
    } catch (error) {
      context.signal.throwIfAborted()
      if (error instanceof BackupError && error.failure === 'Unreachable') throw error
      if (problems.length < MAX_PROBLEMS) problems.push(`${subject}: ${describeError(error)}`)
      return undefined
    }
  }

  for (const name of await listRepositories(target, context)) {
    if (name < lastRepository) continue
    const repository = openRepository(target, sourceAccess(task.dataKey, name), context)
    const snapshots = (await tolerate(name, () => listSnapshots(repository))) ?? []
    for (const backup of [...committedBackups(snapshots)].sort()) {
      if (known.has(backup) || (name === lastRepository && backup <= lastBackup)) continue
      await tolerate(`${name}/${backup}`, async () => {
        const manifest = await readManifest(repository, snapshots, backup)
        await requireLayers(repository, manifest.disks)
        found.push({ repository: name, manifest })
      })
      if (found.length >= PAGE_BACKUPS || JSON.stringify(found).length >= PAGE_BYTES)
        return { found, problems, next: `${name}/${backup}` }
    }
  }
  return { found, problems }
}

async function listRepositories(
  target: BackupTargetAccess,
  { signal }: JobContext,
): Promise<string[]> {
  const names = await listTarget(target, '', signal)
  return names.filter((name) => SOURCE_REPOSITORY.test(name)).sort()
}
