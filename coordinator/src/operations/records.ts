/** Creates, updates and ends the records of operations. */
import type { Operation, OperationEnd, OperationKind } from '@keelson/shared/model'
import { finishOperation, OPERATION_KINDS } from '@keelson/shared/model'
import type { Draft } from '../state/index.ts'

/** Distinguishes an operation's UID from that of the object created with it. */
const SUFFIX = '-op'

/** A running operation that is not stored yet. Names sort by start time. */
export function newOperation(
  kind: OperationKind,
  subject: string,
  uid: string,
  now: number,
): Operation {
  const name = `op-${now.toString(36)}-${uid.slice(0, 6)}`
  return {
    meta: {
      name,
      uid: `${uid}${SUFFIX}`,
      labels: {},
      generation: 1,
      resourceVersion: 0,
      createdAt: now,
    },
    kind,
    subject,
    phase: 'Running',
    progressPercent: 0,
    message: '',
  }
}

/** Starts an operation and returns its name. A second one in a decision needs its own `uid`. */
export function startOperation(
  draft: Draft,
  kind: OperationKind,
  subject: string,
  message: string,
  uid: string = draft.stamp.uid,
): string {
  const { actor: startedBy, now } = draft.stamp
  const operation = { ...newOperation(kind, subject, uid, now), message, startedBy }
  draft.put('operation', operation.meta.name, operation)
  return operation.meta.name
}

/** The UID that the operation was started with. */
export function startUidOf({ meta }: Operation): string {
  return meta.uid.slice(0, -SUFFIX.length)
}

/** The running operation of a kind on a subject, unless this decision has ended it. */
export function runningOperation(
  draft: Draft,
  kind: OperationKind,
  subject: string,
): Operation | undefined {
  const stored = draft.state.runningOperation(kind, subject)
  const operation = stored && draft.get('operation', stored.meta.name)
  return operation?.phase === 'Running' ? operation : undefined
}

/** Updates a running operation if anything has changed. The percentage never decreases. */
export function recordProgress(
  draft: Draft,
  name: string,
  progress: Partial<Pick<Operation, 'message' | 'progressPercent'>>,
): void {
  const operation = draft.get('operation', name)
  if (operation?.phase !== 'Running') return

  const { message = operation.message, progressPercent = 0 } = progress
  if (progressPercent > operation.progressPercent) {
    const waiting = operation.waiting && { ...operation.waiting, since: draft.stamp.now }
    draft.put('operation', name, {
      ...operation,
      message,
      progressPercent,
      ...(waiting && { waiting }),
    })
  } else if (message !== operation.message) {
    draft.put('operation', name, { ...operation, message })
  }
}

/** Fails all operations on a subject that is being removed. */
export function failOperations(draft: Draft, subject: string, message: string): void {
  for (const kind of OPERATION_KINDS) {
    const operation = runningOperation(draft, kind, subject)
    if (operation) endOperation(draft, operation, 'Failed', message)
  }
}

/** Ends a stored operation with an event. Within one decision, the last call counts. */
export function endOperation(
  draft: Draft,
  operation: Operation,
  phase: OperationEnd,
  message: string,
): void {
  const { name } = operation.meta
  if (!draft.get('operation', name)) return

  draft.put('operation', name, finishOperation(operation, phase, message, draft.stamp.now))
  const type = phase === 'Failed' ? 'Warning' : 'Normal'
  draft.event(type, `${operation.kind}${phase}`, operation.subject, message)
}
