/** Queues, starts and cancels the backup jobs of a node. */
import { mkdir } from 'node:fs/promises'
import { assert, KeelsonError } from '@keelson/shared/errors'
import { findTool } from '@keelson/shared/exec'
import type { DesiredItem } from '@keelson/shared/model'
import {
  BROWSE_CAPABILITY,
  decodeItem,
  type ItemSpec,
  STATE_RELAY_CAPABILITY,
} from '@keelson/shared/node-items'
import { BackupError } from '@keelson/shared/restic'
import type { Timer } from '@keelson/shared/runtime'
import {
  type BatchDriver,
  type DriverContext,
  describeError,
  type NodeDriverDeps,
} from '../../reconcile/index.ts'
import { removeBrowseSockets } from './browse/index.ts'
import { type JobContext, JobError } from './context.ts'
import { type JobReport, openResultStore } from './results.ts'
import { runTask } from './tasks.ts'

type JobSpec = ItemSpec<'backupJob'>

/** What the driver needs of its node. */
export interface BackupDriverDeps extends Pick<NodeDriverDeps, 'pollStateFiles'> {
  /** Holds the results of jobs, and temporary files. */
  readonly directory: string
  readonly agentCommand: JobContext['agentCommand']
}

interface RunningJob {
  readonly spec: JobSpec
  readonly abort: AbortController
  readonly ended: Promise<void>
}

const DEFAULT_MAX_JOBS = 2
/** Limits progress reports, each of which is a transaction in the coordinator's store. */
const PROGRESS_MS = 2_000
const QUEUE_POLL_MS = 1_000
/** Only these tasks count toward the limit, so that the short ones do not wait for hours. */
const BULK_TASKS: ReadonlySet<JobSpec['task']['type']> = new Set(['Upload', 'Verify', 'Delete'])

/**
 * Whether a job must wait for the running jobs on its backup target: their number has reached the
 * limit, or one of them cannot share a repository with this job. Someone waits for a restore, so
 * restores have slots of their own, and no bulk job starts beside one.
 */
function mustWaitForOtherJobs(
  { target, task }: JobSpec,
  runningJobs: Iterable<RunningJob>,
): boolean {
  const others = [...runningJobs]
    .filter(({ spec }) => spec.target.location === target.location)
    .map(({ spec }) => spec.task)
  if (others.some((other) => conflicts(other, task))) return true

  const limit = target.maxJobs || DEFAULT_MAX_JOBS
  const restoreCount = others.filter(({ type }) => type === 'Restore').length
  if (task.type === 'Restore') return restoreCount >= limit

  const bulkCount = others.filter(({ type }) => BULK_TASKS.has(type)).length
  return BULK_TASKS.has(task.type) && (restoreCount > 0 || bulkCount >= limit)
}

/**
 * Creates the driver that queues, runs and cancels this node's backup jobs. Results are stored on
 * disk, so a finished job does not run again after an agent restart.
 */
