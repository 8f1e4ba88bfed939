/** Stores the cluster state in a backup target, and applies a schedule's retention rules. */

import { createReadStream } from 'node:fs'
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { READ_CYCLE_MS, repositoryAccess, STATE_REPOSITORY } from '@keelson/shared/backup-format'
import { sameData } from '@keelson/shared/model'
import {
  indexStrayPacks,
  inspectRepository,
  isFailure,
  openRepository,
  pruneDespiteDamage,
  type ReachedTarget,
  type ReadDepth,
  type Repository,
  type ResticSnapshot,
  repairRepository,
  requireTarget,
} from '@keelson/shared/restic'
import type { Clock } from '@keelson/shared/runtime'
import { expiredPoints, type Retention } from '../../kinds/index.ts'
import { type Store, verifyBackup, writeBackup } from '../index.ts'
import {
  type ClusterBackup,
  completeBackups,
  fetchStateFile,
  IMAGE_FILE,
  imageFileIn,
  imagesOf,
  markComplete,
  STATE_FILE,
  tagOf,
} from './catalog.ts'
import type { ImageContent } from './image-files.ts'

/** One run of a schedule. */
export interface ClusterBackupJob
  extends Pick<ClusterBackup, 'cluster' | 'schedule' | 'runStartedAt'> {
  readonly store: Store
  readonly clock: Clock
  readonly signal: AbortSignal
  readonly target: ReachedTarget
  readonly recoveryKey: string
  readonly retention: Retention
  readonly images?: readonly ImageContent[]
}

/** Repeating a job, as after a leader change, returns the backup that it already stored. */
export async function uploadClusterBackup(job: ClusterBackupJob): Promise<ClusterBackup> {
  const repository = await prepareRepository(job)
  try {
    return await attemptUpload(repository, job, await dueRead(repository, job))
  } catch (error) {
    if (!isFailure(error, 'Damaged')) throw error

    // restic has reused a corrupt chunk. Reading all data takes such chunks out of the index.
    return attemptUpload(repository, job, 'All')
  }
}

/** Scans cannot open this repository, so each run reads what became due since the last one. */
async function dueRead(repository: Repository, job: ClusterBackupJob): Promise<ReadDepth> {
  // An unreadable snapshot fails the listing until the repair has moved it aside.
  const snapshots = await repository.snapshots().catch(() => [])
  const [last] = completeBackups(snapshots.filter((one) => isOfSchedule(one, job)))
  const to = job.clock.now()
  const from = last && last.runStartedAt <= to ? last.runStartedAt : to - READ_CYCLE_MS
  return { period: { from, to } }
}

async function attemptUpload(
  repository: Repository,
  job: ClusterBackupJob,
  depth: ReadDepth,
): Promise<ClusterBackup> {
  const damaged = await findDamaged(repository, depth)
  const all = await repository.snapshots()
  const own = all.filter((one) => isOfSchedule(one, job))
  const intact = own.filter(({ id }) => !damaged.has(id))
  const earlier = completeBackups(intact)
  const repeated = earlier.find(({ runStartedAt }) => runStartedAt === job.runStartedAt)
  const images = repeated ? [] : await storeImages(repository, job, intact)
  const newest = completeBackups(all).find(({ cluster }) => cluster === job.cluster)
  const backup = repeated ?? (await storeState(repository, job, images, newest))

  // A damaged backup displaces no good one, and stays as long as usual: its data may come back.
  const backups = [earlier, completeBackups(own)].flatMap((some) => retained(backup, some, job))
  const kept = new Set([...backups, ...images, ...imagesOf(own, backups).map(({ id }) => id)])
  const unneeded = own.filter((one) => !kept.has(tagOf(one, 'id') || one.id))
  if (unneeded.length > 0) {
    await repository.forget(unneeded.map(({ id }) => id))
    await pruneDespiteDamage(repository)
  }

  return backup
}

