/**
 * The interface that every kind of operation implements.
 *
 * An operation is a state machine. Its stage and claims are derived from the record that it works
 * on, so a new leader continues where the last one stopped, and no lock can leak. Deleting that
 * record ends the operation at any stage.
 */
import type { Operation, OperationEnd, OperationKind } from '@keelson/shared/model'
import type { Draft, StateView } from '../state/index.ts'
import type { Activity } from './conflicts.ts'

/** The record after a step, with the final message if the step ends it; undefined if not due. */
export type StepResult<T> = readonly [record: T, message?: string] | undefined

/** Takes a transition if it is due. Only a cancellation may raise FAILED_PRECONDITION. */
export type Step<T> = (draft: Draft, record: T, operation: Operation) => StepResult<T>

/** An operation's use of one object. `CONFLICTS` lists the requests that it excludes. */
export interface Claim {
  /** Such as "volume/data". */
  readonly subject: string
  readonly activity: Activity
  /** The cause in a refusal, such as "a replica is moving from n1 to n2". */
  readonly description: string
}

/** Something that an operation needs in order to continue. */
export interface Wait {
  /** Completes "waiting for". It must not contain progress figures. */
  readonly reason: string
  /** The node that has to act. If it is lost, the runner calls `onNodeLost`. */
  readonly node?: string
  /** A safe way to end the wait, if that takes an administrator. */
  readonly remedy?: string
  /** The normal time without progress, on top of a general allowance. Infinite for a pause. */
  readonly expectedMs?: number
}

/** A node that an operation can no longer count on. */
export interface NodeLoss {
  readonly node: string
  /** After `offline` the node may return. After `deleted` the caller removes its replicas. */
  readonly cause: 'offline' | 'deleted'
  /** Such as "node n2 is offline". */
  readonly message: string
}

/** What an operation does about a lost node. It waits only if nothing can replace the node. */
export type Reaction<T> =
  | { readonly action: 'continue'; readonly record: T }
  | { readonly action: 'succeed' | 'fail'; readonly record: T; readonly message: string }
  | { readonly action: 'wait'; readonly wait?: Wait }

/** Reacts to a lost node. */
export type NodeLossHandler<T> = (draft: Draft, record: T, loss: NodeLoss) => Reaction<T>

/** One kind of operation, which works on a record of type `T`. */
export interface OperationType<T, Stage extends string = string> {
  readonly kind: OperationKind
  /** Undefined once the record is being deleted. */
  find(draft: Pick<Draft, 'get'>, operation: Operation): T | undefined
  /** Called when a step or reaction returns a different record. */
  put(draft: Draft, record: T): void
  stageOf(record: T): Stage
  /** The transitions of each stage. The first that is due is taken; `Cancelled` only on request. */
  readonly stages: Readonly<Record<Stage, { readonly [Next in Stage | OperationEnd]?: Step<T> }>>
  /** Among the objects of its subject's kind, an operation may claim only the subject. */
  claims(record: T, state: StateView): readonly Claim[]
  /** Lifts that restriction, at the cost of a lookup for each request on that kind. */
  readonly claimsOwnKind?: true
  /** Everything that the stage waits for, the most informative first. */
  waitingFor(state: StateView, record: T): readonly Wait[]
  readonly onNodeLost: Readonly<Record<Stage, NodeLossHandler<T>>>
  /** How long a node may be offline before it is lost. The default is the healing delay. */
  nodeTimeoutMs?(record: T, node: string, state: StateView): number | undefined
  /** The subject is unusable meanwhile, so a node that is confirmed off is lost at once. */
  readonly blocksWorkload?: true
  /** Cleans up when the operation yields to a request. */
  onPreempted?(draft: Draft, record: T, message: string): T
  /** The names of ended operations that keep their claims until they are cleaned up. */
  awaitingCleanup?(state: StateView): readonly string[]
  /** Work within a stage. Runs after each periodic step, never in the transaction of a report. */
  advance?(draft: Draft, record: T, operation: Operation): void
  percentOf?(record: T, state: StateView): number
  /** The refusal at a stage without a `Cancelled` transition. */
  whyNotCancellable?(record: T, operation: Operation): string
}

/** An operation type with any record. */
// biome-ignore lint/suspicious/noExplicitAny: each type has its own record.
export type AnyOperationType = OperationType<any>

/** Declares a transition that a node's report or a user's command takes. */
export const externalStep = (): undefined => undefined

/** The reaction of a stage whose child operations, or healing, deal with the node. */
export const keepWaiting = (): Reaction<never> => ({ action: 'wait' })
