/**
 * Tracks which backups belong to a deleted volume, VM or app. The target records that too, so that
 * a new cluster can tell a retired source from one that was lost with the old cluster.
 */
import type { ObjectMeta } from '@keelson/shared/model'
import { createTally, type Draft, type StateView } from '../../../state/index.ts'
import { backupsIn, isImported, putBackup } from '../backup/lookup.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import { requestScan } from '../backup-job/target-state.ts'

/** Backups that one transaction changes. */
const BATCH = 50
/** Lets one scan record a series of deletions. */
const SCAN_DELAY_MS = 5 * 60_000
/** Bounds the size of a job. */
const MAX_SOURCES = 5_000

const countByUid = createTally(({ meta }: { readonly meta: ObjectMeta }) => meta.uid)

/**
 * By repository, whether its source was deleted. Sources that this cluster never had are left
 * out. A VM that is restored under its own name has its UID again.
 */
function knownSources(state: StateView, backups: readonly BackupRecord[]): Map<string, boolean> {
  const sources = new Map<string, boolean>()
  const apps = state.table('managedApp')
  for (const backup of backups) {
    const { repository, spec, status } = backup
    const table = spec.volume === '' ? state.virtualMachines : state.volumes
    if (countByUid(spec.app ? apps : table).has(status.sourceUid)) sources.set(repository, false)
    else if (!isImported(backup)) sources.set(repository, true)
  }

  // A restored volume or app has a new UID, and relies on the old backups until it has its own.
  for (const { repository, spec, status } of backups) {
    const heir =
      sources.get(repository) &&
      (spec.app ? apps.get(spec.app) : state.volumes.get(spec.volume))?.meta
    if (!heir || (status.restoredAt ?? 0) < heir.createdAt) continue

    const hasOwn = backups.some(
      (one) => one.status.sourceUid === heir.uid && one.status.completedAt,
    )
    if (!hasOwn) sources.set(repository, false)
  }

  return sources
}

/** Returns whether any backup changed. */
function mark(
  draft: Draft,
  backups: readonly BackupRecord[],
  sources: ReadonlyMap<string, boolean>,
): boolean {
  const outdated = backups.filter(
    ({ repository, status }) => sources.get(repository) === (status.sourceDeletedAt === undefined),
  )

  for (const backup of outdated.slice(0, BATCH)) {
    const { sourceDeletedAt, ...status } = backup.status
    const changes = sourceDeletedAt === undefined ? { sourceDeletedAt: draft.stamp.now } : {}
    putBackup(draft, { ...backup, status }, changes)
  }

  return outdated.length > 0
}

/** What a check of the target is to record there. */
export function deletedSources(state: StateView, target: string): Record<string, boolean> {
  return Object.fromEntries(
    [...knownSources(state, backupsIn(state, target))].slice(0, MAX_SOURCES),
  )
}

/** Updates the next backups whose source is gone or back. Returns whether there were any. */
export function markDeletedSources(draft: Draft, target: string): boolean {
  const backups = backupsIn(draft.state, target)
  const hasChanged = mark(draft, backups, knownSources(draft.state, backups))
  if (hasChanged) requestScan(draft, target, SCAN_DELAY_MS)
  return hasChanged
}

/** Like `markDeletedSources`, for the deletions by other clusters that a scan has found. */
export function importDeletedSources(draft: Draft, { status, target }: BackupJob): boolean {
  const backups = backupsIn(draft.state, target)
  const known = knownSources(draft.state, backups)
  const foreign = (status.health ?? []).filter(({ repository }) => !known.has(repository))
  return mark(
    draft,
    backups,
    new Map(foreign.map((one) => [one.repository, !!one.isSourceDeleted])),
  )
}
