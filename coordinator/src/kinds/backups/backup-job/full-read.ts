/**
 * Spreads the reading of all of a target's data over its scans. The cursor is a time: a scan reads
 * the packs whose moment in the cycle has passed since then, so a pause loses nothing.
 */
import { READ_CYCLE_MS, type ReadPeriod } from '@keelson/shared/backup-format'
import type { StateView } from '../../../state/index.ts'
import type { BackupRecord, ReadCursor, TargetRecord } from './records.ts'
import { SCAN_INTERVAL_MS } from './target-state.ts'

/** A scan holds up deletions, and starts over if it fails, so a backlog is read in parts. */
const MAX_REGULAR_PERIOD_MS = READ_CYCLE_MS / 4

/** What a scan that starts now has to read. One that a user waits for reads the whole backlog. */
export function duePeriod(
  { meta, readCursor }: TargetRecord,
  now: number,
  isRequested: boolean,
): ReadPeriod {
  const position = readCursor?.position ?? meta.createdAt

  // After the clock was set back, nobody knows how old the earlier reads are.
  const isInFuture = position > now + SCAN_INTERVAL_MS
  const from = isInFuture ? now - READ_CYCLE_MS : Math.max(position, now - READ_CYCLE_MS)
  const to = isRequested ? now : Math.min(now, from + MAX_REGULAR_PERIOD_MS)
  return { from, to: Math.max(from, to) }
}

/** The period that has all packs. */
export function wholeCycle(now: number): ReadPeriod {
  return { from: now - READ_CYCLE_MS, to: now }
}

/** The target after a scan has read a period. */
export function withPeriodRead(
  target: TargetRecord,
  { from, to }: ReadPeriod,
  now: number,
): TargetRecord {
  const before = target.readCursor

  // A round has to be without gaps, so one that does not continue the last period starts over.
  const roundStart = before?.position === from ? before.roundStart : from
  if (to - roundStart < READ_CYCLE_MS) {
    return { ...target, readCursor: { ...before, position: to, roundStart } }
  }

  const readSince = to - from >= READ_CYCLE_MS ? to : to - READ_CYCLE_MS
  const readCursor: ReadCursor = { position: to, roundStart: to, readSince }
  return { ...target, readCursor, status: { ...target.status, fullyReadAt: now } }
}

/**
 * When all data of a backup was last read: back after its upload, by a verification, or with the
 * whole target. An incremental backup counts by its least recently read layer.
 */
export function lastFullRead(state: StateView, backup: BackupRecord): number | undefined {
  const { readAt, spec, status } = backup
  const target = state.table('dataBackupTarget').get(spec.target)

  // A round of scans may have missed the packs of a newer backup, unless they were read back.
  const isOlder = (status.completedAt ?? Infinity) <= (target?.readCursor?.readSince ?? 0)
  const withTarget = isOlder || readAt !== undefined ? target?.status.fullyReadAt : undefined
  return Math.max(readAt ?? 0, status.verifiedAt ?? 0, withTarget ?? 0) || undefined
}
