/** Stores the state of the cluster or of Kubernetes in a backup target, and applies retention. */

import { createReadStream } from 'node:fs'
import { mkdtempDisposable, open } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Writable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { READ_CYCLE_MS, repositoryAccess, STATE_REPOSITORY } from '@keelson/shared/backup-format'
import { KeelsonError } from '@keelson/shared/errors'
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
  type BackupFiles,
  type ClusterBackup,
  completeBackups,
  fetchBackupFile,
  IMAGE_FILE,
  imageFileIn,
  imagesOf,
  KUBERNETES,
  markComplete,
  STATE,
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

/** A job with what it stores. */
interface Upload extends ClusterBackupJob {
  readonly files: BackupFiles
  /** Stores the backup's file with these tags, and reads it back. */
  storeFile(repository: Repository, tags: readonly string[]): Promise<StoredFile>
}

type StoredFile = Pick<ClusterBackup, 'createdAt' | 'id' | 'revision'>

/** A server takes a snapshot every hour. */
const MAX_SNAPSHOT_AGE_MS = 3 * 3_600_000

/** Repeating a job, as after a leader change, returns the backup that it already stored. */
export function uploadClusterBackup(job: ClusterBackupJob): Promise<ClusterBackup> {
  return upload({ ...job, files: STATE, storeFile: (...args) => storeState(job, ...args) })
}

/**
 * The same for the snapshot of Kubernetes' etcd at `path`, which has a retention of its own. Raises
 * FAILED_PRECONDITION if it is missing or old.
 */
export async function uploadKubernetesBackup(
  job: ClusterBackupJob,
  path: string,
): Promise<ClusterBackup> {
  await using snapshot = await open(path).catch((cause) => {
    throw new KeelsonError('FAILED_PRECONDITION', `the leader cannot read ${path}`, { cause })
  })

  // Copies of an old snapshot would displace the backups that differ from it.
  const createdAt = Math.round((await snapshot.stat()).mtimeMs)
  if (job.clock.now() - createdAt > MAX_SNAPSHOT_AGE_MS) {
    const message = `the leader's ${path} is from ${new Date(createdAt).toISOString()}`
    throw new KeelsonError('FAILED_PRECONDITION', message)
  }

  return await upload({
    ...job,
    schedule: `${job.schedule}/kubernetes`,
    images: [],
    files: KUBERNETES,
    async storeFile(repository, tags) {
      const content = snapshot.createReadStream({ start: 0, autoClose: false })
      const id = await repository.store(KUBERNETES.file, content, tags)
      await readBack(repository, id, KUBERNETES.file)
      return { id, createdAt, revision: 0 }
    },
  })
}

async function upload(job: Upload): Promise<ClusterBackup> {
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
async function dueRead(repository: Repository, job: Upload): Promise<ReadDepth> {
  // An unreadable snapshot fails the listing until the repair has moved it aside.
  const snapshots = await repository.snapshots().catch(() => [])
  const [last] = completeBackups(
    snapshots.filter((one) => isOfSchedule(one, job)),
    job.files,
  )

  const to = job.clock.now()
  const from = last && last.runStartedAt <= to ? last.runStartedAt : to - READ_CYCLE_MS
  return { period: { from, to } }
}

async function attemptUpload(
  repository: Repository,
  job: Upload,
  depth: ReadDepth,
): Promise<ClusterBackup> {
  const damaged = await findDamaged(repository, depth)
  const all = await repository.snapshots()
  const own = all.filter((one) => isOfSchedule(one, job))
  const intact = own.filter(({ id }) => !damaged.has(id))
  const earlier = completeBackups(intact, job.files)
  const repeated = earlier.find(({ runStartedAt }) => runStartedAt === job.runStartedAt)
  const images = repeated ? [] : await storeImages(repository, job, intact)
  const newest = completeBackups(all, job.files).find(({ cluster }) => cluster === job.cluster)
  const backup = repeated ?? (await storeBackup(repository, job, images, newest))

  // A damaged backup displaces no good one, and stays as long as usual: its data may come back.
  const backups = [earlier, completeBackups(own, job.files)].flatMap((some) =>
    retained(backup, some, job),
  )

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
  const complete = completeBackups(snapshots, STATE).map(({ id }) => id)
  const stored = imagesOf(snapshots, complete)
  const ids: string[] = []
  for (const { file, read } of images) {
    const fields = Object.entries({ ...file, imageOf: `${cluster}/${schedule}` })
    const tags = fields.map(([key, value]) => `${key}=${value}`)
    const known = stored.find((one) => sameData(imageFileIn(one), file))
    const id = known?.id ?? (await repository.store(IMAGE_FILE, read(), tags))
    if (!known) await readBack(repository, id, IMAGE_FILE)

    ids.push(id)
  }

  return ids
}

/** restic authenticates what it reads, so this fails unless the file is stored intact. */
function readBack(repository: Repository, id: string, file: string): Promise<void> {
  const discard = new Writable({ write: (_chunk, _encoding, done) => done() })
  return pipeline(repository.read(id, file), discard)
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

async function storeBackup(
  repository: Repository,
  { cluster, files, runStartedAt, schedule, storeFile }: Upload,
  images: readonly string[],
  previous: ClusterBackup | undefined,
): Promise<ClusterBackup> {
  const stored = await storeFile(repository, [
    `cluster=${cluster}`,
    `schedule=${schedule}`,
    ...images.map((image) => `needs=${image}`),
  ])

  const orderedAt = Math.max(stored.createdAt, (previous?.orderedAt ?? 0) + 1)
  const backup: ClusterBackup = { ...stored, cluster, schedule, runStartedAt, orderedAt }
  await markComplete(repository, backup, files)
  return backup
}

async function storeState(
  { clock, store }: ClusterBackupJob,
  repository: Repository,
  tags: readonly string[],
): Promise<StoredFile> {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'keelson-backup-'))
  const { path } = await writeBackup(store, join(directory.path, STATE_FILE), clock)
  await using file = createReadStream(path)
  const id = await repository.store(STATE_FILE, file, tags)

  await fetchBackupFile(repository, id, STATE, path)

  const { clusterRevision: revision, createdAt } = await verifyBackup(path)
  return { id, createdAt, revision }
}
