/** Starts, inspects and ends jobs. A job's ID is its owner and a step, so none starts twice. */
import { type RepositoryAccess, repositoryAccess } from '@keelson/shared/backup-format'
import { formatSize } from '@keelson/shared/model'
import type { BackupTask } from '@keelson/shared/node-items'
import { copyTimeMs, type Wait } from '../../../operations/index.ts'
import { createGrouping, createTally, type Draft, type StateView } from '../../../state/index.ts'
import { derivedUid } from '../../common/compose.ts'
import { isOnline } from '../../common/lookup.ts'
import { offlineMs } from '../../storage/replica/snapshot-copies.ts'
import { accessOf, needsTargets } from './node-faults.ts'
import type { BackupJob, BackupRecord } from './records.ts'

/** Long enough for an agent upgrade or a reboot. */
export const JOB_NODE_TIMEOUT_MS = 600_000

/** A node runs only a few jobs at a time, so a job may be queued for hours. */
const QUEUE_TIME_MS = 6 * 3_600_000

/** Why `chooseNode` found none. */
export const NO_NODE = 'no online node has restic; install it with apt-get install restic'

const jobsByNode = createGrouping(({ node }: BackupJob) => node)
const countByNode = createTally(({ node }: BackupJob) => node)

function jobCount(state: StateView, node: string): number {
  return countByNode(state.table('dataBackupJob')).get(node) ?? 0
}

/** The jobs of a node. */
export function jobsOn(state: StateView, node: string): readonly BackupJob[] {
  return jobsByNode(state.table('dataBackupJob'), node)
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

/**
 * A node that can reach the target, as far as that is known: the preferred one, or else the least
 * busy. Nodes without a pool need not mount a directory, so they come last.
 */
export function chooseNode(
  state: StateView,
  target: string,
  preferred = '',
  capability = 'backupJob',
  hasRoom: (node: string) => boolean = () => true,
): string | undefined {
  function doubt(node: string): number {
    const access = accessOf(state, target, node)
    if (!needsTargets(state, node) || access?.isSeparate) return 3
    return access?.fault ? 2 : Number(access?.writeError !== undefined)
  }

  const usable = state.nodes
    .sortedIds()
    .filter(
      (one) =>
        isOnline(state, one) && state.nodes.get(one)!.status.capabilities.includes(capability),
    )
    .filter(hasRoom)

  const load = (node: string): number => (node === preferred ? -1 : jobCount(state, node))
  return usable.sort((a, b) => doubt(a) - doubt(b) || load(a) - load(b))[0]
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
    writer: spec.readOnly ? undefined : draft.get('cluster', 'info')?.clusterId,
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
    startRevision: draft.state.revision,
  })
  draft.touchNode(node)
}

/** Removes an owner's finished jobs, and cancels the others. */
export function endJobs(draft: Draft, owner: string): void {
  for (const job of jobsOf(draft.state, owner)) endJob(draft, job)
}

/** Removes a finished job, or cancels a running one. */
export function endJob(draft: Draft, job: BackupJob): void {
  draft.remove('dataBackupJob', job.id)
  if (!draft.state.nodes.has(job.node)) return

  draft.touchNode(job.node)
  const id = `cancelled/${job.uid}`
  if (job.phase === 'Pending') draft.put('dataBackupJob', id, { ...job, id, phase: 'Cancelled' })
}

/** The error of the first job that has failed. */
export function jobError(jobs: readonly BackupJob[]): string | undefined {
  const failed = jobs.find(({ phase }) => phase === 'Failed')
  return failed && `on ${failed.node}: ${failed.message}`
}

/** What an operation needs from its unfinished jobs. */
export function jobWaits(jobs: readonly BackupJob[]): readonly Wait[] {
  return jobs
    .filter(({ phase }) => phase !== 'Ready')
    .map(({ node, spec, status: { totalBytes } }) => ({
      reason: `the ${spec.task.type.toLowerCase()} job on ${node}`,
      node,
      expectedMs: totalBytes ? copyTimeMs(totalBytes) : QUEUE_TIME_MS,
    }))
}

/** The wait of an operation that cannot start a job, because deletions run alone. */
export const REPOSITORY_WAIT: Wait = {
  reason: 'its turn on the backup repository',
  expectedMs: QUEUE_TIME_MS,
}

/** Why a scan or deletion has failed. These jobs have no operation to notice a lost node. */
export function failureOf(draft: Draft, jobs: readonly BackupJob[]): string | undefined {
  const lost = jobs.find(
    ({ node, phase }) => phase !== 'Ready' && offlineMs(draft, node) > JOB_NODE_TIMEOUT_MS,
  )

  return jobError(jobs) ?? (lost && `node ${lost.node} is offline`)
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
  const rate = pending.reduce((sum, { status }) => sum + (status.bytesPerSecond ?? 0), 0)
  const left = rate > 0 ? ` at ${formatSize(rate)}/s, ${timeLeft((total - done) / rate)} left` : ''

  // A restore ends by erasing what its volume held besides.
  const activity =
    pending.length > 0 && pending.every(({ message }) => message === 'erasing') ? 'erasing' : verb

  const amount = total > 0 && `${activity} ${formatSize(done)} of ${formatSize(total)}${left}`
  return {
    progressPercent: total > 0 ? Math.min(99, Math.floor((done * 100) / total)) : 0,
    message: offline
      ? `waiting for node ${offline.node}, which is offline`
      : amount || pending[0]?.message || verb,
  }
}

function timeLeft(seconds: number): string {
  if (seconds < 120) return `${Math.ceil(seconds)} s`
  return seconds < 7_200 ? `${Math.ceil(seconds / 60)} min` : `${(seconds / 3_600).toFixed(1)} h`
}
