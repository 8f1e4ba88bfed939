/** Stores the cluster state in a backup target, and applies a schedule's retention rules. */
import { createReadStream } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { MARKER_REPOSITORY, repositoryAccess } from '@keelson/shared/backup-format'
import type { BackupTargetAccess } from '@keelson/shared/node-items'
import { BackupError, listTarget, openRepository, type Repository } from '@keelson/shared/restic'
import type { Clock } from '@keelson/shared/runtime'
import { expiredPoints, type Retention } from '../../kinds/index.ts'
import { type Store, verifyBackup, writeBackup } from '../index.ts'
import {
  type ClusterBackup,
  completeBackups,
  fetchStateFile,
  markComplete,
  STATE_FILE,
  STATE_REPOSITORY,
  tagOf,
} from './catalog.ts'

/** One run of a schedule. */
export interface ClusterBackupJob
  extends Pick<ClusterBackup, 'cluster' | 'schedule' | 'runStartedAt'> {
  readonly store: Store
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly target: BackupTargetAccess
  readonly recoveryKey: string
  readonly retention: Retention
}

/** Repeating a job, as after a leader change, returns the backup that it already stored. */
export async function uploadClusterBackup(job: ClusterBackupJob): Promise<ClusterBackup> {
  const repository = await prepareRepository(job)
  const snapshots = (await repository.snapshots()).filter(
    (one) => tagOf(one, 'cluster') === job.cluster && tagOf(one, 'schedule') === job.schedule,
  )
  const earlier = completeBackups(snapshots)
  const backup =
    earlier.find(({ runStartedAt }) => runStartedAt === job.runStartedAt) ??
    (await storeState(repository, job))
  const points = [...new Set([backup, ...earlier])].map(({ createdAt, id }) => ({
    id,
    createdAt,
    health: 'Good' as const,
  }))
  const kept = new Set(points.map(({ id }) => id))
  for (const { id } of expiredPoints(points, job.retention)) kept.delete(id)
  const unneeded = snapshots.filter((one) => !kept.has(tagOf(one, 'id') || one.id))
  if (unneeded.length > 0) {
    await repository.forget(unneeded.map(({ id }) => id))
    await repository.prune()
  }
  return backup
}

async function prepareRepository(job: ClusterBackupJob): Promise<Repository> {
  const { recoveryKey, signal, target } = job
  const access = repositoryAccess(recoveryKey, STATE_REPOSITORY)
  const repository = openRepository(target, access, { signal })
  // The coordinator does not run as root, so it cannot look inside a directory target's marker.
  if (!(await listTarget(target, '', signal)).includes(MARKER_REPOSITORY))
    throw new BackupError(
      'Unreachable',
      'the coordinator finds no backup target at its location; mount it on every coordinator, or use S3',
    )
  await repository.ensure()
  return repository
}

async function storeState(repository: Repository, job: ClusterBackupJob): Promise<ClusterBackup> {
  const { clock, cluster, runStartedAt, schedule, store } = job
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-backup-'))
  const { path } = await writeBackup(store, join(directory.path, STATE_FILE), clock)
  await using file = createReadStream(path)
  const id = await repository.store(STATE_FILE, file, [
    `cluster=${cluster}`,
    `schedule=${schedule}`,
  ])
  await fetchStateFile(repository, id, path)
  const { clusterRevision: revision, createdAt } = await verifyBackup(path)
  const backup: ClusterBackup = { id, cluster, schedule, runStartedAt, createdAt, revision }
  await markComplete(repository, backup)
  return backup
}
