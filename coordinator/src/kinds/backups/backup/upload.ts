/**
 * The steps of a backup: wait for the snapshots, upload a layer of each disk, commit the manifest.
 * Each step follows from stored records, so a new leader continues where the last one stopped.
 */

import { formatSize, type Operation, subjectName } from '@keelson/shared/model'
import type { BackupTask } from '@keelson/shared/node-items'
import {
  copyTimeMs,
  endOperation,
  type OperationType,
  recordProgress,
  type StepResult,
  type Wait,
} from '../../../operations/index.ts'
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { copyOn } from '../../storage/replica/snapshot-copies.ts'
import { writerNodes } from '../../storage/snapshot/consistency-group.ts'
import { lastFullRead } from '../backup-job/full-read.ts'
import { INTERRUPTED } from '../backup-job/interrupted.ts'
import {
  chooseNode,
  endJobs,
  JOB_NODE_TIMEOUT_MS,
  jobError,
  jobsOf,
  jobWaits,
  progressOf,
  REPOSITORY_WAIT,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import { accessOf } from '../backup-job/node-faults.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import { appFailover } from './app-source.ts'
import { baseOf, endChain, markAsBase } from './base.ts'
import { hasCorruption, recordUploadChecks } from './damage.ts'
import { backupsInRepository, putBackup, targetClaim } from './lookup.ts'
import { manifestOf, summarize } from './manifest.ts'
import { preemptionReason } from './preemption.ts'
import { isPruning } from './prune.ts'
import { quotaFailure, uploadBytes } from './quota.ts'

/** A pending snapshot blocks moves and later backups, but a full copy can take hours. */
const SNAPSHOT_TIMEOUT_HOURS = 6

/** The state machine of a backup. */
export const backupCreate: OperationType<BackupRecord, 'Running'> = {
  kind: 'BackupCreate',
  find: (draft, operation) => draft.get('dataBackup', subjectName(operation)),
  put: putBackup,
  stageOf: () => 'Running',
  stages: {
    Running: {
      Failed: failOnError,
      Succeeded: finishWhenCommitted,
      Cancelled: (draft, backup) => abandon(draft, backup, 'cancelled'),
    },
  },
  // Its snapshots claim the volumes while they are taken.
  claims: (backup) => [targetClaim(backup)],
  waitingFor,
  onNodeLost: {
    Running(draft, backup, { message }) {
      abandon(draft, backup, message)
      return { action: 'fail', record: backup, message }
    },
  },
  nodeTimeoutMs: () => JOB_NODE_TIMEOUT_MS,
  advance: advanceUpload,
}

function waitingFor(state: StateView, backup: BackupRecord): readonly Wait[] {
  const unstarted = backup.status.disks
    .filter((_, index) => !state.table('dataBackupJob').has(jobId(backup, index)))
    .map(
      ({ node, sizeBytes, volume }): Wait =>
        backup.status.phase === 'Pending'
          ? {
              reason: `the snapshot of volume "${volume}"`,
              node,
              expectedMs: copyTimeMs(sizeBytes),
            }
          : { ...REPOSITORY_WAIT, node },
    )

  return [...jobWaits(jobsOf(state, backup.meta.uid)), ...unstarted, REPOSITORY_WAIT]
}

function failOnError(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  // The deletion of the source also fails the snapshot, but counts as a cancellation.
  if (!backup.isInterrupted && preemptionReason(draft, backup)) return undefined

  const jobs = jobsOf(draft.state, backup.meta.uid)
  const failure = backup.isInterrupted
    ? INTERRUPTED
    : (jobError(jobs) ??
      separateTarget(draft.state, backup) ??
      snapshotFailure(draft, backup) ??
      appFailover(draft.state, backup) ??
      quotaFailure(draft.state, backup, jobs))

  return failure ? abandon(draft, backup, failure) : undefined
}

/** No other node would find what this one stores. */
function separateTarget(state: StateView, { spec, status }: BackupRecord): string | undefined {
  for (const { node } of status.disks) {
    const access = accessOf(state, spec.target, node)
    if (access?.isSeparate) return `on ${node}: ${access.fault}`
  }

  return undefined
}

function abandon(draft: Draft, backup: BackupRecord, message: string): StepResult<BackupRecord> {
  endJobs(draft, backup.meta.uid)

  // If the base was the cause, the next attempt must not fail in the same way.
  const isDamaged = jobsOf(draft.state, backup.meta.uid).some(
    ({ status }) => status.failure === 'Damaged',
  )
  if (isDamaged) endChain(draft, backup)

  putBackup(draft, backup, { phase: 'Failed', message })
  return [backup, message]
}

/** Starts the jobs that are due, and reports their progress. */
function advanceUpload(draft: Draft, backup: BackupRecord, operation: Operation): void {
  const { state } = draft
  const jobs = jobsOf(state, backup.meta.uid)
  const commit = draft.get('dataBackupJob', jobId(backup, 'commit'))
  const reason = preemptionReason(draft, backup)
  if (reason) {
    abandon(draft, backup, reason)
    return endOperation(draft, operation, 'Cancelled', reason)
  }

  const areTaken = backup.uploads.every(
    ({ snapshot }) => state.snapshots.get(snapshot)?.status.phase === 'Ready',
  )
  if (backup.status.phase === 'Pending' && !areTaken) return

  if (isPruning(state, backup)) {
    return putBackup(draft, backup, { phase: 'Running', message: 'waiting for a deletion' })
  }

  // The new jobs repair the repository first.
  if (mayReuseCorruption(state, backup)) return endJobs(draft, backup.meta.uid)

  const uploaded = backup.uploads.flatMap((_, index) => finishedUpload(draft, backup, index) ?? [])
  if (uploaded.length < backup.uploads.length) startUploads(draft, backup, uploaded.length > 0)
  else if (!commit) startCommit(draft, backup, uploaded)

  const progress = progressOf(state, isReadingBack(jobs) ? 'reading back' : 'uploading', jobs)
  recordProgress(draft, operation.meta.name, progress)

  const charged = { ...backup, hasData: true, chargedBytes: uploadBytes(jobs) }
  putBackup(draft, charged, { phase: 'Running', message: progress.message })
}

/** Whether corruption was found in the repository after an upload had started. */
function mayReuseCorruption(state: StateView, backup: BackupRecord): boolean {
  const isUnaware = ({ spec: { task } }: BackupJob): boolean =>
    task.type === 'Upload' && !task.readData

  return jobsOf(state, backup.meta.uid).some(isUnaware) && hasCorruption(state, backup)
}

function isReadingBack(jobs: readonly BackupJob[]): boolean {
  const pending = jobs.filter(({ phase }) => phase === 'Pending')
  return pending.length > 0 && pending.every(({ message }) => message === 'reading back')
}

function jobId({ meta }: BackupRecord, step: number | 'commit'): string {
  return `${meta.uid}/${step}`
}

function finishedUpload(draft: Draft, backup: BackupRecord, index: number): BackupJob | undefined {
  const job = draft.get('dataBackupJob', jobId(backup, index))
  return job?.phase === 'Ready' && job.status.layers ? job : undefined
}

function snapshotFailure(draft: Draft, backup: BackupRecord): string | undefined {
  for (const [index, upload] of backup.uploads.entries()) {
    if (finishedUpload(draft, backup, index)) continue

    const { node, volume } = backup.status.disks[index]!
    const snapshot = draft.get('snapshot', upload.snapshot)
    const copy = snapshot && copyOn(snapshot, node)
    const failed = `the snapshot of volume "${volume}" failed`
    if (!copy) {
      const taking = draft.get('operation', upload.snapshotOperation)
      return `${failed}: ${taking && taking.phase !== 'Succeeded' ? taking.message : 'it was lost'}`
    }

    const deadline = backup.meta.createdAt + SNAPSHOT_TIMEOUT_HOURS * 3_600_000
    const isAwaited = backup.status.phase === 'Pending' && snapshot.status.phase !== 'Ready'
    if (isAwaited && draft.stamp.now >= deadline) {
      return `${failed} on ${node} after ${SNAPSHOT_TIMEOUT_HOURS} hours: ${copy.message || 'timed out'}`
    }

    // The volume cannot fail over while its snapshot is pending.
    const isPrimary = writerNodes(draft.get('volume', volume)!).includes(node)
    if (isAwaited && isPrimary && !isOnline(draft.state, node)) {
      return `${failed}: node ${node} is offline`
    }

    if (copy.phase === 'Failed') return `${failed} on ${node}: ${copy.message}`
  }

  return undefined
}

function startUploads(draft: Draft, backup: BackupRecord, hasUploaded: boolean): void {
  const { disks } = backup.status
  for (const [index, { node, sizeBytes }] of disks.entries()) {
    const id = jobId(backup, index)
    if (draft.get('dataBackupJob', id)) continue

    const base = uploadBase(draft, backup, index)
    // Two nodes must not initialize the repository at the same time.
    if (!base && !hasUploaded && node !== disks[0]!.node) continue

    const task: BackupTask = {
      type: 'Upload',
      repository: repositoryOf(draft.state, backup),
      backup: backup.meta.uid,
      snapshotUid: draft.get('snapshot', backup.uploads[index]!.snapshot)!.meta.uid,
      sizeBytes,
      base,
      readData: backup.spec.full || hasCorruption(draft.state, backup),
    }

    startJob(draft, { id, node, target: backup.spec.target }, task)
  }
}

function uploadBase(
  { state }: Draft,
  backup: BackupRecord,
  index: number,
): BackupTask<'Upload'>['base'] {
  const { node, volume } = backup.status.disks[index]!
  const base = baseOf(state, state.volumes.get(volume)!, backup)
  if (backup.spec.full || !base?.layers || base.node !== node) return undefined

  const { meta, status } = base.snapshot
  return { snapshotUid: meta.uid, sizeBytes: status.sizeBytes, layers: base.layers }
}

function startCommit(draft: Draft, backup: BackupRecord, uploaded: readonly BackupJob[]): void {
  const node = chooseNode(draft.state, backup.spec.target, uploaded[0]?.node) ?? uploaded[0]?.node
  if (node === undefined) return

  const chains = uploaded.map(({ status }) => status.layers!)
  const repository = repositoryOf(draft.state, backup)
  const job = { id: jobId(backup, 'commit'), node, target: backup.spec.target }
  startJob(draft, job, { type: 'Commit', repository, manifest: manifestOf(backup, chains) })
}

function finishWhenCommitted(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  if (draft.get('dataBackupJob', jobId(backup, 'commit'))?.phase !== 'Ready') return undefined
  if (mayReuseCorruption(draft.state, backup)) return undefined

  const uploaded = backup.uploads.flatMap((_, index) => finishedUpload(draft, backup, index) ?? [])
  const disks = uploaded.map(({ status }, index) => ({
    ...backup.status.disks[index]!,
    ...summarize(status.layers!),
  }))

  const uploads = uploaded.map(({ status }, index) => ({
    ...backup.uploads[index]!,
    ...(status.canBeBase && { layers: status.layers }),
  }))

  endJobs(draft, backup.meta.uid)
  recordUploadChecks(draft, backup, uploaded)

  for (const { layers, snapshot } of uploads) {
    if (layers) markAsBase(draft, snapshot)
  }

  const completedAt = draft.stamp.now
  const readAt = readTime(draft, backup, uploaded)
  putBackup(
    draft,
    { ...backup, uploads, ...(readAt !== undefined && { readAt }) },
    { phase: 'Ready', message: '', disks, completedAt },
  )

  const bytes = disks.reduce((sum, { layerBytes }) => sum + layerBytes, 0)
  return [backup, `backed up ${backup.hasNoDisks ? 'its spec and passwords' : formatSize(bytes)}`]
}

/** The `readAt` of a backup that has just been uploaded. */
function readTime(
  { stamp, state }: Draft,
  backup: BackupRecord,
  uploaded: readonly BackupJob[],
): number | undefined {
  if (!uploaded.every(({ status }) => status.isReadBack)) return undefined

  const times = uploaded.map(({ status }) => {
    const below = status.layers!.at(-2)
    if (!below) return stamp.now

    const base = backupsInRepository(state, backup).find(({ uploads }) =>
      uploads.some(({ layers }) => layers?.at(-1)?.id === below.id),
    )

    return (base && lastFullRead(state, base)) ?? 0
  })

  return backup.hasNoDisks ? stamp.now : Math.min(...times)
}