export function createBackupDriver(
  { agentCommand, directory, pollStateFiles }: BackupDriverDeps,
  context: DriverContext,
): BatchDriver<'backupJob'> {
  const { clock, cluster, log, storage, wake } = context
  const results = openResultStore(directory)
  const reports = new Map<string, JobReport>()
  const running = new Map<string, RunningJob>()
  let hasRestic = false
  let hasGuestfish = false
  const cleanedUp = removeBrowseSockets(directory).catch(() => undefined)

  // The jobs of the desired state by UID; undefined until the first desired state arrives.
  let desiredJobs: ReadonlyMap<string, DesiredItem> | undefined

  // Set while a job is waiting. `wake` makes the reconciler call `apply`, which tries to start it.
  let queueTimer: Timer | undefined

  /** Names what a job must wait for, for its status message; undefined if it can start now. */
  function waitingFor(spec: JobSpec): string | undefined {
    const { task } = spec

    // Without a coordinator, the stored desired state may name a job that has since been cancelled.
    if (cluster?.isCoordinatorConnected() === false) return 'the coordinator'
    if (task.type === 'Upload' && !storage?.snapshot(task.snapshotUid)) return 'the snapshot'
    if (task.type === 'Restore' && !storage?.writableDevice(task.volumeUid)) return 'the volume'

    const mustWait = mustWaitForOtherJobs(spec, running.values())
    return mustWait ? 'other backup jobs on the node' : undefined
  }

  /**
   * Runs a job's task and returns its success report. Meanwhile publishes its progress, at the
   * start of each phase and then at most once per `PROGRESS_MS`.
   */
  async function execute(uid: string, spec: JobSpec, signal: AbortSignal): Promise<JobReport> {
    assert(storage, "backup jobs need the node's storage")
    let progress: JobReport['status'] = {}
    let reportedAt = 0
    let phaseStartedAt = 0

    const onProgress: JobContext['onProgress'] = (message, doneBytes, totalBytes) => {
      progress = { doneBytes, totalBytes }
      const isWithinPhase = doneBytes > 0
      if (isWithinPhase && clock.now() - reportedAt < PROGRESS_MS) return

      reportedAt = clock.now()
      if (!isWithinPhase) phaseStartedAt = reportedAt

      const rate = Math.round((1_000 * doneBytes) / Math.max(1, reportedAt - phaseStartedAt))
      publish(message, { ...progress, ...(isWithinPhase && { bytesPerSecond: rate }) })
    }

    function publish(message: string, status: JobReport['status']): void {
      reports.set(uid, { phase: 'Pending', message, status })
      wake()
    }

    await cleanedUp
    await mkdir(directory, { recursive: true, mode: 0o700 })

    const result = await runTask(spec, {
      signal,
      clock,
      pollFiles: (answer, call) => pollStateFiles(uid, answer, call),
      storage,
      agentCommand,
      log,
      onProgress,
      onOpen: () => publish('open', { isOpen: true }),
      temporaryDirectory: directory,
    })

    return { phase: 'Ready', message: '', status: { ...progress, ...result } }
  }

  /** Runs a job, then stores and logs its success or failure. A cancelled job leaves no result. */
  async function runAndRecord(uid: string, spec: JobSpec, signal: AbortSignal): Promise<void> {
    const report = await execute(uid, spec, signal).catch(failureReport)
    if (signal.aborted) return

    await results.write(uid, report)
    reports.set(uid, report)

    const fields = { job: uid, task: spec.task.type }
    if (report.phase === 'Ready') log.info(fields, 'backup job done')
    else log.warn({ ...fields, reason: report.message }, 'backup job failed')
  }

  function isWaitingRestore({ spec, uid }: DesiredItem): boolean {
    // A job that has been told to wait has a valid spec.
    const isWaiting = reports.get(uid)?.phase === 'Pending'
    return isWaiting && decodeItem('backupJob', 'spec', spec).task.type === 'Restore'
  }

  /** Starts a job unless it has ended or must wait, and returns its report. */
  async function startIfReady({ spec: encoded, uid }: DesiredItem): Promise<JobReport> {
    const lastReport = reports.get(uid) ?? (await results.read(uid))
    if (lastReport && lastReport.phase !== 'Pending') return lastReport

    const spec = decodeItem('backupJob', 'spec', encoded)

    // The job may have been cancelled while its stored result was being read.
    const obstacle = desiredJobs?.has(uid) ? waitingFor(spec) : 'cancellation'
    if (obstacle) {
      queueTimer ??= clock.after(QUEUE_POLL_MS, () => wake())
      return { phase: 'Pending', message: `waiting for ${obstacle}`, status: {} }
    }

    const abort = new AbortController()
    const ended = runAndRecord(uid, spec, AbortSignal.any([abort.signal, context.signal]))
      .catch((error) => void reports.set(uid, failureReport(error)))
      .finally(() => {
        running.delete(uid)
        wake()
      })

    running.set(uid, { spec, abort, ended })
    return { phase: 'Pending', message: 'starting', status: {} }
  }

  return {
    mode: 'Batch',
    name: 'backups',
    kinds: ['backupJob'],
    capabilities: () =>
      hasRestic
        ? ['backupJob', STATE_RELAY_CAPABILITY, ...(hasGuestfish ? [BROWSE_CAPABILITY] : [])]
        : [],
    accept(items) {
      const present = items.filter(({ intent }) => intent === 'Present')
      desiredJobs = new Map(present.map((item) => [item.uid, item]))

      for (const [uid, { abort }] of running) {
        if (!desiredJobs.has(uid)) {
          abort.abort(new KeelsonError('CANCELLED', 'the job was cancelled'))
        }
      }
    },
    volumesChanged() {
      // The timer is set while a job waits, possibly for its volume or snapshot.
      if (queueTimer) wake()
    },
    async apply() {
      queueTimer?.cancel()
      queueTimer = undefined
      hasRestic ||= (await findTool('restic')) !== undefined

      // Its sandbox takes root.
      hasGuestfish ||= process.getuid?.() === 0 && (await findTool('guestfish')) !== undefined
      if (!desiredJobs) return

      for (const uid of reports.keys()) {
        if (!desiredJobs.has(uid)) reports.delete(uid)
      }

      await results.retain([...desiredJobs.keys()])

      // Restores come first, so that no upload takes the place that has just become free.
      const waiting = [...desiredJobs.values()].filter(({ uid }) => !running.has(uid))
      const { first = [], later = [] } = Object.groupBy(waiting, (item) =>
        isWaitingRestore(item) ? 'first' : 'later',
      )

      for (const item of [...first, ...later]) {
        reports.set(item.uid, await startIfReady(item).catch(failureReport))
      }
    },
    report({ intent, uid }) {
      if (intent === 'Present') return reports.get(uid)
      return { phase: running.has(uid) ? 'Pending' : 'Absent', message: '', status: {} }
    },
    async close() {
      queueTimer?.cancel()
      await Promise.all([...running.values()].map(({ ended }) => ended))
    },
  }
}

/**
 * Whether two tasks must not run at the same time: they use the same restic repository, and one is
 * a deletion. This also applies to a cancelled job, which holds its restic lock for a moment.
 */
function conflicts(a: JobSpec['task'], b: JobSpec['task']): boolean {
  // Scans and relays name no repository.
  if (!('repository' in a && 'repository' in b)) return false
  return a.repository.name === b.repository.name && (a.type === 'Delete' || b.type === 'Delete')
}

function failureReport(error: unknown): JobReport {
  const failure = error instanceof BackupError ? error.failure : 'Other'
  const result = error instanceof JobError ? error.result : {}
  return { phase: 'Failed', message: describeError(error), status: { ...result, failure } }
}