/** Repairs the repository, and returns the IDs of the snapshots that remain unreadable. */
async function findDamaged(repository: Repository, depth: ReadDepth): Promise<ReadonlySet<string>> {
  if (!(await repairRepository(repository, depth))) return new Set()

  let damage = await inspectRepository(repository, 'Sample')
  if (damage && (await indexStrayPacks(repository, damage))) {
    damage = await inspectRepository(repository, 'Sample')
  }

  return new Set(damage?.defects.keys())
}

/** The IDs of the backups that the retention rules keep. */
function retained(
  newest: ClusterBackup,
  others: readonly ClusterBackup[],
  job: ClusterBackupJob,
): string[] {
  const backups = [newest, ...others.filter(({ id }) => id !== newest.id)]
  const points = backups.map((one) => ({ ...one, health: 'Good' as const }))
  const expired = expiredPoints(points, job.retention, job.clock.now())
  return points.filter((point) => !expired.includes(point)).map(({ id }) => id)
}

/** Images have a tag of their own, because earlier releases would take them for failed uploads. */
function isOfSchedule(snapshot: ResticSnapshot, { cluster, schedule }: ClusterBackupJob): boolean {
  if (snapshot.file === IMAGE_FILE) return tagOf(snapshot, 'imageOf') === `${cluster}/${schedule}`
  return tagOf(snapshot, 'cluster') === cluster && tagOf(snapshot, 'schedule') === schedule
}

/** Returns their snapshot IDs. Only a file that a complete backup names is known to be whole. */
async function storeImages(
  repository: Repository,
  { cluster, images = [], schedule }: ClusterBackupJob,
  snapshots: readonly ResticSnapshot[],
): Promise<string[]> {
  const complete = completeBackups(snapshots).map(({ id }) => id)
  const stored = imagesOf(snapshots, complete)
  const ids: string[] = []
  for (const { file, read } of images) {
    const fields = Object.entries({ ...file, imageOf: `${cluster}/${schedule}` })
    const tags = fields.map(([key, value]) => `${key}=${value}`)
    const known = stored.find((one) => sameData(imageFileIn(one), file))
    const id = known?.id ?? (await repository.store(IMAGE_FILE, read(), tags))
    if (!known) await readBack(repository, id)

    ids.push(id)
  }

  return ids
}

/** restic authenticates what it reads, so this fails unless the image is stored intact. */
function readBack(repository: Repository, id: string): Promise<void> {
  const discard = new Writable({ write: (_chunk, _encoding, done) => done() })
  return pipeline(repository.read(id, IMAGE_FILE), discard)
}

async function prepareRepository(job: ClusterBackupJob): Promise<Repository> {
  const { recoveryKey, signal, target } = job
  const access = repositoryAccess(recoveryKey, STATE_REPOSITORY)
  const repository = openRepository(target, access, { signal })

  // The node of a relay checks this before each write.
  if (!target.relay) await requireTarget(target, signal)

  await repository.ensure()
  return repository
}

async function storeState(
  repository: Repository,
  job: ClusterBackupJob,
  images: readonly string[],
  previous: ClusterBackup | undefined,
): Promise<ClusterBackup> {
  const { clock, cluster, runStartedAt, schedule, store } = job
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-backup-'))
  const { path } = await writeBackup(store, join(directory.path, STATE_FILE), clock)
  await using file = createReadStream(path)
  const id = await repository.store(STATE_FILE, file, [
    `cluster=${cluster}`,
    `schedule=${schedule}`,
    ...images.map((image) => `needs=${image}`),
  ])

  await fetchStateFile(repository, id, path)

  const { clusterRevision: revision, createdAt } = await verifyBackup(path)
  const orderedAt = Math.max(createdAt, (previous?.orderedAt ?? 0) + 1)
  const backup: ClusterBackup = {
    id,
    cluster,
    schedule,
    runStartedAt,
    createdAt,
    orderedAt,
    revision,
  }

  await markComplete(repository, backup)
  return backup
}
