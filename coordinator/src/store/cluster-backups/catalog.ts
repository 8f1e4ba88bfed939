/**
 * Lists and fetches the cluster backups in a backup target, and marks new ones complete. Their
 * layout is a stored format. Each backup is two restic snapshots: the file of `cluster backup
 * create`, and a marker that is stored once the file has been read back. A killed upload can leave
 * a truncated file, so only files with a marker count. Image files are snapshots of their own,
 * which the backups of a schedule share. Backups of Kubernetes' etcd have the same two snapshots,
 * with other file names.
 */

import { writeFileDurably } from '@keelson/shared/exec'
import type { Repository, ResticSnapshot } from '@keelson/shared/restic'
import type { AppendedFile } from '../index.ts'

/** The name of the backup file in its snapshot. */
export const STATE_FILE = 'keelson.backup'
/** The name of an image file in its snapshot. */
export const IMAGE_FILE = 'image'

/** The names of a backup's two files. */
export interface BackupFiles {
  readonly file: string
  readonly marker: string
}

/** The files of a backup of the cluster state. */
export const STATE: BackupFiles = { file: STATE_FILE, marker: 'complete.json' }
/** The files of a backup of Kubernetes. */
export const KUBERNETES: BackupFiles = { file: 'kubernetes.snapshot', marker: 'kubernetes.json' }

/** A complete backup. Its fields are the tags of the marker. */
export interface ClusterBackup {
  /** The restic snapshot with the backup file. */
  readonly id: string
  readonly cluster: string
  readonly schedule: string
  /** Start of the schedule's run, which identifies the run. */
  readonly runStartedAt: number
  readonly createdAt: number
  /** Later than that of every earlier backup, even if the clock was set back. */
  readonly orderedAt: number
  readonly revision: number
}

/** The value of a "key=value" tag; empty if the snapshot has none. */
export function tagOf(
  { tags }: ResticSnapshot,
  key: keyof ClusterBackup | keyof AppendedFile | 'imageOf',
): string {
  return tags.find((tag) => tag.startsWith(`${key}=`))?.slice(key.length + 1) ?? ''
}

/** The complete backups among a repository's snapshots, newest first. */
export function completeBackups(
  snapshots: readonly ResticSnapshot[],
  files: BackupFiles,
): ClusterBackup[] {
  const ids = new Set(snapshots.map(({ id }) => id))
  return snapshots
    .filter((marker) => marker.file === files.marker && ids.has(tagOf(marker, 'id')))
    .map((marker) => ({
      id: tagOf(marker, 'id'),
      cluster: tagOf(marker, 'cluster'),
      schedule: tagOf(marker, 'schedule'),
      runStartedAt: Number(tagOf(marker, 'runStartedAt')),
      createdAt: Number(tagOf(marker, 'createdAt')),
      orderedAt: Number(tagOf(marker, 'orderedAt') || tagOf(marker, 'createdAt')),
      revision: Number(tagOf(marker, 'revision')),
    }))
    .sort((a, b) => b.orderedAt - a.orderedAt)
}

/** The snapshots with the image files of the backups with these IDs. */
export function imagesOf(
  snapshots: readonly ResticSnapshot[],
  backups: readonly string[],
): ResticSnapshot[] {
  const tags = new Set(
    snapshots.filter(({ id }) => backups.includes(id)).flatMap((one) => one.tags),
  )

  return snapshots.filter(({ id }) => tags.has(`needs=${id}`))
}

/** The image file in a snapshot. */
export function imageFileIn(snapshot: ResticSnapshot): AppendedFile {
  return {
    owner: tagOf(snapshot, 'owner'),
    sha256: tagOf(snapshot, 'sha256'),
    sizeBytes: Number(tagOf(snapshot, 'sizeBytes')),
  }
}

/** Stores the marker of a backup. */
export async function markComplete(
  repository: Repository,
  backup: ClusterBackup,
  { marker }: BackupFiles,
): Promise<void> {
  const tags = Object.entries(backup).map(([key, value]) => `${key}=${value}`)
  await repository.store(marker, [Buffer.from(JSON.stringify(backup))], tags)
}

/** Writes a backup's file to `path`, which appears only when it is complete. */
export function fetchBackupFile(
  repository: Repository,
  id: string,
  { file }: BackupFiles,
  path: string,
): Promise<void> {
  return writeFileDurably(path, repository.read(id, file))
}
