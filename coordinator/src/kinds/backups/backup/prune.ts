/**
 * Removes the data of deleted and failed backups. One job does that for a whole repository, and
 * never overlaps with another job on it: an upload may build on layers of a deleted backup.
 */

import { createSelection, type Draft, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import {
  chooseNode,
  endJobs,
  failureOf,
  jobsOf,
  NO_NODE,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import { isSameRepository, putBackup, subjectOf } from './lookup.ts'
import { rechargeLayers } from './quota.ts'

const RETRY_MS = 60_000
/** Backups in one job. At the end, each writes its record, an event and its successor. */
const BATCH = 25

/** Whether a backup waits for the removal of its data. */
export function needsPrune({ hasData, status }: BackupRecord): boolean {
  return hasData && (status.phase === 'Deleting' || status.phase === 'Failed')
}

const unpruned = createSelection(needsPrune)

/** The owner of the job that prunes the backup's repository. */
export function pruneOwner({ repository, spec }: BackupRecord): string {
  return `prune.${spec.target}.${repository}`
}

/** Whether other jobs on the backup's repository have to wait. */
export function isPruning(state: StateView, backup: BackupRecord): boolean {
  return jobsOf(state, pruneOwner(backup)).some(({ phase }) => phase === 'Pending')
}

/** Removes the record of a backup that has no data. */
export function removeBackup(draft: Draft, backup: BackupRecord): void {
  draft.remove('dataBackup', backup.meta.name)
  draft.event('Normal', 'BackupDeleted', subjectOf(backup), `removed from ${backup.spec.target}`)
}

/** Starts, finishes or retries the job that removes this backup's data. */
export function advancePrune(draft: Draft, backup: BackupRecord): void {
  const [job] = jobsOf(draft.state, pruneOwner(backup))
  if (!job) return startPrune(draft, backup)
  if (job.phase === 'Ready') return finishPrune(draft, backup, job)

  const failure = failureOf(draft, [job])
  if (!failure) return

  explain(draft, backup, `the deletion failed and is retried: ${failure}`)
  if (Math.abs(draft.stamp.now - job.updatedAt) >= RETRY_MS) endJobs(draft, pruneOwner(backup))
}

/** A failed backup keeps the message that says why it failed. */
function explain(draft: Draft, backup: BackupRecord, message: string): void {
  if (backup.status.phase === 'Deleting') putBackup(draft, backup, { message })
}

function waitingWith(state: StateView, backup: BackupRecord): readonly BackupRecord[] {
  return unpruned(state.table('dataBackup')).filter((one) => isSameRepository(one, backup))
}

function startPrune(draft: Draft, backup: BackupRecord): void {
  const { state } = draft
  const obstacle = obstacleOf(state, backup)
  const node = !obstacle && chooseNode(state, backup.spec.target, backup.status.disks[0]?.node)
  if (!node) return explain(draft, backup, obstacle ?? NO_NODE)

  // After a restore of older cluster state, a backup that completed later looks like a failed one.
  const isPartial = ({ isInterrupted, status }: BackupRecord): boolean =>
    isInterrupted || status.phase === 'Failed'

  const partialOnly = isPartial(backup)
  const backups = waitingWith(state, backup)
    .filter((one) => isPartial(one) === partialOnly)
    .slice(0, BATCH)
    .map(({ meta }) => meta.uid)

  const job = { id: `${pruneOwner(backup)}/delete`, node, target: backup.spec.target }
  startJob(draft, job, {
    type: 'Delete',
    repository: repositoryOf(state, backup),
    backups,
    partialOnly,
  })
}

function obstacleOf(state: StateView, backup: BackupRecord): string | undefined {
  const { meta, spec, status } = state.table('dataBackupTarget').get(backup.spec.target)!
  if (spec.readOnly || meta.deletionRequestedAt !== undefined) return 'the target is not writable'
  if (status.otherWriter) return 'another cluster writes to the target'

  const isInTheWay = ({ node, phase, spec: { task }, target }: BackupJob): boolean =>
    target === meta.name &&
    task.type !== 'Relay' &&
    (task.type === 'Check' || task.type === 'Scan' || task.repository.name === backup.repository) &&
    (phase !== 'Cancelled' || isOnline(state, node))

  const isBusy = [...state.table('dataBackupJob').values()].some(isInTheWay)
  return isBusy ? 'waiting for other jobs on the backups of this source' : undefined
}

function finishPrune(draft: Draft, backup: BackupRecord, { spec: { task } }: BackupJob): void {
  endJobs(draft, pruneOwner(backup))

  for (const one of waitingWith(draft.state, backup)) {
    if (task.type !== 'Delete' || !task.backups.includes(one.meta.uid)) continue
    if (one.status.phase === 'Deleting') removeBackup(draft, one)
    else putBackup(draft, { ...one, hasData: false })
  }

  rechargeLayers(draft, backup)
}
