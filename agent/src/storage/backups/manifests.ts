/**
 * Writes and reads the manifests that mark backups as complete in a restic repository, and deletes
 * backups from it.
 */
import { text } from 'node:stream/consumers'
import {
  type BackupManifest,
  type ManifestDisk,
  parseManifest,
} from '@keelson/shared/backup-format'
import { isCode } from '@keelson/shared/errors'
import type { BackupTask } from '@keelson/shared/node-items'
import {
  BackupError,
  isFailure,
  pruneDespiteDamage,
  type Repository,
  type ResticSnapshot,
  repairRepository,
  withoutCaching,
} from '@keelson/shared/restic'
import { backupOf, committedBackups, MANIFEST_FILE, planDeletion, tagsFor } from './catalog.ts'

/** Stores the manifest, which makes the backup complete. */
export async function commitBackup(
  repository: Repository,
  manifest: BackupManifest,
): Promise<void> {
  await requireLayers(repository, manifest.disks)
  await repository.ensure()

  // Each disk is a chain of qcow2 layers. Tag the manifest as needing the newest layer of each, so
  // that deleting other backups keeps those chains.
  const topLayers = manifest.disks.flatMap(({ layers }) => layers.slice(-1))
  const tags = [
    `name=${manifest.name}`,
    `source=${manifest.source}`,
    ...tagsFor(manifest.uid, topLayers),
  ]

  const json = `${JSON.stringify(manifest, undefined, 2)}\n`
  const id = await withoutCaching(repository, () =>
    repository.store(MANIFEST_FILE, [Buffer.from(json)], tags),
  )

  // restic authenticates what it reads, so this fails unless the target has stored it intact.
  await text(repository.read(id, MANIFEST_FILE)).catch((error) => discard(repository, id, error))
}

/**
 * Rethrows the error of reading a new snapshot back. A damaged one is forgotten, because it would
 * keep deletions from freeing space. If another job's lock prevents that, it goes with its backup.
 */
export async function discard(repository: Repository, id: string, error: unknown): Promise<never> {
  if (!isFailure(error, 'Damaged')) throw error

  await repository.forget([id]).catch(() => undefined)
  throw new BackupError(
    'Damaged',
    'the backup target does not return the data that it was sent; check its disks',
    {
      details: error.details,
    },
  )
}

/**
 * Throws a `Damaged` error if the restic repository lacks any layer of the disks. A layer is one
 * qcow2 image in a disk's chain of full and incremental backups. No layer's data is read.
 */
export async function requireLayers(
  repository: Pick<Repository, 'snapshotIds'>,
  disks: readonly ManifestDisk[],
): Promise<void> {
  const storedIds = await repository.snapshotIds()
  for (const { layers, name } of disks) {
    const index = layers.findIndex(({ id }) => !storedIds.has(id))
    if (index >= 0) {
      throw new BackupError(
        'Damaged',
        `layer ${index} of disk "${name}" is missing from the target`,
      )
    }
  }
}

/** The snapshots of a repository; empty if the repository does not exist. */
export async function listSnapshots(repository: Repository): Promise<ResticSnapshot[]> {
  return (await repository.snapshotIds()).size === 0 ? [] : repository.snapshots()
}

/** Reads a backup's newest intact manifest. An interrupted commit can leave a truncated one. */
export async function readManifest(
  repository: Pick<Repository, 'read'>,
  snapshots: readonly ResticSnapshot[],
  backup: string,
): Promise<BackupManifest> {
  const manifestsOldestFirst = snapshots.filter(
    (snapshot) => snapshot.file === MANIFEST_FILE && backupOf(snapshot) === backup,
  )

  let failure = new BackupError('Damaged', "the backup's manifest is missing from the target")
  for (const { id } of manifestsOldestFirst.toReversed()) {
    try {
      return parseManifest(await text(repository.read(id, MANIFEST_FILE)))
    } catch (error) {
      if (!isCode(error, 'DATA_LOSS')) throw error

      failure = new BackupError('Damaged', error.message, { details: error.details })
    }
  }

  throw failure
}

/**
 * Deletes backups and frees their space. With `partialOnly`, deletes only those that were never
 * completed with a manifest. Safe to repeat after an interruption.
 */
export async function deleteBackups(
  repository: Repository,
  { backups, partialOnly }: BackupTask<'Delete'>,
): Promise<void> {
  if (!(await repository.exists())) return

  const snapshots = await listSnapshots(repository)

  // restic's listing omits snapshots that it cannot read. The layers that such a snapshot needs
  // would look unused and be deleted. So try a repair, and refuse to go on if one stays unreadable.
  const readableIds = new Set(snapshots.map(({ id }) => id))
  const findUnreadable = async (): Promise<string | undefined> =>
    [...(await repository.snapshotIds())].find((id) => !readableIds.has(id))
  if (await findUnreadable()) await repairRepository(repository, 'Sample')

  const unreadableId = await findUnreadable()
  if (unreadableId !== undefined) {
    throw new BackupError(
      'Other',
      `nothing was deleted, because restic snapshot ${unreadableId.slice(0, 8)} is unreadable; run "restic check"`,
    )
  }

  const backupsToKeep = partialOnly ? committedBackups(snapshots) : new Set<string>()
  const backupsToDelete = backups.filter((backup) => !backupsToKeep.has(backup))
  for (const ids of planDeletion(snapshots, backupsToDelete)) await repository.forget(ids)
  await pruneDespiteDamage(repository)
}
