/**
 * Lists the snapshots and backups of a VM or volume in one form, and finds those past a schedule's
 * retention.
 */

import {
  type Backup,
  backupOrder,
  flatName,
  isWithin,
  type ObjectMeta,
  type Schedule,
  type Snapshot,
  type VmSnapshot,
} from '@keelson/shared/model'
import { createGrouping, type StateView } from '../../../state/index.ts'
import { isPartial } from '../../vms/vm-snapshot/status.ts'
import { lastFullRead } from '../backup-job/full-read.ts'
import { type BackupRecord, SCHEDULE_LABEL } from '../backup-job/records.ts'
import type { ScheduleRecord } from './records.ts'
import { expiredPoints, type RecoveryPoint } from './retention.ts'
import { allSources, type Source, selectorOf } from './sources.ts'

/** A snapshot, VM snapshot or backup. */
export interface SourceRecoveryPoint extends RecoveryPoint {
  readonly meta: ObjectMeta
  /** Progress or error. */
  readonly message: string
}

const DAY_MS = 86_400_000

const backupsBySource = createGrouping<BackupRecord>(({ status }) => status.sourceUid)
const snapshotsByVm = createGrouping<VmSnapshot>(({ status }) => status.vmUid)
const snapshotsByVolume = createGrouping<Snapshot>(({ spec }) => spec.volume)

/** The complete, undamaged backups of a source, newest first. An empty target means any. */
export function goodBackups(state: StateView, { meta }: Source, target = ''): BackupRecord[] {
  return backupsBySource(state.table('dataBackup'), meta.uid)
    .filter((backup) => healthOf(backup) === 'Good' && (!target || backup.spec.target === target))
    .sort((a, b) => backupOrder(b) - backupOrder(a))
}

type Stored = Backup | Snapshot | VmSnapshot

function isVmSnapshot(record: Stored): record is VmSnapshot {
  return 'vmUid' in record.status
}

function healthOf({ status }: Stored): SourceRecoveryPoint['health'] {
  if (status.phase === 'Ready') return 'damaged' in status && status.damaged ? 'Damaged' : 'Good'
  return status.phase === 'Failed' ? 'Failed' : 'Pending'
}

function messageOf({ status }: Stored): string {
  if ('message' in status) return status.message
  return status.replicas.find(({ message }) => message !== '')?.message ?? ''
}

function recordsOf(state: StateView, { spec }: Schedule, { kind, meta }: Source): Stored[] {
  if (spec.action === 'Backup') {
    return backupsBySource(state.table('dataBackup'), meta.uid).filter(
      (backup) => backup.spec.target === spec.target,
    )
  }

  if (spec.action !== 'Snapshot') return []
  if (kind === 'vm') return snapshotsByVm(state.table('vmSnapshot'), meta.uid)
  return snapshotsByVolume(state.snapshots, meta.name).filter(({ status }) => !status.vmSnapshot)
}

/** The source's points of the kind that the schedule creates, except those being deleted. */
export function recoveryPointsOf(
  state: StateView,
  schedule: Schedule,
  source: Source,
): SourceRecoveryPoint[] {
  return recordsOf(state, schedule, source)
    .filter(({ meta }) => meta.deletionRequestedAt === undefined)
    .map((record) => ({
      meta: record.meta,
      createdAt: record.meta.createdAt,
      orderedAt: 'orderedAt' in record.status ? record.status.orderedAt : undefined,
      // The other disks of a VM snapshot that has lost one stay until it expires.
      health: isVmSnapshot(record) && isPartial(state, record) ? 'Good' : healthOf(record),
      message: messageOf(record),
    }))
}

