/**
 * Checks whether a request conflicts with a running operation's use of an object (its claim).
 * Claims are checked only when work starts, so overlapping operations in the store of an earlier
 * version can still finish.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Operation, subjectName } from '@keelson/shared/model'
import type { Draft, StateView } from '../state/index.ts'
import { CONFLICTS, type Intent } from './conflicts.ts'
import { endOperation } from './records.ts'
import { operationTypes, recordOfOperation, stageOfOperation } from './registry.ts'
import type { Claim } from './type.ts'

/** A claim with the operation that holds it. */
export interface HeldClaim extends Claim {
  readonly operation: Operation
}

/** The claims on an object, such as "volume/data", the oldest first. */
export function claimsOn(state: StateView, subject: string): readonly HeldClaim[] {
  const types = operationTypes()
  const ended = Object.values(types)
    .flatMap((type) => type.awaitingCleanup?.(state) ?? [])
    .flatMap((name) => state.operations.get(name) ?? [])

  const prefix = `${kindOfSubject(subject)}/`
  const held: HeldClaim[] = []
  for (const operation of [...state.runningOperations(), ...ended]) {
    const isSibling = operation.subject !== subject && operation.subject.startsWith(prefix)
    if (isSibling && !types[operation.kind].claimsOwnKind) continue

    const record = recordOfOperation(state, operation)
    for (const claim of record ? types[operation.kind].claims(record, state) : []) {
      if (claim.subject === subject) held.push({ ...claim, operation })
    }
  }

  return held.sort((a, b) => (a.operation.meta.name < b.operation.meta.name ? -1 : 1))
}

/** The claim that refuses an intent, if any. */
export function findConflict(
  state: StateView,
  subject: string,
  intent: Intent,
): HeldClaim | undefined {
  return claimsOn(state, subject).find(({ activity }) =>
    CONFLICTS[activity].refuses.includes(intent),
  )
}

const NOUNS: Readonly<Record<string, string>> = { vm: 'VM', 'vm-snapshot': 'VM snapshot' }

/**
 * Raises FAILED_PRECONDITION with the reason `in-use` if a claim refuses the intent. `problem`
 * follows the object's name, such as "cannot grow".
 */
export function requireNoConflict(
  state: StateView,
  subject: string,
  intent: Intent,
  problem: string,
): void {
  const conflict = findConflict(state, subject, intent)
  if (!conflict) return

  const { description, operation } = conflict
  const kind = kindOfSubject(subject)
  const object =
    kind === subject ? `the ${kind}` : `${NOUNS[kind] ?? kind} "${subjectName({ subject })}"`

  throw new KeelsonError('FAILED_PRECONDITION', `${object} ${problem}: ${description}`, {
    reason: 'in-use',
    details: adviceOn(state, operation),
  })
}

function adviceOn(state: StateView, operation: Operation): readonly string[] {
  const { kind, meta, phase, waiting } = operation
  if (waiting?.remedy) {
    return [`operation ${meta.name} is waiting for ${waiting.reason}`, waiting.remedy]
  }

  const transitions = operationTypes()[kind].stages[stageOfOperation(state, operation) ?? '']
  const canCancel = phase === 'Running' && transitions?.Cancelled !== undefined
  return [`wait for operation ${meta.name}${canCancel ? ', or cancel it' : ''}`]
}

/**
 * Ends the operations that yield to an intent. Call it after the request's own writes. `cause`
 * names the request, such as "a resize to 2 GiB".
 */
export function preemptOperations(
  draft: Draft,
  subject: string,
  intent: Intent,
  cause: string,
): void {
  for (const { activity, operation } of claimsOn(draft.state, subject)) {
    const { supersededBy, yieldsTo } = CONFLICTS[activity]
    if (draft.get('operation', operation.meta.name)?.phase !== 'Running') continue

    if (supersededBy === intent) {
      endOperation(draft, operation, 'Cancelled', `superseded by ${cause}`)
    }

    if (!yieldsTo?.includes(intent)) continue

    const type = operationTypes()[operation.kind]
    const message = `interrupted by ${cause}`
    const record = type.find(draft, operation)
    const next = type.onPreempted?.(draft, record, message) ?? record
    if (next !== record) type.put(draft, next)

    endOperation(draft, operation, 'Failed', message)
  }
}

function kindOfSubject(subject: string): string {
  return subject.split('/', 1)[0]!
}
