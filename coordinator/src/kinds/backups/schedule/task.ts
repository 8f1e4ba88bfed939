/**
 * Types and retry helpers for tasks: a scheduled run's snapshot, backup or restore test of one
 * source.
 */

import type { Draft } from '../../../state/index.ts'
import type { CommandFields } from '../../common/admission.ts'
import type { Command, DecisionOutcome } from '../../common/command.ts'
import type { ScheduleRecord, ScheduleTask } from './records.ts'

/** A command's outcome, or the reason for its refusal. */
export type Attempt = DecisionOutcome | { readonly refusal: string }

/** What a step of a task works with. */
export interface TaskContext {
  readonly draft: Draft
  readonly schedule: ScheduleRecord
  /** Adds a command's writes to the draft, unless the command is refused. */
  attempt<T extends Command['type']>(type: T, fields: CommandFields<T>): Attempt
}

/** The task's next state, its end, or undefined to wait. Done with an error is a failure. */
export type Step = ScheduleTask | 'Done' | 'Skipped' | undefined

const RETRY_DELAYS_MS: readonly number[] = [10_000, 60_000, 600_000]
const POSTPONE_MS = 60_000
const MAX_ERROR_LENGTH = 500

/** Moves a task to its last stage, as a failure if there is an error. */
export function finish(task: ScheduleTask, now: number, error?: string): ScheduleTask {
  return { ...task, stage: 'Prune', since: now, error: error?.slice(0, MAX_ERROR_LENGTH) }
}

/** Plans another attempt, unless none is left or it would delay the next run. */
export function retry(
  { draft, schedule }: Pick<TaskContext, 'draft' | 'schedule'>,
  task: ScheduleTask,
  error: string,
): ScheduleTask {
  const failed = finish(task, draft.stamp.now, error)
  const since = draft.stamp.now + (RETRY_DELAYS_MS[task.retries] ?? Infinity)
  if (since >= (schedule.status.nextRunAt ?? Infinity)) return failed
  return { ...failed, stage: 'Start', since, retries: task.retries + 1 }
}

/** Like `retry`, for an obstacle that will pass: it uses up no attempt. */
export function postpone(
  { draft, schedule }: TaskContext,
  task: ScheduleTask,
  error: string,
): ScheduleTask {
  const failed = finish(task, draft.stamp.now, error)
  const since = draft.stamp.now + POSTPONE_MS
  if (since >= (schedule.status.nextRunAt ?? Infinity)) return failed
  return { ...failed, stage: 'Start', since }
}
