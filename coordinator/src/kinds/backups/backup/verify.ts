/** Verifies a backup by reading all its full and incremental data, and records damage. */
import type { Operation } from '@keelson/shared/model'
import {
  endOperation,
  type OperationType,
  recordProgress,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  chooseNode,
  endJobs,
  jobError,
  jobsOf,
  jobWaits,
  NO_NODE,
  progressOf,
  REPOSITORY_WAIT,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import type { BackupRecord } from '../backup-job/records.ts'
import { recordDamage } from './damage.ts'
import { findReadyBackup, putBackup, subjectOf } from './lookup.ts'
import { isPruning } from './prune.ts'
import { backupCreate } from './upload.ts'

/** The state machine of a backup verification. */
export const backupVerify: OperationType<BackupRecord, 'Running'> = {
  ...backupCreate,
  kind: 'BackupVerify',
  stages: { Running: { Failed: failOnError, Succeeded: finishWhenVerified, Cancelled: cancel } },
  claims: (backup, state) => [
    ...backupCreate.claims(backup, state),
    {
      subject: subjectOf(backup),
      activity: 'verifying-backup',
      description: 'it is being verified',
    },
  ],
  waitingFor: (state, { meta }) => [...jobWaits(jobsOf(state, meta.uid)), REPOSITORY_WAIT],
  onNodeLost: {
    Running(draft, backup, { message }) {
      endJobs(draft, backup.meta.uid)
      return { action: 'fail', record: backup, message }
    },
  },
  advance: advanceVerify,
}

function failOnError(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  const jobs = jobsOf(draft.state, backup.meta.uid)
  const failure = jobError(jobs)
  if (!failure) return undefined

  endJobs(draft, backup.meta.uid)
  recordDamage(draft, backup, jobs)
  return [backup, failure]
}

function finishWhenVerified(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  if (jobsOf(draft.state, backup.meta.uid)[0]?.phase !== 'Ready') return undefined

  endJobs(draft, backup.meta.uid)
  putBackup(draft, backup, { verifiedAt: draft.stamp.now, damaged: false, message: '' })
  return [backup, 'all checksums match']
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

function advanceVerify(draft: Draft, backup: BackupRecord, operation: Operation): void {
  const jobs = jobsOf(draft.state, backup.meta.uid)
  if (jobs.length === 0) startVerify(draft, backup, operation)
  else recordProgress(draft, operation.meta.name, progressOf(draft.state, 'verifying', jobs))
}

function startVerify(draft: Draft, backup: BackupRecord, operation: Operation): void {
  const { state } = draft
  const { meta, spec, status } = backup
  if (isPruning(state, backup)) return

  const node = chooseNode(state, spec.target, status.disks[0]?.node)
  if (!node) return endOperation(draft, operation, 'Failed', NO_NODE)

  const job = { id: `${meta.uid}/verify`, node, target: spec.target }
  startJob(draft, job, {
    type: 'Verify',
    repository: repositoryOf(state, backup),
    backup: meta.uid,
  })
}
