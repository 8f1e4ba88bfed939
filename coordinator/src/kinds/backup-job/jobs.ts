/** Starts, inspects and ends jobs. A job's ID is its owner and a step, so none starts twice. */
import { type RepositoryAccess, repositoryAccess } from '@keelson/shared/backup-format'
import { formatSize } from '@keelson/shared/model'
import type { BackupTask } from '@keelson/shared/node-items'
import { createTally, type Draft, type StateView } from '../../state/index.ts'
import { derivedUid } from '../common/compose.ts'
import { isOnline } from '../common/lookup.ts'
import { offlineMs } from '../replica/snapshot-copies.ts'
import type { BackupJob, BackupRecord } from './records.ts'

/** Long enough for an agent upgrade or a reboot. */
const OFFLINE_TIMEOUT_MS = 600_000

/** Why `chooseNode` found none. */
export const NO_NODE = 'no online node has restic; install it with apt-get install restic'

const countByNode = createTally(({ node }: BackupJob) => node)

function jobCount(state: StateView, node: string): number {
  return countByNode(state.table('dataBackupJob')).get(node) ?? 0
}

/** The jobs of a node. */
export function jobsOn(state: StateView, node: string): readonly BackupJob[] {
  if (jobCount(state, node) === 0) return []
  return [...state.table('dataBackupJob').values()].filter((job) => job.node === node)
}

/** The jobs of one target scan, backup, verification or restore. */
export function jobsOf(state: StateView, owner: string): readonly BackupJob[] {
  const table = state.table('dataBackupJob')
  return table.idsWithPrefix(`${owner}/`).map((id) => table.get(id)!)
}

/** Whether the node's agent found restic. */
export function canRunJobs(state: StateView, node: string): boolean {
  return state.nodes.get(node)?.status.capabilities.includes('backupJob') ?? false
}

/** The preferred node if it is usable, or else the least busy one. */
export function chooseNode(state: StateView, preferred = ''): string | undefined {
  const isUsable = (node: string): boolean => isOnline(state, node) && canRunJobs(state, node)
  if (isUsable(preferred)) return preferred
  const usable = state.nodes.sortedIds().filter(isUsable)
  return usable.sort((a, b) => jobCount(state, a) - jobCount(state, b))[0]
}

/** The name and password of a backup's repository, which open no other. */
export function repositoryOf(state: StateView, backup: BackupRecord): RepositoryAccess {
  const { recoveryKey } = state.table('dataBackupSecret').get(backup.spec.target)!
  return repositoryAccess(recoveryKey, backup.repository)
}

/** Starts a job with the target's present credentials and limits. */
export function startJob(
  draft: Draft,
  { id, node, target }: Pick<BackupJob, 'id' | 'node' | 'target'>,
  task: BackupTask,
): void {
  const { spec } = draft.get('dataBackupTarget', target)!
  const { accessKeyId, secretAccessKey } = draft.get('dataBackupSecret', target)!
  const access = {
    location: spec.location,
    region: spec.region,
    accessKeyId,
    secretAccessKey,
    bandwidthBytesPerSecond: spec.bandwidthBytesPerSecond,
    maxJobs: spec.maxJobsPerNode,
  }
  draft.put('dataBackupJob', id, {
    id,
    uid: derivedUid(draft.stamp.uid, id),
    node,
    target,
    spec: { target: access, task },
    phase: 'Pending',
    message: '',
    status: {},
    updatedAt: draft.stamp.now,
  })
  draft.touchNode(node)
}

/** Removes an owner's finished jobs, and cancels the others. */
export function endJobs(draft: Draft, owner: string): void {
  for (const job of jobsOf(draft.state, owner)) {
    draft.remove('dataBackupJob', job.id)
    if (!draft.state.nodes.has(job.node)) continue
    draft.touchNode(job.node)
    const id = `cancelled/${job.uid}`
    if (job.phase === 'Pending') draft.put('dataBackupJob', id, { ...job, id, phase: 'Cancelled' })
  }
}

/** Why work on a node is given up; undefined while the node is worth waiting for. */
export function nodeFailure(draft: Draft, node: string): string | undefined {
  return offlineMs(draft, node) > OFFLINE_TIMEOUT_MS ? `node ${node} is offline` : undefined
}

/** Why the first failed job has failed. */
export function failureOf(draft: Draft, jobs: readonly BackupJob[]): string | undefined {
  for (const { message, node, phase } of jobs) {
    if (phase === 'Failed') return `on ${node}: ${message}`
    const failure = phase !== 'Ready' && nodeFailure(draft, node)
    if (failure) return failure
  }
  return undefined
}

/** The progress of an operation. */
export interface Progress {
  readonly progressPercent: number
  readonly message: string
}

/** The combined progress of some jobs; `verb` is such as "uploading". */
export function progressOf(state: StateView, verb: string, jobs: readonly BackupJob[]): Progress {
  const done = jobs.reduce((sum, { status }) => sum + (status.doneBytes ?? 0), 0)
  const total = jobs.reduce((sum, { status }) => sum + (status.totalBytes ?? 0), 0)
  const pending = jobs.filter(({ phase }) => phase === 'Pending')
  const offline = pending.find(({ node }) => !isOnline(state, node))
  const amount = total > 0 && `${verb} ${formatSize(done)} of ${formatSize(total)}`
  return {
    progressPercent: total > 0 ? Math.min(99, Math.floor((done * 100) / total)) : 0,
    message: offline
      ? `waiting for node ${offline.node}, which is offline`
      : amount || pending[0]?.message || verb,
  }
}

/** Updates a running operation, unless nothing has changed. */
export function recordProgress(draft: Draft, name: string, progress: Progress): void {
  const operation = draft.get('operation', name)!
  const { message } = progress
  const progressPercent = Math.max(progress.progressPercent, operation.progressPercent)
  if (message !== operation.message || progressPercent !== operation.progressPercent)
    draft.put('operation', name, { ...operation, message, progressPercent })
}
