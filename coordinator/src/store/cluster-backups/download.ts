/** Reads cluster backups from a target, without a running cluster. */

import { readFile } from 'node:fs/promises'
import {
  parseRecoveryKey,
  parseS3Credentials,
  repositoryAccess,
  STATE_REPOSITORY,
} from '@keelson/shared/backup-format'
import { KeelsonError } from '@keelson/shared/errors'
import { openRepository, type Repository, type ResticSnapshot } from '@keelson/shared/restic'
import { decodeText } from '@keelson/shared/text'
import type { TargetOptions } from '../../config/index.ts'
import {
  type BackupFiles,
  type ClusterBackup,
  completeBackups,
  fetchBackupFile,
  IMAGE_FILE,
  imageFileIn,
  imagesOf,
  KUBERNETES,
  STATE,
} from './catalog.ts'
import type { ImageContent } from './image-files.ts'

interface Catalog {
  readonly repository: Repository
  readonly snapshots: readonly ResticSnapshot[]
  /** Newest first, and never empty. */
  readonly backups: readonly ClusterBackup[]
}

const SHORT_ID_LENGTH = 12
const LIST_HINT = 'choose an ID from "keelson-coordinator list-backups"'

async function readSecret<T>(path: string, parse: (text: string, path: string) => T): Promise<T> {
  const bytes = await readFile(path).catch((cause) => {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${path}`, { cause })
  })

  return parse(decodeText(bytes, path), path)
}

async function openCatalog(options: TargetOptions, files: BackupFiles): Promise<Catalog> {
  const { credentialsFile, keyFile, location, region } = options
  const access = repositoryAccess(await readSecret(keyFile, parseRecoveryKey), STATE_REPOSITORY)
  const credentials = credentialsFile ? await readSecret(credentialsFile, parseS3Credentials) : {}
  const repository = openRepository({ location, region, ...credentials }, access)
  const snapshots = (await repository.exists()) ? await repository.snapshots() : []
  const backups = completeBackups(snapshots, files)
  if (backups.length > 0) return { repository, snapshots, backups }

  const subject = files === STATE ? 'the cluster state' : 'Kubernetes'
  throw new KeelsonError('NOT_FOUND', `${location} has no backup of ${subject}`, {
    details: ['check the location; only a schedule with --action cluster-backup stores one'],
  })
}

/** Prints the backups of the cluster state, and then those of Kubernetes, newest first. */
export async function printClusterBackups(
  options: TargetOptions,
  print: (line: string) => void,
): Promise<void> {
  const { backups, snapshots } = await openCatalog(options, STATE)
  const all = [...backups, ...completeBackups(snapshots, KUBERNETES)]
  const rows = all.map(({ cluster, createdAt, id, revision, schedule }) => [
    id.slice(0, SHORT_ID_LENGTH),
    new Date(createdAt).toISOString(),
    cluster,
    revision === 0 ? '-' : String(revision),
    schedule,
  ])

  const widths = [SHORT_ID_LENGTH, 24, 36, 10, 0]
  for (const row of [['ID', 'CREATED', 'CLUSTER', 'REVISION', 'SCHEDULE'], ...rows]) {
    print(row.map((cell, index) => cell.padEnd(widths[index]!)).join('  '))
  }
}

/** Writes a backup to `path`. `wanted` is "latest" or a prefix of its ID. */
export async function downloadClusterBackup(
  options: TargetOptions,
  wanted: string,
  path: string,
): Promise<ClusterBackup & { readonly images: readonly ImageContent[] }> {
  const { backups, repository, snapshots } = await openCatalog(options, STATE)
  const backup = findBackup(backups, wanted)
  await fetchBackupFile(repository, backup.id, STATE, path)
  const images = imagesOf(snapshots, [backup.id]).map((snapshot) => ({
    file: imageFileIn(snapshot),
    read: () => repository.read(snapshot.id, IMAGE_FILE),
  }))

  return { ...backup, images }
}

/** Writes a snapshot of Kubernetes' etcd to `path`. */
export async function downloadKubernetesBackup(
  options: TargetOptions,
  wanted: string,
  path: string,
): Promise<ClusterBackup> {
  const { backups, repository } = await openCatalog(options, KUBERNETES)
  const backup = findBackup(backups, wanted)
  await fetchBackupFile(repository, backup.id, KUBERNETES, path)
  return backup
}

function latestOf(backups: readonly ClusterBackup[]): ClusterBackup {
  const clusters = new Set(backups.map(({ cluster }) => cluster)).size
  if (clusters === 1) return backups[0]!
  throw new KeelsonError('INVALID_ARGUMENT', `the target has backups of ${clusters} clusters`, {
    details: [LIST_HINT],
  })
}

function findBackup(backups: readonly ClusterBackup[], prefix: string): ClusterBackup {
  if (prefix === 'latest') return latestOf(backups)

  const matches = backups.filter(({ id }) => id.startsWith(prefix))
  if (matches.length === 1) return matches[0]!
  throw new KeelsonError('INVALID_ARGUMENT', `"${prefix}" matches ${matches.length} backups`, {
    details: [LIST_HINT],
  })
}
