/**
 * The long-running operation that tracks a disk wipe until the node reports a result or times out.
 */

import {
  type OperationType,
  runningOperation,
  startUidOf,
  takeStep,
} from '../../../operations/index.ts'
import { type DiskTask, type Draft, diskTaskId } from '../../../state/index.ts'

/** The ID by which operations refer to a disk and lock it. */
export function diskSubject({ diskUid, node }: Pick<DiskTask, 'diskUid' | 'node'>): string {
  return `disk/${node}/${diskUid}`
}

/** The state machine of a wipe. Its operation is started with the ID of the task. */
export const diskWipe: OperationType<DiskTask, 'Wiping'> = {
  kind: 'DiskWipe',
  find: (draft, operation) =>
    draft.get(
      'diskTask',
      diskTaskId({ node: operation.subject.split('/')[1]!, id: startUidOf(operation) }),
    ),
  put: (draft, task) => draft.put('diskTask', diskTaskId(task), task),
  stageOf: () => 'Wiping',
  stages: {
    Wiping: {
      Succeeded: (_, task) => (task.phase === 'Done' ? [task, 'the disk is empty'] : undefined),
      Failed({ stamp }, task) {
        if (task.phase === 'Failed') return [task, task.message]
        return stamp.now >= task.until
          ? [task, `${task.node} did not confirm the wipe in time`]
          : undefined
      },
    },
  },
  claims: (task) => [
    { subject: diskSubject(task), activity: 'wiping', description: 'it is being wiped' },
  ],
  waitingFor: (_, { node }) => [{ reason: `${node} to wipe the disk`, node }],
  onNodeLost: {
    // An offline node may still carry out the task until it expires.
    Wiping: (_, record, { cause, message }) =>
      cause === 'deleted' ? { action: 'fail', record, message } : { action: 'wait' },
  },
  whyNotCancellable: ({ node }) =>
    `${node} may already be wiping the disk; this cannot be cancelled`,
}

/**
 * Ends the running wipe operation of the task's disk, if the task that it tracks has finished or
 * expired. That may be an earlier task than the given one.
 */
export function advanceWipe(draft: Draft, task: DiskTask): void {
  const operation = runningOperation(draft, 'DiskWipe', diskSubject(task))
  const trackedTask = operation && diskWipe.find(draft, operation)
  if (trackedTask) takeStep(draft, diskWipe, operation, trackedTask)
}
