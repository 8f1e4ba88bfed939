/** Keeps a backup open on a node, which lists and reads its files for as long as requests come. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Operation } from '@keelson/shared/model'
import { BROWSE_CAPABILITY, BROWSE_JOBS_PER_NODE } from '@keelson/shared/node-items'
import {
  endOperation,
  type OperationType,
  recordProgress,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isOnline } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import {
  chooseNode,
  endJobs,
  jobError,
  jobsOf,
  jobsOn,
  repositoryOf,
  startJob,
} from '../backup-job/jobs.ts'
import type { BackupJob, BackupRecord } from '../backup-job/records.ts'
import { recordDamage } from './damage.ts'
import { findReadyBackup, subjectOf, targetClaim } from './lookup.ts'
import { isPruning } from './prune.ts'
import { sourceOf } from './source.ts'
import { backupCreate } from './upload.ts'

/** The operation's progress once requests are answered. */
const OPEN_PERCENT = 99
/** Another node can open the backup again at once. */
const NODE_TIMEOUT_MS = 15_000

const ownerOf = ({ meta }: BackupRecord): string => `browse.${meta.uid}`

/** The job that has a backup open, or is opening it. */
export function browseJobOf(state: StateView, backup: BackupRecord): BackupJob | undefined {
  return jobsOf(state, ownerOf(backup))[0]
}

/** The state machine of an open backup. Its node ends the job when it has been idle. */
export const backupBrowse: OperationType<BackupRecord, 'Running'> = {
  ...backupCreate,
  kind: 'BackupBrowse',
  stages: { Running: { Failed: failOnError, Succeeded: finishWhenIdle, Cancelled: close } },
  claims: (backup) => [
    targetClaim(backup),
    { subject: subjectOf(backup), activity: 'reading', description: 'its files are being read' },
  ],
  waitingFor(state, backup) {
    const job = browseJobOf(state, backup)
    if (!job) return []

    const { node, status } = job
    return status.isOpen
      ? [{ reason: `the requests to ${node} to end`, node, expectedMs: Infinity }]
      : [{ reason: `${node} to open the backup`, node, expectedMs: 600_000 }]
  },
  onNodeLost: {
    Running(draft, backup, { message }) {
      close(draft, backup)
      return { action: 'fail', record: backup, message }
    },
  },
  nodeTimeoutMs: () => NODE_TIMEOUT_MS,
  advance: followJob,
}

function close(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  endJobs(draft, ownerOf(backup))
  return [backup]
}

function failOnError(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  const jobs = jobsOf(draft.state, ownerOf(backup))
  const failure = jobError(jobs)
  if (!failure) return undefined

  close(draft, backup)
  recordDamage(draft, backup, jobs)
  return [backup, failure]
}

/** A restored cluster state has the job as cancelled, or no longer at all. */
function finishWhenIdle(draft: Draft, backup: BackupRecord): StepResult<BackupRecord> {
  if (browseJobOf(draft.state, backup)?.phase === 'Pending') return undefined

  close(draft, backup)
  return [backup, 'closed']
}

function followJob(draft: Draft, backup: BackupRecord, { meta }: Operation): void {
  const job = browseJobOf(draft.state, backup)
  if (!job?.message) return

  const progressPercent = job.status.isOpen ? OPEN_PERCENT : 0
  recordProgress(draft, meta.name, { message: job.message, progressPercent })
}

/** Opens a backup, or returns the operation that has it open. */
export function decideBrowseBackup(state: StateView, command: CommandOf<'BrowseBackup'>): Decision {
  const { name, stamp } = command
  const backup = findReadyBackup(state, name)
  const draft = createDraft(state, stamp)
  const running = state.runningOperation('BackupBrowse', subjectOf(backup))
  if (running) return draft.decision({ name, operation: running.meta.name })

  if (backup.status.disks.length === 0) refusePrecondition(`backup "${name}" has no disks`)

  if (isPruning(state, backup)) {
    refusePrecondition(
      'another backup of this source is being deleted',
      'try again when it is gone',
    )
  }

  const node = makeRoom(draft, backup, command.busy ?? [])
  const operation = startOperation(draft, 'BackupBrowse', subjectOf(backup), 'opening')
  const largeSectorDisks = (sourceOf(backup).vm?.spec.disks ?? [])
    .filter(({ sectorSizeBytes }) => sectorSizeBytes === 4096)
    .map((disk) => disk.name)

  startJob(
    draft,
    { id: `${ownerOf(backup)}/browse`, node, target: backup.spec.target },
    {
      type: 'Browse',
      repository: repositoryOf(state, backup),
      backup: backup.meta.uid,
      largeSectorDisks,
    },
  )

  return draft.decision({ name, operation })
}

/**
 * Chooses the node. Each open backup has a VM there, so a tenant has one at a time and a node two.
 * The owner's oldest is closed to make room, unless it is `busy` with a download.
 */
function makeRoom(draft: Draft, backup: BackupRecord, busy: readonly string[]): string {
  const { state } = draft
  const { tenant } = backup.meta
  const capable = (node: string): boolean =>
    isOnline(state, node) && state.nodes.get(node)!.status.capabilities.includes(BROWSE_CAPABILITY)
  if (!state.nodes.sortedIds().some(capable)) {
    refusePrecondition(
      'no online node can open the files of a backup',
      'install restic and libguestfs on one: apt-get install restic guestfish libguestfs-xfs',
    )
  }

  const hasRoom = (node: string): boolean =>
    jobsOn(state, node).filter(
      ({ phase, spec }) => spec.task.type === 'Browse' && phase === 'Pending',
    ).length < BROWSE_JOBS_PER_NODE

  const own = state
    .runningOperations()
    .filter(({ kind, meta }) => kind === 'BackupBrowse' && (meta.tenant ?? '') === (tenant ?? ''))
    .sort((a, b) => a.meta.createdAt - b.meta.createdAt)

  const free = chooseNode(state, backup.spec.target, '', BROWSE_CAPABILITY, hasRoom)
  if (free && !(tenant && own.length > 0)) return free

  for (const operation of own) {
    const other = state.table('dataBackup').get(operation.subject.slice('backup/'.length))!
    const node = browseJobOf(state, other)?.node ?? ''
    if (busy.includes(other.meta.name) || !(free || capable(node))) continue

    close(draft, other)
    endOperation(draft, operation, 'Succeeded', `closed for backup "${backup.meta.name}"`)
    return free ?? node
  }

  throw new KeelsonError('RESOURCE_EXHAUSTED', 'too many backups are open', {
    details: [
      'try again when the downloads from them have ended, or they have been idle for ten minutes',
    ],
  })
}
