/**
 * Lists the snapshots and backups of a VM or volume in one form, and finds those past a schedule's
 * retention.
 */
import {
  type Backup,
  flatName,
  type ObjectMeta,
  type Schedule,
  type Snapshot,
  type VmSnapshot,
} from '@keelson/shared/model'
import { createGrouping, type StateView } from '../../../state/index.ts'
import { SCHEDULE_LABEL } from '../backup-job/records.ts'
import { expiredPoints, type RecoveryPoint } from './retention.ts'
import { type Source, selectorOf } from './sources.ts'

/** A snapshot, VM snapshot or backup. */
export interface SourceRecoveryPoint extends RecoveryPoint {
  readonly meta: ObjectMeta
  /** Progress or error. */
  readonly message: string
}

const backupsBySource = createGrouping<Backup>(({ status }) => status.sourceUid)
const snapshotsByVm = createGrouping<VmSnapshot>(({ status }) => status.vmUid)
const snapshotsByVolume = createGrouping<Snapshot>(({ spec }) => spec.volume)

/** The restorable backups of a source, newest first. An empty target means any. */
export function goodBackups(state: StateView, { meta }: Source, target = ''): Backup[] {
  return backupsBySource(state.table('dataBackup'), meta.uid)
    .filter((backup) => healthOf(backup) === 'Good' && (!target || backup.spec.target === target))
    .sort((a, b) => b.meta.createdAt - a.meta.createdAt)
}

type Stored = Backup | Snapshot | VmSnapshot

function healthOf({ status }: Stored): SourceRecoveryPoint['health'] {
  if (status.phase === 'Ready') return 'damaged' in status && status.damaged ? 'Damaged' : 'Good'
  return status.phase === 'Failed' ? 'Failed' : 'Pending'
}

function messageOf({ status }: Stored): string {
  if ('message' in status) return status.message
  return status.replicas.find(({ message }) => message !== '')?.message ?? ''
}

function recordsOf(state: StateView, { spec }: Schedule, { kind, meta }: Source): Stored[] {
  if (spec.action === 'Backup')
    return backupsBySource(state.table('dataBackup'), meta.uid).filter(
      (backup) => backup.spec.target === spec.target,
    )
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
      health: healthOf(record),
      message: messageOf(record),
    }))
}

/** The schedule's own points of a source that are outside its retention rules. */
export function expiredPointsOf(
  state: StateView,
  schedule: Schedule,
  source: Source,
): SourceRecoveryPoint[] {
  const label = flatName(schedule.meta.name)
  const all = recoveryPointsOf(state, schedule, source)
  const own = all.filter(({ meta }) => meta.labels[SCHEDULE_LABEL] === label)
  const damaged = all.filter(({ health }) => health === 'Damaged')
  // Later backups, even full ones, may reuse damaged data, so they cannot replace earlier ones.
  const precedesDamage = ({ createdAt, health }: SourceRecoveryPoint): boolean =>
    health === 'Good' && damaged.some((one) => createdAt < one.createdAt)
  const expired = expiredPoints(own, schedule.spec).filter((point) => !precedesDamage(point))
  if (expired.length === 0) return []
  const tested = lastTested(state, source, schedule.spec.target)
  return expired.filter(({ meta }) => meta.uid !== tested?.meta.uid)
}

/** The newest backup that is known to restore, as long as a later test will replace it. */
function lastTested(state: StateView, source: Source, target: string): Backup | undefined {
  const isTested = [...state.table('schedule').values()].some(
    (other) => other.spec.action === 'RestoreTest' && selectorOf(state, other)(source),
  )
  if (!isTested) return undefined
  return goodBackups(state, source, target).find(({ status }) => status.restoredAt !== undefined)
}