/** The schedule's own points of a source that are outside its retention rules. */
export function expiredPointsOf(
  state: StateView,
  schedule: Schedule,
  source: Source,
  now: number,
): SourceRecoveryPoint[] {
  const label = flatName(schedule.meta.name)
  const all = recoveryPointsOf(state, schedule, source)
  const own = all.filter(({ meta }) => meta.labels[SCHEDULE_LABEL] === label)
  const damaged = all.filter(({ health }) => health === 'Damaged')

  // A target that has lost data may have more damage, so older backups stay as a fallback.
  const precedesDamage = ({ createdAt, health }: SourceRecoveryPoint): boolean =>
    health === 'Good' && damaged.some((one) => createdAt < one.createdAt)

  // While the target cannot be checked, the backups that the rules keep may be gone. One that only
  // some nodes lack is still scanned, and would fill up without retention.
  const stored = state.table('dataBackupTarget').get(schedule.spec.target)
  const isUnchecked = stored?.status.phase === 'Failed' && !stored.isScanCurrent

  const expired = expiredPoints(own, schedule.spec, now).filter(
    (point) => !precedesDamage(point) && !(isUnchecked && point.health === 'Good'),
  )
  if (expired.length === 0) return []

  const { target } = schedule.spec
  const proven = [lastTested(state, source, target), lastRead(state, source, target)]
  return expired.filter(({ meta }) => !proven.some((backup) => backup?.meta.uid === meta.uid))
}

/** The schedule's backups whose volume or VM was deleted more than `keepDeletedDays` ago. */
export function expiredOfDeletedSources(
  state: StateView,
  schedule: ScheduleRecord,
  now: number,
): Backup[] {
  const { keepDeletedDays, target } = schedule.spec
  if (!keepDeletedDays) return []

  const { name, tenant } = schedule.meta
  const deadline = now - keepDeletedDays * DAY_MS
  return [...state.table('dataBackup').values()].filter(
    ({ meta, spec, status }) =>
      meta.labels[SCHEDULE_LABEL] === flatName(name) &&
      (tenant === undefined || (!!meta.tenant && isWithin(meta.tenant, tenant))) &&
      spec.target === target &&
      status.phase !== 'Deleting' &&
      Math.max(status.sourceDeletedAt ?? Infinity, schedule.gapEndedAt ?? 0) <= deadline &&
      !status.disks.some(({ volume }) => hasNoOtherBackup(state, volume)),
  )
}

/** A disk can outlive its VM, whose backups are then its only ones. */
function hasNoOtherBackup(state: StateView, volume: string): boolean {
  const isCurrent = (backup: Backup): boolean =>
    healthOf(backup) === 'Good' &&
    backup.status.sourceDeletedAt === undefined &&
    backup.status.disks.some((disk) => disk.volume === volume)

  return state.volumes.has(volume) && ![...state.table('dataBackup').values()].some(isCurrent)
}

/** Whether a snapshot or backup may have been pinned after the restored cluster state was saved. */
export function isHeld(
  { heldBefore = 0 }: ScheduleRecord,
  { meta }: { readonly meta: ObjectMeta },
): boolean {
  return heldBefore === 'NextRun' || meta.createdAt < heldBefore
}

/** How many expired snapshots or backups the next run deletes, and how many it spares. */
export function countExpired(
  state: StateView,
  schedule: ScheduleRecord,
): { readonly expiredCount: number; readonly heldCount: number } {
  const { meta, plannedAt, status } = schedule
  const runAt = (status.currentRun ? undefined : status.nextRunAt) ?? plannedAt ?? meta.createdAt
  const sources = [...allSources(state)].filter(selectorOf(state, schedule))
  const expired = [
    ...sources.flatMap((source) => expiredPointsOf(state, schedule, source, runAt)),
    ...expiredOfDeletedSources(state, schedule, runAt),
  ]

  const heldCount = expired.filter((point) => isHeld(schedule, point)).length
  return { expiredCount: expired.length - heldCount, heldCount }
}

/** The newest backup that is known to restore, as long as a later test will replace it. */
function lastTested(state: StateView, source: Source, target: string): Backup | undefined {
  const isTested = [...state.table('schedule').values()].some(
    (other) => other.spec.action === 'RestoreTest' && selectorOf(state, other)(source),
  )
  if (!isTested) return undefined
  return goodBackups(state, source, target).find(({ status }) => status.restoredAt !== undefined)
}

/** The backup whose data was read in full most recently; of several, the newest. */
function lastRead(state: StateView, source: Source, target: string): Backup | undefined {
  const readAt = (backup: BackupRecord): number => lastFullRead(state, backup) ?? 0
  return goodBackups(state, source, target)
    .filter((backup) => readAt(backup) > 0)
    .sort((a, b) => readAt(b) - readAt(a))[0]
}
