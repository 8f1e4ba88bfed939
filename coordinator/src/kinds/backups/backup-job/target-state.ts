/** Updates a target's status with what jobs learn about it, and decides when it is scanned. */
import { compact } from '@keelson/shared/hardware'
import { type BackupTargetStatus, sameData } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import type { BackupJob, TargetRecord } from './records.ts'

/** The time between regular scans. */
export const SCAN_INTERVAL_MS = 6 * 3_600_000

/** The time until a scan that follows a failure. */
export const RETRY_MS = 5 * 60_000

type StatusChanges = {
  readonly [K in keyof BackupTargetStatus]?: BackupTargetStatus[K] | undefined
}

/** Changes a target's status. An undefined value removes its field. */
export function putTargetStatus(draft: Draft, name: string, changes: StatusChanges): void {
  const target = draft.get('dataBackupTarget', name)!
  const status = compact({ ...target.status, ...changes }) as BackupTargetStatus
  const next = { ...target, status }
  if (!sameData(next, target)) draft.put('dataBackupTarget', name, next)
}

function dueTime({ nextScanAt, status }: TargetRecord): number {
  return nextScanAt ?? (status.scannedAt ?? 0) + SCAN_INTERVAL_MS
}

/** A target that has never been opened waits for its administrator instead. */
export function isScanDue(target: TargetRecord, now: number): boolean {
  const waitMs = dueTime(target) - now
  // A longer wait means that the clock was set back.
  return target.status.scannedAt !== undefined && (waitMs <= 0 || waitMs > SCAN_INTERVAL_MS)
}

/** Brings the next scan forward. It reads all data of the repository `suspect`. */
export function requestScan(draft: Draft, name: string, delayMs = 0, suspect?: string): void {
  const target = draft.get('dataBackupTarget', name)!
  draft.put('dataBackupTarget', name, {
    ...target,
    nextScanAt: Math.min(dueTime(target), draft.stamp.now + delayMs),
    ...(suspect && { suspects: [...new Set(target.suspects).add(suspect)] }),
  })
}

/** Marks a target as one that cannot be opened, and plans the next attempt. */
export function failTarget(draft: Draft, name: string, message: string): void {
  if (draft.get('dataBackupTarget', name)!.status.phase !== 'Failed') {
    draft.event('Warning', 'BackupTargetFailed', `backup-target/${name}`, message)
  }

  putTargetStatus(draft, name, { phase: 'Failed', message })
  requestScan(draft, name, RETRY_MS)
}

/** Takes in a node's report on a job. Scans evaluate their own jobs. */
export function recordJobResult(draft: Draft, job: BackupJob): void {
  const { node, phase, status, target: name } = job
  const { type } = job.spec.task
  const before = draft.get('dataBackupTarget', name)?.status
  if (!before || phase === 'Pending' || type === 'Check' || type === 'Scan') return

  const message = `on ${node}: ${job.message}`
  const isWrite = type !== 'Restore' && type !== 'Verify'
  if (status.failure === 'Unreachable') return failTarget(draft, name, message)

  if (isWrite && (status.failure === 'Full' || status.failure === 'Denied')) {
    putTargetStatus(draft, name, { writeError: message, otherWriter: status.otherWriter })
  }

  // Only a scan can tell whether the fault is in one repository or in the whole target.
  const isDoubtful =
    status.failure === 'WrongKey' ||
    status.failure === 'Denied' ||
    (isWrite && status.failure === 'Damaged')
  if (isDoubtful) requestScan(draft, name, type === 'Delete' ? RETRY_MS : 0)
  if (phase !== 'Ready') return
  if (type === 'Commit') putTargetStatus(draft, name, { writeError: undefined })
  if (type === 'Delete' && before.writeError) requestScan(draft, name, RETRY_MS)
  if (before.phase !== 'Failed') return

  putTargetStatus(draft, name, { phase: 'Ready', message: '' })
  requestScan(draft, name)
}
