/** Runs operations: takes their steps, applies their reactions to lost nodes, and cancels them. */
import { KeelsonError } from '@keelson/shared/errors'
import { OPERATION_KINDS, type Operation } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../state/index.ts'
import { endOperation, recordProgress, runningOperation } from './records.ts'
import { operationTypes } from './registry.ts'
import type { NodeLoss, OperationType, Reaction, Wait } from './type.ts'
import { boundedOfflineWait, isForOfflineNode, offlineWait, recordWait } from './waits.ts'

/** The cluster's rules for giving up on a node. */
export interface NodeLossPolicy {
  /** Infinite while healing is off or on hold. */
  healingDelayMs(state: StateView, node: string): number
  isConfirmedOff(state: StateView, node: string): boolean
}

/** Takes the next step if one is due. Returns the record, which the caller has to put. */
export function takeStep<T>(
  draft: Draft,
  type: OperationType<T>,
  operation: Operation,
  record: T,
): T {
  for (const [next, step] of Object.entries(type.stages[type.stageOf(record)] ?? {})) {
    const result = next === 'Cancelled' ? undefined : step?.(draft, record, operation)
    if (!result) continue

    const [after, message = ''] = result
    if (next === 'Succeeded' || next === 'Failed') endOperation(draft, operation, next, message)
    return after
  }

  const progressPercent = type.percentOf?.(record, draft.state) ?? 0
  recordProgress(draft, operation.meta.name, { progressPercent })
  return record
}

/** One pass over an operation: a step, or else a reaction to a lost node, or else a wait. */
export function advanceOperation(draft: Draft, operation: Operation, policy: NodeLossPolicy): void {
  const type = operationTypes()[operation.kind]
  const record = type.find(draft, operation)
  // A deletion can wait for an offline node indefinitely.
  if (!record) {
    return endOperation(
      draft,
      operation,
      'Failed',
      `the ${operation.subject.split('/')[0]} was deleted`,
    )
  }

  const current = (): Operation => draft.get('operation', operation.meta.name) ?? operation
  const next = takeStep(draft, type, operation, record)
  if (next !== record) type.put(draft, next)
  if (current().phase !== 'Running') return
  if (type.find(draft, operation) !== record) return type.advance?.(draft, next, current())

  const wait = reactOrWait(draft, type, operation, record, policy)
  if (wait === 'reacted') return

  type.advance?.(draft, record, current())

  const stored = draft.get('operation', operation.meta.name)
  if (stored?.phase === 'Running') {
    recordWait(draft, stored, wait, () => canCancel(draft, operation))
  }
}

/** Applies the first reaction that changes something. Otherwise returns the most urgent wait. */
function reactOrWait<T>(
  draft: Draft,
  type: OperationType<T>,
  operation: Operation,
  record: T,
  policy: NodeLossPolicy,
): Wait | 'reacted' | undefined {
  const { state } = draft
  const waits = type.waitingFor(state, record)
  let urgent: Wait | undefined
  for (const wait of waits.filter((one) => isForOfflineNode(state, one))) {
    const node = wait.node!
    const isOff = type.blocksWorkload && policy.isConfirmedOff(state, node)
    const timeoutMs = isOff
      ? 0
      : (type.nodeTimeoutMs?.(record, node, state) ?? policy.healingDelayMs(state, node))

    const loss = lossOf(draft, node, timeoutMs)
    if (!loss) {
      urgent ??= wait.remedy ? wait : boundedOfflineWait(node, timeoutMs, !!type.blocksWorkload)
      continue
    }

    const reaction = react(draft, type, operation, record, loss)
    if (reaction.action !== 'wait') return 'reacted'

    urgent ??= reaction.wait ?? (wait.remedy ? wait : offlineWait(node))
  }

  return urgent ?? waits[0]
}

function lossOf({ stamp, state }: Draft, node: string, timeoutMs: number): NodeLoss | undefined {
  const status = state.nodes.get(node)?.status
  if (!status) return deletionOf(node)
  if (stamp.now - (status.offlineSince ?? stamp.now) < timeoutMs) return undefined
  return { node, cause: 'offline', message: `node ${node} is offline` }
}

function deletionOf(node: string): NodeLoss {
  return { node, cause: 'deleted', message: `${node} is lost` }
}

function react<T>(
  draft: Draft,
  type: OperationType<T>,
  operation: Operation,
  record: T,
  loss: NodeLoss,
): Reaction<T> {
  const reaction = type.onNodeLost[type.stageOf(record)]!(draft, record, loss)
  if (reaction.action === 'wait') return reaction
  if (reaction.record !== record) type.put(draft, reaction.record)

  if (reaction.action !== 'continue') {
    endOperation(
      draft,
      operation,
      reaction.action === 'fail' ? 'Failed' : 'Succeeded',
      reaction.message,
    )
  }

  return reaction
}

/** Lets the operations on a subject react before its part on a lost node or pool is removed. */
export function notifyNodeDeleted(draft: Draft, subject: string, node: string): void {
  for (const kind of OPERATION_KINDS) {
    const type = operationTypes()[kind]
    const operation = runningOperation(draft, kind, subject)
    const record = operation && type.find(draft, operation)
    if (operation && record) react(draft, type, operation, record, deletionOf(node))
  }
}

/** Undoes a running operation. Raises FAILED_PRECONDITION if that is impossible or unsafe. */
export function cancelOperation(draft: Draft, operation: Operation): void {
  undoOperation(draft, operation)
  endOperation(draft, operation, 'Cancelled', `cancelled by ${draft.stamp.actor}`)
}

/** Undoes a running operation and fails it, if it could be cancelled. Returns whether it has. */
export function tryFailOperation(draft: Draft, operation: Operation, message: string): boolean {
  if (!canCancel(draft, operation)) return false

  undoOperation(draft, operation)
  endOperation(draft, operation, 'Failed', message)
  return true
}

function undoOperation(draft: Draft, operation: Operation): void {
  const type = operationTypes()[operation.kind]
  const record = type.find(draft, operation)
  if (record) {
    const undone = type.stages[type.stageOf(record)]?.Cancelled?.(draft, record, operation)
    if (!undone) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        type.whyNotCancellable?.(record, operation) ??
          `the operation on ${operation.subject} can no longer be cancelled`,
      )
    }

    if (undone[0] !== record) type.put(draft, undone[0])
  }
}

function canCancel({ stamp, state }: Draft, operation: Operation): boolean {
  try {
    cancelOperation(createDraft(state, stamp), operation)
    return true
  } catch (error) {
    if (error instanceof KeelsonError) return false
    throw error
  }
}

/** The waits of a child operation, for a parent that waits for it. */
export function waitsOfChild(child: Operation | undefined): readonly Wait[] {
  if (child?.phase !== 'Running') return []

  const { meta, subject, waiting } = child
  const reason = `operation ${meta.name} on ${subject}`

  // The child reports its own lack of progress.
  const expectedMs = Number.POSITIVE_INFINITY
  if (!waiting?.remedy) return [{ reason, expectedMs }]

  const { node, remedy } = waiting
  return [{ reason: `${reason}, which needs ${waiting.reason}`, node, remedy, expectedMs }]
}
