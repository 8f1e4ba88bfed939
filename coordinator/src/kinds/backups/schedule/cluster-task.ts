/**
 * Tracks a scheduled backup of the cluster state. A controller does the upload and reports the
 * result.
 */
import { createDraft, type StateView } from '../../../state/index.ts'
import { decideRecordBackup } from '../../cluster/cluster/backup.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import type { ScheduleRecord, ScheduleTask } from './records.ts'
import { finish, retry, type Step } from './task.ts'

/** The only source of a cluster backup. */
export const CLUSTER_SUBJECT = 'cluster/state'

/** The next step. */
export function stepClusterTask(task: ScheduleTask, now: number): Step {
  if (task.stage === 'Start') return { ...task, stage: 'Wait', since: now }
  return task.stage === 'Prune' ? 'Done' : undefined
}

/** Whether the schedule waits for an upload of the cluster state. */
export function awaitsClusterBackup({ progress, spec }: ScheduleRecord): boolean {
  return spec.action === 'ClusterBackup' && progress?.tasks[0]?.stage === 'Wait'
}

/** Records the result of an upload, unless its schedule has been deleted. */
export function decideReportClusterBackup(
  state: StateView,
  { name, result, scheduleUid, stamp }: CommandOf<'ReportClusterBackup'>,
): Decision {
  const draft = createDraft(state, stamp)
  const schedule = state.table('schedule').get(name)
  if (schedule?.meta.uid !== scheduleUid || !awaitsClusterBackup(schedule)) {
    return draft.decision({ name })
  }

  const task = schedule.progress!.tasks[0]!
  const next =
    'error' in result ? retry({ draft, schedule }, task, result.error) : finish(task, stamp.now)
  if ('revision' in result) {
    // After a restore, the run finds its earlier upload, which is not a new backup.
    const taken = { ...stamp, now: result.createdAt }
    const command = { type: 'RecordBackup', stamp: taken, revision: result.revision } as const
    includeDecision(draft, (trial) => decideRecordBackup(trial, command))
  }

  draft.put('schedule', name, { ...schedule, progress: { cursor: task.subject, tasks: [next] } })
  return draft.decision({ name })
}
