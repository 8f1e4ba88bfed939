/** Determines which backups of a repository can be restored. */
import type { RepositoryHealth } from '@keelson/shared/node-items'
import {
  BackupError,
  type Damage,
  inspectRepository,
  isFailure,
  type ReadDepth,
  type Repository,
  requireTarget,
} from '@keelson/shared/restic'
import { defectsOfBackups } from './catalog.ts'
import { JobError } from './context.ts'
import { LayerError } from './download.ts'
import { listSnapshots } from './manifests.ts'

/** The readable snapshots of a repository, and which of them lack data. */
export type Survey = Pick<Damage, 'snapshots' | 'defects' | 'hasIndexGaps' | 'salvage'>

/**
 * Lists a restic repository's snapshots, and finds those with missing or corrupt data. `depth` sets
 * how much data is read. A missing or empty repository gives an empty result.
 */
export async function surveyRepository(repository: Repository, depth: ReadDepth): Promise<Survey> {
  const isEmpty = (await repository.snapshotIds()).size === 0

  // The inspection returns undefined for an intact repository, and otherwise a complete survey.
  const damageSurvey = isEmpty ? undefined : await inspectRepository(repository, depth)
  const snapshots = damageSurvey?.snapshots ?? (await listSnapshots(repository))

  // Check that the backup target is still there. A share that was unmounted during the inspection
  // would otherwise be reported as lost data.
  await requireTarget(repository.target, repository.options.signal)
  return damageSurvey ?? { snapshots, defects: new Map(), hasIndexGaps: false, salvage: [] }
}

/** Sorts a repository's backups into intact and damaged ones, for the report to the coordinator. */
export function healthOf(
  { name }: Repository,
  { defects, snapshots }: Pick<Survey, 'defects' | 'snapshots'>,
): RepositoryHealth {
  const backups = [...defectsOfBackups(snapshots, defects)]
  return {
    repository: name,
    intact: backups.flatMap(([backup, defect]) => (defect ? [] : backup)),
    damaged: backups.flatMap(([backup, defect]) => (defect ? { backup, defect } : [])),
  }
}

/**
 * Rethrows the error of a job that read a backup. If data is damaged, the error also carries the
 * repository's health, because other backups may share that data.
 */
export async function throwWithHealth(repository: Repository, error: unknown): Promise<never> {
  if (!isFailure(error, 'Damaged', 'WrongKey', 'Other')) throw error

  // A missing target or repository can cause any of these failures, so check for those first.
  await requireTarget(repository.target, repository.options.signal)

  // Report a missing repository as having no backups at all.
  if (!(await repository.exists())) {
    throw new JobError(
      new BackupError('Damaged', "the backup's repository is missing from the target"),
      {
        health: [{ repository: repository.name, intact: [], damaged: [] }],
      },
    )
  }

  // The repository exists, so the other two failures say nothing about its data.
  if (error.failure !== 'Damaged') throw error

  // Look for further damage; if that fails, throw the original error. The survey reads only a
  // sample, so add the damaged layer that the job itself has found.
  const survey = await surveyRepository(repository, 'Sample').catch(() => Promise.reject(error))
  const defects = new Map(survey.defects)
  if (error instanceof LayerError && !defects.has(error.layer)) {
    defects.set(error.layer, error.defect)
  }

  throw new JobError(error, { health: [healthOf(repository, { ...survey, defects })] })
}
