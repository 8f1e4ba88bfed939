/** Chooses the next step of a rolling reboot from the state of the nodes. Pure. */
import type { RebootMarker } from './progress-label.ts'

/** The stages of a node's reboot, in order. */
export type RebootStage =
  /** Its turn has not come. */
  | 'waiting'
  /** Nothing new comes, and what is there moves away. */
  | 'emptying'
  /** Nothing new comes. It reboots as soon as that does no harm. */
  | 'cordoned'
  /** The reboot was requested, but the coordinator still considers the node online. */
  | 'leaving'
  /** It is offline. */
  | 'away'
  /** It runs another boot, and not all is as it was. */
  | 'returning'
  /** All is as it was, except that nothing new comes. */
  | 'back'
  | 'done'

/** The coordinator's view of a node. */
export interface NodeObservation {
  readonly bootId: string
  readonly isOnline: boolean
  readonly mark: RebootMarker | undefined
  /** What it waits for: moves before its reboot, volumes after it. Empty when for nothing. */
  readonly pending: string
}

/** The actions that this command has taken on a node. */
export interface IssuedActions {
  readonly isBegun: boolean
  readonly isTold: boolean
}

/** For a node that this command has not touched. */
export const NO_ISSUED_ACTIONS: IssuedActions = { isBegun: false, isTold: false }

/** A node's current stage. */
export function currentRebootStage(
  { bootId, isOnline, mark, pending }: NodeObservation,
  { isBegun, isTold }: IssuedActions,
): RebootStage {
  if (mark === undefined) return 'waiting'
  if (mark.duty === 'done') return 'done'
  if (!isOnline) return 'away'
  if (bootId !== mark.bootId) return pending === '' ? 'back' : 'returning'
  if (!isBegun) return 'waiting'
  if (isTold) return 'leaving'
  return pending === '' ? 'cordoned' : 'emptying'
}

/** A node as input to the planner. */
export interface NodeRebootState {
  readonly name: string
  readonly stage: RebootStage
}

/** One thing to do. */
export type RebootStep =
  /** Let nothing new come, and begin to empty it where that is wanted. */
  | { readonly type: 'begin'; readonly host: string }
  /** Reboot the first of these where that does no harm. */
  | { readonly type: 'reboot'; readonly hosts: readonly string[] }
  /** Let it be used as before. */
  | { readonly type: 'release'; readonly host: string }
  | { readonly type: 'wait' }
  | { readonly type: 'end' }

/** Whether a node is cordoned but has not rebooted yet. */
export function canSkipReboot(stage: RebootStage): boolean {
  return stage === 'emptying' || stage === 'cordoned'
}

/** Whether a node's turn has started and not yet finished. */
export function isUnderWay(stage: RebootStage): boolean {
  return stage !== 'waiting' && stage !== 'done'
}

/** Stages in which the coordinator's view of the node, used to check others, is about to change. */
const CHANGING: ReadonlySet<RebootStage> = new Set(['leaving', 'returning'])

/**
 * The next step. Once `isStopping` is set, no node begins or reboots: nodes are skipped if still
 * possible, and awaited otherwise.
 */
export function nextStep(
  nodes: readonly NodeRebootState[],
  { isStopping, maxUnavailable }: { readonly isStopping: boolean; readonly maxUnavailable: number },
): RebootStep {
  const underWay = nodes.filter(({ stage }) => isUnderWay(stage))
  const finished = underWay.find(
    ({ stage }) => stage === 'back' || (isStopping && canSkipReboot(stage)),
  )
  if (finished) return { type: 'release', host: finished.name }

  const next = isStopping ? undefined : nodes.find(({ stage }) => stage === 'waiting')
  if (next && underWay.length < maxUnavailable) return { type: 'begin', host: next.name }
  if (underWay.length === 0) return { type: 'end' }

  const cordoned = underWay.filter(({ stage }) => stage === 'cordoned')
  if (cordoned.length === 0 || underWay.some(({ stage }) => CHANGING.has(stage))) {
    return { type: 'wait' }
  }

  return { type: 'reboot', hosts: cordoned.map(({ name }) => name) }
}
