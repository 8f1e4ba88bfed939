/** Starts, advances and finishes the runs of a schedule, one step per transaction. */

import { KeelsonError } from '@keelson/shared/errors'
import type { ScheduleAction, ScheduleRun } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView, suspensionOf } from '../../../state/index.ts'
import type { Command, CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { requireFound } from '../../common/lookup.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import { followsGap, needsReplanning, replan } from './clock.ts'
import { CLUSTER_SUBJECT, stepClusterTask } from './cluster-task.ts'
import type { RunProgress, ScheduleRecord, ScheduleTask } from './records.ts'
import { stepRecoveryPointTask } from './recovery-point-task.ts'
import { expiredOfDeletedSources, isHeld } from './recovery-points.ts'
import { stepRestoreTask } from './restore-task.ts'
import { withNextRun } from './schedule.ts'
import { allSources, selectorOf, sourceOfTask } from './sources.ts'
import type { Step, TaskContext } from './task.ts'

/** Decides a command with the checks that a user's request gets. */
export type DecideChecked = (state: StateView, command: Command, hasQuota: boolean) => Decision

/** Failures that a run lists. Each failure also raises an event. */
export const MAX_LISTED_FAILURES = 10
/** Includes tasks that wait for a retry, and bounds the size of the record. */
const MAX_TASKS = 128
const CONCURRENCY: Readonly<Record<ScheduleAction, number>> = {
  Backup: 32,
  Snapshot: 8,
  RestoreTest: 1,
  ClusterBackup: 1,
}

/** Whether a run is in progress or due, or has to be planned again. */
export function isScheduleActive(schedule: ScheduleRecord, now: number): boolean {
  const { currentRun, nextRunAt = Infinity } = schedule.status
  return currentRun !== undefined || now >= nextRunAt || needsReplanning(schedule, now)
}

/** Starts a run on request, or makes the retries of the current one due now. */
export function decideRunSchedule(
  state: StateView,
  { name, releaseHeld, stamp }: CommandOf<'RunSchedule'>,
): Decision {
  const schedule = requireFound(state.table('schedule').get(name), 'schedule', name)
  const { heldBefore: _, ...released } = schedule
  const run = schedule.status.currentRun ? retryNow : startRun
  const draft = createDraft(state, stamp)
  draft.put('schedule', name, run(releaseHeld ? released : schedule, stamp.now))

  const message = schedule.status.currentRun ? 'retry requested' : 'run requested'
  draft.event('Normal', 'ScheduleStarted', `schedule/${name}`, message)
  return draft.decision({ name })
}

function retryNow(schedule: ScheduleRecord, now: number): ScheduleRecord {
  const { name } = schedule.meta
  const progress = schedule.progress!
  if (!progress.tasks.some(({ since }) => since > now)) {
    refuseOccupied(`schedule "${name}" is already running`, `keelson schedule show ${name}`)
  }

  const tasks = progress.tasks.map((task) => ({ ...task, since: Math.min(task.since, now) }))
  return { ...schedule, progress: { ...progress, tasks } }
}

/** Takes the next step, and writes nothing if there is none. */
export function decideAdvanceSchedule(
  state: StateView,
  { name, stamp }: CommandOf<'AdvanceSchedule'>,
  decide: DecideChecked,
): Decision {
  const draft = createDraft(state, stamp)
  const schedule = state.table('schedule').get(name)
  if (!schedule || !isScheduleActive(schedule, stamp.now)) return draft.decision({ name })

  if (needsReplanning(schedule, stamp.now)) {
    draft.put('schedule', name, replan(schedule, stamp.now))
    draft.event('Warning', 'ScheduleReplanned', `schedule/${name}`, 'the clock was set back')
    return draft.decision({ name })
  }

  if (!schedule.progress && suspensionOf(state, schedule.meta.tenant)) {
    draft.put('schedule', name, withNextRun(schedule, stamp.now))
    draft.event('Normal', 'ScheduleSkipped', `schedule/${name}`, 'its tenant is suspended')
    return draft.decision({ name })
  }

  const next = schedule.progress
    ? advanceRun(contextOf(draft, schedule, decide), schedule.progress)
    : startRun(schedule, stamp.now)
  if (next) draft.put('schedule', name, { ...next, plannedAt: stamp.now })
  return draft.decision({ name })
}

/** All due times that have passed are served by this one run. */
function startRun(schedule: ScheduleRecord, now: number): ScheduleRecord {
  const currentRun: ScheduleRun = {
    sequence: (schedule.status.lastRun?.sequence ?? 0) + 1,
    startedAt: now,
    succeeded: 0,
    failed: 0,
    skipped: 0,
    failures: [],
  }

  const status = { ...schedule.status, currentRun }
  const gap = followsGap(schedule, now) && { gapEndedAt: now }
  const hold = schedule.heldBefore === 'NextRun' && { heldBefore: now }
  return withNextRun(
    { ...schedule, ...hold, ...gap, status, progress: { cursor: '', tasks: [] } },
    now,
  )
}

function contextOf(draft: Draft, schedule: ScheduleRecord, decide: DecideChecked): TaskContext {
  // A full quota must not stop the administrator's backups and restore tests.
  const hasQuota = schedule.meta.tenant !== undefined || schedule.spec.action === 'Snapshot'
  return {
    draft,
    schedule,
    attempt(type, fields) {
      const command = { ...fields, type, stamp: draft.stamp } as unknown as Command
      try {
        return includeDecision(draft, (state) => decide(state, command, hasQuota))
      } catch (error) {
        if (error instanceof KeelsonError) return { refusal: error.message }
        throw error
      }
    },
  }
}

function advanceRun(context: TaskContext, progress: RunProgress): ScheduleRecord | undefined {
  const { draft, schedule } = context
  const { tasks } = progress
  const limit = CONCURRENCY[schedule.spec.action]
  const isFull = tasks.filter(({ stage }) => stage === 'Wait').length >= limit
  const active = tasks.filter(({ since }) => since <= draft.stamp.now)
  for (const task of active) {
    const step = task.stage === 'Start' && isFull ? undefined : stepTask(context, task)
    if (step === undefined) continue

    const index = tasks.indexOf(task)
    if (typeof step === 'object') {
      return { ...schedule, progress: { ...progress, tasks: tasks.with(index, step) } }
    }

    const status = { ...schedule.status, currentRun: countResult(context, task, step) }
    return { ...schedule, status, progress: { ...progress, tasks: tasks.toSpliced(index, 1) } }
  }

  if (active.length >= limit || tasks.length >= MAX_TASKS) return undefined

  const added = nextTask(context, progress.cursor)
  if (added) return { ...schedule, progress: { cursor: added.subject, tasks: [...tasks, added] } }
  if (tasks.length > 0) return undefined
  return expireOneOfDeletedSources(context) ? schedule : finishRun(context)
}

/** A backup that is being restored is left for the next run. */
function expireOneOfDeletedSources({ attempt, draft, schedule }: TaskContext): boolean {
  return expiredOfDeletedSources(draft.state, schedule, draft.stamp.now)
    .filter((backup) => !isHeld(schedule, backup))
    .some(({ meta }) => !('refusal' in attempt('DeleteBackup', { name: meta.name })))
}

function stepTask(context: TaskContext, task: ScheduleTask): Step {
  const { stamp, state } = context.draft
  const { action } = context.schedule.spec
  if (action === 'ClusterBackup') return stepClusterTask(task, stamp.now)

  const source = sourceOfTask(state, task)
  if (!source) return 'Skipped'

  const step = action === 'RestoreTest' ? stepRestoreTask : stepRecoveryPointTask
  return step(context, task, source)
}

function nextTask({ draft, schedule }: TaskContext, cursor: string): ScheduleTask | undefined {
  const fresh = { stage: 'Start', since: draft.stamp.now, retries: 0 } as const
  if (schedule.spec.action === 'ClusterBackup') {
    return cursor === '' ? { ...fresh, subject: CLUSTER_SUBJECT, sourceUid: '' } : undefined
  }

  const selects = selectorOf(draft.state, schedule)
  for (const source of allSources(draft.state, cursor)) {
    if (selects(source)) return { ...fresh, subject: source.subject, sourceUid: source.meta.uid }
  }

  return undefined
}

function countResult(
  { draft, schedule }: TaskContext,
  { error, subject }: ScheduleTask,
  end: 'Done' | 'Skipped',
): ScheduleRun {
  const run = schedule.status.currentRun!
  if (end === 'Skipped') return { ...run, skipped: run.skipped + 1 }
  if (error === undefined) return { ...run, succeeded: run.succeeded + 1 }

  draft.event('Warning', `Scheduled${schedule.spec.action}Failed`, subject, error)

  const failures = [...run.failures, { subject, message: error }].slice(0, MAX_LISTED_FAILURES)
  return { ...run, failed: run.failed + 1, failures }
}

function finishRun({ draft, schedule }: TaskContext): ScheduleRecord {
  const { progress: _, ...idle } = schedule
  const { meta, status } = schedule
  const { now } = draft.stamp
  const { currentRun, ...rest } = status
  const lastRun: ScheduleRun = { ...currentRun!, finishedAt: now }
  const { failed, skipped, succeeded } = lastRun
  const subject = `schedule/${meta.name}`
  const message = `${succeeded} succeeded, ${failed} failed, ${skipped} skipped`
  const isSuccess = failed === 0 && succeeded > 0
  if (failed > 0) draft.event('Warning', 'ScheduleFailed', subject, message)
  if (isSuccess) draft.event('Normal', 'ScheduleSucceeded', subject, message)
  return {
    ...idle,
    status: { ...rest, lastRun, ...(isSuccess && { lastSuccessAt: now }) },
  }
}
