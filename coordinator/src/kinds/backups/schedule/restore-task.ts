/** A task that restores each disk of a source's newest backup to a scratch volume. */
import { type Backup, plural } from '@keelson/shared/model'
import { idFor } from '../../common/ids.ts'
import { scratchIdentity } from '../../common/scratch-volume.ts'
import type { RestoreTest, ScheduleTask } from './records.ts'
import { goodBackups } from './recovery-points.ts'
import { isCordoned } from './scratch.ts'
import type { Source } from './sources.ts'
import { finish, retry, type Step, type TaskContext } from './task.ts'

const TIMEOUT_HOURS = 24
/** How long a task waits for the space of its previous scratch volume. */
const CLEANUP_MS = 60_000

/** The next step. The controller deletes a scratch volume once its task has left the Wait stage. */
export function stepRestoreTask(context: TaskContext, task: ScheduleTask, source: Source): Step {
  const { stamp, state } = context.draft
  if (task.stage === 'Wait') return awaitDisk(context, task, task.test!)
  if (state.volumes.has(task.created ?? '') && stamp.now < task.since + CLEANUP_MS) return undefined
  if (task.stage === 'Prune') return 'Done'

  const backups = goodBackups(state, source, context.schedule.spec.target)
  const begun = backups.find(({ meta }) => meta.uid === task.test?.backupUid)
  if (begun) return restoreDisk(context, task, begun, task.test!.restoredDisks)
  return backups[0] ? restoreDisk(context, task, backups[0], 0) : 'Skipped'
}

function restoreDisk(
  context: TaskContext,
  task: ScheduleTask,
  { meta, spec, status }: Backup,
  restoredDisks: number,
): Step {
  const { stamp, state } = context.draft
  const { labels, name } = scratchIdentity(stamp.uid)
  const result = context.attempt('RestoreBackup', {
    backup: meta.name,
    name: idFor(state, 'volume', meta.tenant ?? '', name),
    disk: spec.volume !== '' ? '' : status.disks[restoredDisks]!.name,
    storageClass: '',
    pool: '',
    replicas: 1,
    start: false,
    isTenant: context.schedule.meta.tenant !== undefined,
    labels,
  })
  if ('refusal' in result) return retry(context, task, result.refusal)

  const { operation = '' } = result
  const test: RestoreTest = { backup: meta.name, backupUid: meta.uid, restoredDisks, operation }
  return { ...task, stage: 'Wait', since: stamp.now, created: result.name, test }
}

function awaitDisk(context: TaskContext, task: ScheduleTask, test: RestoreTest): Step {
  const { draft } = context
  const { now } = draft.stamp
  const operation = draft.get('operation', test.operation)
  const backup = draft.get('dataBackup', test.backup)
  const title = `the restore of backup "${test.backup}"`
  if (operation?.phase === 'Running') {
    if (isCordoned(draft.state, task.created!)) {
      return retry(context, task, `${title} was interrupted by maintenance`)
    }

    if (now < task.since + TIMEOUT_HOURS * 3_600_000) return undefined
    return finish(task, now, `${title} did not finish within ${TIMEOUT_HOURS} hours`)
  }

  if (!operation || backup?.meta.uid !== test.backupUid) {
    return retry(context, task, `${title} was interrupted`)
  }

  if (operation.phase !== 'Succeeded') {
    const error = `${title} failed: ${operation.message}`
    // A retry would choose an older backup, and its success would hide the damage.
    return backup.status.damaged ? finish(task, now, error) : retry(context, task, error)
  }

  const restoredDisks = test.restoredDisks + 1
  if (restoredDisks < backup.status.disks.length) {
    return {
      ...task,
      stage: 'Start',
      since: now,
      error: undefined,
      test: { ...test, restoredDisks },
    }
  }

  draft.put('dataBackup', test.backup, { ...backup, status: { ...backup.status, restoredAt: now } })

  const message = `restored ${plural(restoredDisks, 'disk')} with matching checksums`
  draft.event('Normal', 'RestoreTestPassed', `backup/${test.backup}`, message)
  return finish(task, now)
}
