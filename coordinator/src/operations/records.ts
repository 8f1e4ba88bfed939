import {
  finishOperation,
  OPERATION_KINDS,
  type Operation,
  type OperationEnd,
  type OperationKind,
} from '@keelson/shared/model'
import type { Draft } from '../state/index.ts'

/** Tells an operation's uid from that of the thing made with it. */
const SUFFIX = '-op'

/**
 * Starts an operation and returns its name; names in order are operations in order of time. A
 * second one in the same decision needs a fresh uid of its own.
 */
export function startOperation(
  draft: Draft,
  kind: OperationKind,
  subject: string,
  message: string,
  uid = draft.stamp.uid,
): string {
  const { now } = draft.stamp
  const name = `op-${now.toString(36)}-${uid.slice(0, 6)}`
  draft.put('operation', name, {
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
    message,
  })
  return name
}

/** The fresh uid that the operation began with, for what it makes only later. */
export function uidToMake({ meta }: Operation): string {
  return meta.uid.slice(0, -SUFFIX.length)
}

/** The operation of that kind on that subject, unless it has ended, be it in this decision. */
export function runningOperation(
  draft: Draft,
  kind: OperationKind,
  subject: string,
): Operation | undefined {
  const stored = draft.state.runningOperation(kind, subject)
  const operation = stored && draft.get('operation', stored.meta.name)
  return operation?.phase === 'Running' ? operation : undefined
}

/** Whatever runs on something fails with it. */
export function failOperations(draft: Draft, subject: string, message: string): void {
  for (const kind of OPERATION_KINDS) {
    const operation = runningOperation(draft, kind, subject)
    if (operation) endOperation(draft, operation, 'Failed', message)
  }
}

/** Ends an operation and says so in an event. */
export function endOperation(
  draft: Draft,
  operation: Operation,
  phase: OperationEnd,
  message: string,
): void {
  draft.put(
    'operation',
    operation.meta.name,
    finishOperation(operation, phase, message, draft.stamp.now),
  )
  const type = phase === 'Failed' ? 'Warning' : 'Normal'
  draft.event(type, `${operation.kind}${phase}`, operation.subject, message)
}
