/**
 * Every kind of operation has a life: its stages, with a table of what follows each and by which
 * step. A stage is never stored. It shows in the record that the operation is about, so that a
 * coordinator that starts anew goes on where the last one was.
 *
 * What an operation is about may go, with a host or because somebody deletes it. That ends the
 * operation at any stage and is in no table.
 */
import type { Operation, OperationEnd, OperationKind } from '@keelson/shared/model'
import type { Draft } from '../state/index.ts'
import { endOperation } from './records.ts'

/** The record after a step, with what the operation says if that ends it; undefined: not due. */
export type StepResult<T> = readonly [record: T, message?: string] | undefined

/** Takes a step if it is due. Only one that somebody asks for refuses: FAILED_PRECONDITION. */
export type Step<T> = (draft: Draft, record: T, operation: Operation) => StepResult<T>

/** One kind of operation, from its begin to its end. */
export interface OperationType<T, Stage extends string = string> {
  readonly kind: OperationKind
  /** The record it is about. */
  find(draft: Pick<Draft, 'get'>, operation: Operation): T | undefined
  /** Not called for a step that has put it by itself. */
  put(draft: Draft, record: T): void
  stageOf(record: T): Stage
  /** The first step that is due is taken; one to `Cancelled` when somebody asks for it. */
  readonly stages: Readonly<Record<Stage, { readonly [Next in Stage | OperationEnd]?: Step<T> }>>
  /** Work that is too large for the transaction of a report. Runs after each periodic step. */
  advance?(draft: Draft, record: T, operation: Operation): void
  /** How much of the work is done. */
  percentOf?(record: T, state: Draft['state']): number
  /** Whether it fails when that host is lost. */
  needs?(record: T, node: string): boolean
  /** Why it cannot be cancelled at a stage that `Cancelled` does not follow. */
  whyNotCancellable?(record: T, operation: Operation): string
}

/** Any life, for code that treats all alike. */
// biome-ignore lint/suspicious/noExplicitAny: each has a record of its own.
export type AnyOperationType = OperationType<any>

/** A step that is taken elsewhere: by the report that makes it due, or when a user asks. */
export const elsewhere = () => undefined

/** Takes the next step if one is due; the record as that leaves it, for the caller to put. */
export function takeStep<T>(
  draft: Draft,
  life: OperationType<T>,
  operation: Operation,
  record: T,
): T {
  for (const [next, step] of Object.entries(life.stages[life.stageOf(record)] ?? {})) {
    const taken = next === 'Cancelled' ? undefined : step?.(draft, record, operation)
    if (!taken) continue
    const [after, message = ''] = taken
    if (next === 'Succeeded' || next === 'Failed') endOperation(draft, operation, next, message)
    return after
  }
  // Progress never goes back. A step that was not due may have said what it waits for.
  const { name } = operation.meta
  const told = draft.get('operation', name) ?? operation
  const progressPercent = life.percentOf?.(record, draft.state) ?? 0
  if (progressPercent > told.progressPercent)
    draft.put('operation', name, { ...told, progressPercent })
  return record
}
