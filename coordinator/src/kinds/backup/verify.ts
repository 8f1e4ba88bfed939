/** Verifies a backup by reading all its layers, and records damage. */
import type { Operation } from '@keelson/shared/model'
import {
  elsewhere,
  endOperation,
  type OperationType,
  type StepResult,
  startOperation,
} from '../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import {
  chooseNode,
  endJobs,
  failureOf,
  jobsOf,
  NO_NODE,
  progressOf,
  recordProgress,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { endChain } from './base.ts'
import { findReadyBackup, putBackup, subjectOf } from './lookup.ts'
import { isPruning } from './prune.ts'
import { backupCreate } from './upload.ts'

/** The backup controller takes the other steps. */
export const backupVerify: OperationType<BackupRecord, 'Running'> = {
  ...backupCreate,
  kind: 'BackupVerify',
  stages: { Running: { Succeeded: elsewhere, Failed: elsewhere, Cancelled: cancel } },
}

function cancel(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  endJobs(draft, backup.meta.uid)
  return [backup]
}

/** Starts a verification, or returns the running one. */
export function decideVerifyBackup(
  state: StateView,
  { name, stamp }: CommandOf<'VerifyBackup'>,
): Decision {
  const backup = findReadyBackup(state, name)
  const draft = createDraft(state, stamp)
  const running = state.runningOperation('BackupVerify', subjectOf(backup))
  if (running) return draft.decision({ name, operation: running.meta.name })
  const operation = startOperation(draft, 'BackupVerify', subjectOf(backup), 'verifying')
  advanceVerify(draft, backup, draft.get('operation', operation)!)
  return draft.decision({ name, operation })
}

/** Takes the next step of a verification, if one is due. */
export function advanceVerify(draft: Draft, backup: BackupRecord, operation: Operation): void {
  const { stamp, state } = draft
  const jobs = jobsOf(state, backup.meta.uid)
  if (jobs.length === 0) return startVerify(draft, backup, operation)
  const failure = failureOf(draft, jobs)
  if (!failure && jobs[0]!.phase !== 'Ready')
    return recordProgress(draft, operation.meta.name, progressOf(state, 'verifying', jobs))
  endJobs(draft, backup.meta.uid)
  if (failure) recordDamage(draft, backup, jobs)
  else putBackup(draft, backup, { verifiedAt: stamp.now, damaged: false, message: '' })
  endOperation(draft, operation, failure ? 'Failed' : 'Succeeded', failure ?? 'all checksums match')
}

function startVerify(draft: Draft, backup: BackupRecord, operation: Operation): void {
  const { state } = draft
  const { meta, spec, status } = backup
  if (isPruning(state, backup)) return
  const node = chooseNode(state, status.disks[0]?.node)
  if (!node) return endOperation(draft, operation, 'Failed', NO_NODE)
  const job = { id: `${meta.uid}/verify`, node, target: spec.target }
  startJob(draft, job, {
    type: 'Verify',
    repository: repositoryOf(state, backup),
    backup: meta.uid,
  })
}

/** Marks the backup if a job found it damaged. An unreachable target says nothing about it. */
export function recordDamage(draft: Draft, backup: BackupRecord, jobs: readonly BackupJob[]): void {
  const job = jobs.find(({ status }) => status.failure === 'Damaged')
  if (!job) return
  const message = `${job.message}; repair repository ${backup.repository}, or new backups may reuse its damaged data`
  putBackup(draft, backup, { damaged: true, message })
  endChain(draft, backup)
  draft.event('Warning', 'BackupDamaged', subjectOf(backup), message)
}
