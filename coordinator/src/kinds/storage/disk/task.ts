/**
 * Disk tasks, such as wipe and locate. A task expires: a node never runs it after its deadline,
 * however long it was offline.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { ObservedDiskTask, PhysicalDisk } from '@keelson/shared/model'
import { requireNoConflict, startOperation } from '../../../operations/index.ts'
import {
  createDraft,
  type DiskTask,
  type Draft,
  diskTaskId,
  poolId,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findPool } from '../../common/lookup.ts'
import { describeDisk, disksOf, findDisk, poolsOnDisk } from './lookup.ts'
import { describeDiskUse, plannedDiskAction, stablePath, whyDiskUnusable } from './plan.ts'
import { advanceWipe, diskSubject } from './wipe.ts'

/** How long a task's record is kept after its deadline. */
const RETENTION_MS = 10 * 60_000

/**
 * Tells a node to wipe a disk or to light its locate LED. The task expires after `periodMs`, and a
 * period of 0 only ends the active task. Raises FAILED_PRECONDITION for a wipe of a disk in use.
 */
export function decideStartDiskTask(
  state: StateView,
  { disk: diskName, node, periodMs, stamp, task: type }: CommandOf<'StartDiskTask'>,
): Decision {
  const disk = findDisk(state, node, diskName)
  const draft = createDraft(state, stamp)
  if (type === 'Wipe') refuseInUse(state, node, disk)

  const activeTask = tasksOf(state, node).find(
    (task) => task.diskUid === disk.uid && task.type === type && task.until > stamp.now,
  )
  // A repeated request must not wipe the disk a second time.
  if (activeTask && type === 'Wipe' && activeTask.phase === 'Pending') {
    return draft.decision({ name: node, diskTask: activeTask.id })
  }

  const isStopRequest = periodMs === 0
  if (!activeTask && isStopRequest) return draft.decision({ name: node })

  // The new request replaces the active task, which therefore expires now.
  if (activeTask) draft.put('diskTask', diskTaskId(activeTask), { ...activeTask, until: stamp.now })

  draft.touchNode(node)
  if (isStopRequest) return draft.decision({ name: node })

  const { now, uid: id } = stamp
  const task: DiskTask = {
    id,
    node,
    diskUid: disk.uid,
    type,
    until: now + periodMs,
    phase: 'Pending',
    message: '',
  }

  draft.put('diskTask', diskTaskId(task), task)

  if (type === 'Wipe') startWipeOperation(draft, task, disk)

  return draft.decision({ name: node, diskTask: id })
}

/** Emits a warning about a new wipe task, and starts the operation that tracks it. */
function startWipeOperation(draft: Draft, task: DiskTask, disk: PhysicalDisk): void {
  const description = `${disk.kernelName} (${describeDisk(disk)})`
  const content = disk.signature || disk.usage || 'unknown contents'
  draft.event('Warning', 'DiskWipeAsked', `node/${task.node}`, `${description} loses ${content}`)

  // End the operation of an earlier wipe of this disk that has finished or expired.
  advanceWipe(draft, task)
  startOperation(draft, 'DiskWipe', diskSubject(task), `wiping ${description}`)
}

function refuseInUse(state: StateView, node: string, disk: PhysicalDisk): void {
  const [pool] = poolsOnDisk(state, node, disk)
  const use = pool === undefined ? describeDiskUse(disk) : `is part of pool ${pool}`
  if (use === '') return
  throw new KeelsonError('FAILED_PRECONDITION', `disk ${disk.kernelName} of ${node} ${use}`, {
    reason: 'in-use',
    details: pool === undefined ? [] : ['drain and delete the pool first'],
  })
}

/** The disk tasks of a node, in no particular order. */
export function tasksOf(state: StateView, node: string): readonly DiskTask[] {
  return state.diskTasks.idsWithPrefix(`${node}/`).map((id) => state.diskTasks.get(id)!)
}

