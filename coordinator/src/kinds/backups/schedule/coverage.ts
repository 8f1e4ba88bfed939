/** Finds which VMs, apps and volumes have a backup, its age, and when one was last restored. */

import type { Backup, BackupCoverage, BackupSummary, Schedule } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { lastFullRead } from '../backup-job/full-read.ts'
import { isMisdated } from './clock.ts'
import { dueBefore } from './cron.ts'
import { goodBackups } from './recovery-points.ts'
import {
  allSources,
  appWithData,
  isExcluded,
  type Source,
  selectorOf,
  vmsWithDisk,
} from './sources.ts'

/** The coverage of a source, with the source. */
export type Coverage = BackupCoverage & Source

/** Without a schedule, a backup is stale at this age. Weekly backups by hand never reach it. */
export const STALE_BACKUP_MS = 8 * 24 * 3_600_000

interface Expectation {
  selects(source: Source): boolean
  isOverdue(source: Source): boolean
}

/** The age of a backup that is dated in the future is unknown. */
function newestOf(newestFirst: readonly Backup[], now: number): Backup | undefined {
  return newestFirst.find(({ meta }) => !isMisdated(meta.createdAt, now))
}

function isAvailable(state: StateView, { spec }: Backup): boolean {
  return state.table('dataBackupTarget').get(spec.target)?.status.phase === 'Ready'
}

/**
 * Returns a test for whether the schedule has been due twice since a time. A suspended schedule
 * counts too, so that a forgotten suspension is noticed.
 */
function dueTwiceSince({ meta, spec }: Schedule, now: number): (time: number) => boolean {
  // The run of the latest due time may still be in progress.
  const [, deadline = 0] = dueBefore(spec, now, 2)
  const isOlder = (time: number): boolean => time < deadline || isMisdated(time, now)
  return (time) => isOlder(meta.createdAt) && isOlder(time)
}

function expectationOf(state: StateView, schedule: Schedule, now: number): Expectation {
  const isMissed = dueTwiceSince(schedule, now)
  return {
    selects: selectorOf(state, schedule),
    isOverdue(source) {
      const newest = newestOf(goodBackups(state, source, schedule.spec.target), now)
      return isMissed((newest ?? source).meta.createdAt)
    },
  }
}

/** Whether a schedule has been due twice since the last backup of the cluster state. */
export function isStateBackupOverdue(state: StateView, now: number): boolean {
  const lastBackupAt = state.cluster.get('info')?.lastBackupAt ?? 0
  if (isMisdated(lastBackupAt, now)) return false

  return [...state.table('schedule').values()].some(
    (schedule) =>
      schedule.spec.action === 'ClusterBackup' && dueTwiceSince(schedule, now)(lastBackupAt),
  )
}

/**
 * The coverage of the sources in `visible`, which may be a tenant's view of `state`, in order of
 * subject. The disk of a VM or app is listed only if it has backups or a schedule of its own.
 */
export function backupCoverage(state: StateView, now: number, visible = state): Coverage[] {
  const expectations = [...state.table('schedule').values()]
    .filter(({ spec }) => spec.action === 'Backup')
    .map((schedule) => expectationOf(state, schedule, now))

  const rows: Coverage[] = []
  for (const source of allSources(visible)) {
    if (isExcluded(source.meta)) continue

    const good = goodBackups(state, source)
    const backups = good.filter((backup) => isAvailable(state, backup))
    const expected = expectations.filter(({ selects }) => selects(source))
    const isDisk = vmsWithDisk(state, source).length > 0 || appWithData(state, source) !== undefined
    if (good.length + expected.length === 0 && isDisk) continue

    // The current data of a disk is in the backups of its VM or app, which has its own row.
    const newestAt = newestOf(good, now)?.meta.createdAt ?? now
    const isStale = expected.length === 0 && !isDisk && now - newestAt >= STALE_BACKUP_MS

    const lastFullReadAt = latest(backups.map((backup) => lastFullRead(state, backup)))
    rows.push({
      kind: source.kind,
      subject: source.subject,
      meta: source.meta,
      tenant: source.meta.tenant ?? '',
      ...(source.specOnly && { specOnly: true }),
      backupCount: backups.length,
      ...(good.length > backups.length && { unavailableCount: good.length - backups.length }),
      ...knownTimes(
        newestOf(backups, now)?.meta.createdAt,
        latest(backups.map(({ status }) => status.restoredAt)),
      ),
      ...(lastFullReadAt !== undefined && { lastFullReadAt }),
      scheduled: expected.length > 0,
      overdue: isStale || expected.some(({ isOverdue }) => isOverdue(source)),
    })
  }

  return rows
}

/** The totals. */
export function summarizeCoverage(rows: readonly BackupCoverage[]): BackupSummary {
  const covered = rows.filter(({ backupCount }) => backupCount > 0)
  return {
    sources: rows.length,
    missing: rows.length - covered.length,
    overdue: rows.filter(({ overdue }) => overdue).length,
    untested: covered.filter(
      ({ lastRestoreAt, specOnly }) => lastRestoreAt === undefined && !specOnly,
    ).length,
    ...knownTimes(
      latest(covered.map(({ lastBackupAt }) => lastBackupAt)),
      latest(covered.map(({ lastRestoreAt }) => lastRestoreAt)),
    ),
  }
}

function knownTimes(
  lastBackupAt?: number,
  lastRestoreAt?: number,
): Pick<BackupSummary, 'lastBackupAt' | 'lastRestoreAt'> {
  return {
    ...(lastBackupAt !== undefined && { lastBackupAt }),
    ...(lastRestoreAt !== undefined && { lastRestoreAt }),
  }
}

function latest(times: readonly (number | undefined)[]): number | undefined {
  return times.reduce((newest, time) => ((time ?? 0) > (newest ?? 0) ? time : newest), undefined)
}
