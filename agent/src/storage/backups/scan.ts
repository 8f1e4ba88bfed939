/** Lists the backups in a backup target (an S3 bucket or directory) with their health. */

import { type BackupManifest, SOURCE_REPOSITORY, sourceAccess } from '@keelson/shared/backup-format'
import type { BackupTargetAccess, BackupTask, RepositoryHealth } from '@keelson/shared/node-items'
import {
  indexStrayPacks,
  isFailure,
  listTarget,
  openRepository,
  type Repository,
  requireTarget,
} from '@keelson/shared/restic'
import { describeError } from '../../reconcile/index.ts'
import { committedBackups } from './catalog.ts'
import type { JobContext, JobResult } from './context.ts'
import { healthOf, type Survey, surveyRepository } from './health.ts'
import { readManifest, requireLayers } from './manifests.ts'
import { readMarkers, requireWriter } from './markers.ts'

const PAGE_BACKUPS = 20
const PAGE_REPOSITORIES = 20
const PAGE_BYTES = 256 * 1024
const MAX_PROBLEMS = 20
/** Sorts after every backup UID. */
const REPOSITORY_END = '~'

/**
 * Lists one page of the target's complete backups that are not in `task.known`, with the health of
 * their repositories. `next` is the "<repository>/<backup>" cursor to pass as `task.after` for the
 * following page. Unreadable repositories and backups are listed in `problems` and skipped.
 */
export async function scanTarget(
  target: BackupTargetAccess,
  task: BackupTask<'Scan'>,
  context: JobContext,
): Promise<JobResult> {
  // The first page has no cursor, and '' sorts before every name.
  const [lastRepository = '', lastBackup = ''] = task.after?.split('/') ?? []
  const knownBackups = new Set(task.known)
  const found: { repository: string; manifest: BackupManifest }[] = []
  const problems: string[] = []
  const health: RepositoryHealth[] = []
  const page = { found, health, problems, ...(task.readPeriod && { hasReadPeriod: true }) }

  // Marker files name the repositories that hold the backups of a source that has been deleted.
  const deletedSources = new Set(await readMarkers(target, 'deleted-', context))
  const isPageFull = (): boolean =>
    found.length >= PAGE_BACKUPS || JSON.stringify([found, health]).length >= PAGE_BYTES

  // Set by `readOrRecordProblem` on each failure, even when `problems` is full.
  let lastError = ''

  /**
   * Returns the result of `read`. If that fails, adds the error to the scan's problems and returns
   * undefined. Throws only if the job is cancelled or the whole backup target is unavailable.
   */
  async function readOrRecordProblem<T>(
    subject: string,
    read: () => Promise<T>,
  ): Promise<T | undefined> {
    try {
      return await read()
    } catch (error) {
      context.signal.throwIfAborted()
      if (isFailure(error, 'Unreachable')) throw error

      // A target that has vanished must fail the scan instead of counting as one problem.
      await requireTarget(target, context.signal)
      lastError = describeError(error)
      if (problems.length < MAX_PROBLEMS) problems.push(`${subject}: ${lastError}`)
      return undefined
    }
  }

  /** Checks a repository for damage, and adds its health to the page. Undefined if unreadable. */
  async function surveyAndAddHealth(
    name: string,
    repository: Repository,
  ): Promise<Survey | undefined> {
    const survey = await readOrRecordProblem(name, () =>
      surveyAndReindex(repository, task, context),
    )

    // If the survey has failed, `lastError` is its error.
    const unreadable = { repository: name, intact: [], damaged: [], error: lastError }
    const repositoryHealth = survey ? healthOf(repository, survey) : unreadable
    health.push({ ...repositoryHealth, isSourceDeleted: deletedSources.has(name) })
    return survey
  }

  for (const name of await listRepositories(target, context)) {
    // Skip the repositories that earlier pages have covered. A cursor that ends in REPOSITORY_END
    // means that its own repository is covered too.
    const wasFinishedEarlier = name < lastRepository || task.after === `${name}/${REPOSITORY_END}`
    if (wasFinishedEarlier) continue

    const repository = openRepository(target, sourceAccess(task.dataKey, name), context)
    const survey = await surveyAndAddHealth(name, repository)

    const intactSnapshots = survey?.snapshots.filter(({ id }) => !survey.defects.has(id)) ?? []
    const completeBackups = [...committedBackups(survey?.snapshots ?? [])].sort()
    for (const backup of completeBackups) {
      const isOnEarlierPage = name === lastRepository && backup <= lastBackup
      if (knownBackups.has(backup) || isOnEarlierPage) continue

      await readOrRecordProblem(`${name}/${backup}`, async () => {
        const manifest = await readManifest(repository, intactSnapshots, backup)
        await requireLayers(repository, manifest.disks)
        found.push({ repository: name, manifest })
      })

      if (isPageFull()) return { ...page, next: `${name}/${backup}` }
    }

    if (isPageFull() || health.length >= PAGE_REPOSITORIES) {
      return { ...page, next: `${name}/${REPOSITORY_END}` }
    }
  }

  // A share that was unmounted during the scan must fail it, or its backups would appear lost.
  await requireTarget(target, context.signal)
  return page
}

/**
 * Checks a restic repository for damage. If its index has gaps and this cluster may write to it,
 * indexes the unindexed pack files and checks again. That recovers backups whose data still exists,
 * as after the loss of an index file.
 */
async function surveyAndReindex(
  repository: Repository,
  { readData = false, readPeriod, sampleBytes }: BackupTask<'Scan'>,
  context: JobContext,
): Promise<Survey> {
  // `readData` asks to read all data, either of every repository or of those that it lists.
  const readsAll = typeof readData === 'boolean' ? readData : readData.includes(repository.name)
  const depth = readsAll ? 'All' : { period: readPeriod, sampleBytes }

  // Retry once: a killed restic process must not make all the repository's backups unreadable.
  const survey = await surveyRepository(repository, depth).catch((error) => {
    if (!isFailure(error, 'Other')) throw error
    return surveyRepository(repository, depth)
  })

  const isReadOnly = !repository.target.writer
  if (!survey.hasIndexGaps || isReadOnly) return survey

  try {
    await requireWriter(repository.target, context)
    const wasReindexed = await indexStrayPacks(repository, survey)
    if (!wasReindexed) return survey
  } catch (err) {
    context.log.debug({ err }, 'cannot rebuild the index')
    return survey
  }

  return surveyRepository(repository, depth)
}

/** The names of the repositories of volumes and VMs, in order. */
export async function listRepositories(
  target: BackupTargetAccess,
  { signal }: JobContext,
): Promise<string[]> {
  const rootDirectory = ''
  const names = await listTarget(target, rootDirectory, signal)
  return names.filter((name) => SOURCE_REPOSITORY.test(name)).sort()
}