/** Records the first result that a node reports for a disk task. The phase Ready means success. */
export function recordDiskTask(draft: Draft, node: string, report: ObservedDiskTask): void {
  const key = diskTaskId({ node, id: report.id })
  const task = draft.get('diskTask', key)
  if (task?.phase !== 'Pending') return

  const { message, phase } = report
  if (phase !== 'Ready' && phase !== 'Failed') return

  draft.put('diskTask', key, { ...task, phase: phase === 'Ready' ? 'Done' : 'Failed', message })

  // Only a wipe has events to emit and an operation to end.
  if (task.type !== 'Wipe') return

  draft.touchNode(node)

  const subject = `node/${node}`
  const disk = disksOf(draft.state, node)?.find(({ uid }) => uid === task.diskUid)
  const name = disk ? `${disk.kernelName} (${describeDisk(disk)})` : task.diskUid
  if (phase === 'Ready') draft.event('Normal', 'DiskWiped', subject, `${name} is empty`)
  else draft.event('Warning', 'DiskNotWiped', subject, `${name}: ${message}`)

  advanceWipe(draft, task)
}

/** The IDs of tasks that are old enough to remove. */
export function expiredDiskTasks(state: StateView, now: number): readonly string[] {
  return state.diskTasks
    .sortedIds()
    .filter((id) => state.diskTasks.get(id)!.until + RETENTION_MS < now)
}

/** Removes the records of expired tasks, which their nodes have already stopped. */
export function decideForgetDiskTasks(
  state: StateView,
  { stamp, tasks }: CommandOf<'ForgetDiskTasks'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const id of tasks) {
    const task = state.diskTasks.get(id)
    if (!task) continue

    // End the task's wipe operation, if that is still running.
    advanceWipe(draft, task)
    draft.remove('diskTask', id)
    if (state.nodes.has(task.node)) draft.touchNode(task.node)
  }

  return draft.decision({ name: '' })
}

/** Adds a free disk to a pool's spec. The node extends the pool when it next reconciles. */
export function decideAdoptDisk(
  state: StateView,
  { disk: diskName, node, pool: name, stamp }: CommandOf<'AdoptDisk'>,
): Decision {
  const disk = findDisk(state, node, diskName)
  const pool = findPool(state, name, node)
  const id = poolId(node, name)

  const refuse = (problem: string, ...details: string[]): never => {
    throw new KeelsonError('FAILED_PRECONDITION', problem, { details })
  }

  const { disks: managedDisks, path } = pool.spec
  const draft = createDraft(state, stamp)

  // A description of the change, which is returned to the user.
  const plan = {
    disk: diskName,
    path: stablePath(disk),
    description: describeDisk(disk),
    sizeBytes: disk.sizeBytes ?? 0,
    action: plannedDiskAction(disk, pool.spec),
    problem: '',
  }

  const poolsUsingDisk = poolsOnDisk(state, node, disk)

  // The disk is already in this pool, so a repeated request changes nothing.
  if (poolsUsingDisk.includes(id)) return draft.decision({ name: id, diskPlans: [plan] })

  if (!managedDisks) {
    refuse(
      `pool "${id}" uses storage that Keelson did not create`,
      `add the disk to ${path} by hand; the pool grows with it`,
    )
  }

  if (pool.status.phase === 'Deleting') refuse(`pool "${id}" is being deleted`)

  if (poolsUsingDisk[0]) {
    refuse(`disk ${disk.kernelName} of ${node} is part of pool ${poolsUsingDisk[0]}`)
  }

  requireNoConflict(state, diskSubject({ node, diskUid: disk.uid }), 'update', 'cannot join a pool')

  requireUsableWithoutWipe(node, disk)

  const spec = { ...pool.spec, disks: [...(managedDisks ?? []), plan.path] }
  draft.put('pool', id, { ...pool, spec })
  draft.touchNode(node)
  draft.event('Normal', 'DiskAdopted', `pool/${id}`, `${plan.description} ${plan.action}`)
  return draft.decision({ name: id, diskPlans: [plan] })
}

/** Throws FAILED_PRECONDITION unless a pool can use the disk without erasing anything. */
function requireUsableWithoutWipe(node: string, disk: PhysicalDisk): void {
  const mayWipe = false
  const problem = whyDiskUnusable(disk, mayWipe)
  if (problem === '') return

  const isUnused = describeDiskUse(disk) === ''
  throw new KeelsonError('FAILED_PRECONDITION', `disk ${disk.kernelName} of ${node} ${problem}`, {
    details: isUnused ? [`to erase it: keelson disk wipe ${node}/${disk.kernelName}`] : [],
  })
}
