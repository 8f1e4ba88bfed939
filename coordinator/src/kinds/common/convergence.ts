/** The types with which a kind says how a resource differs from what was requested. */
import type { Urgency } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'

/** How long a workload may be out of service before that is reported. A failover takes less. */
export const OUTAGE_DELAY_MS = 60_000
/** How long nodes may take to set something up or to remove it. */
export const SETUP_DELAY_MS = 120_000
/** The same for work that downloads, copies or erases data. */
export const TRANSFER_DELAY_MS = 1_800_000

/** The wording of a finding. "{}" stands for the name of one resource, or for their number. */
export interface Problem {
  readonly reason: string
  readonly urgency: Urgency
  readonly one: string
  readonly many: string
  /** Must not destroy anything. Default: the kind's `show` command. */
  readonly command?: string
  /** Default: the kind's `list` command. */
  readonly commandOfMany?: string
  /** A workload is out of service, which maintenance mode does not excuse. */
  readonly isOutage?: true
}

/** One way in which a resource is not as requested. */
export interface Divergence {
  readonly problem: Problem
  readonly message: string
  /** How long this may last before it is a finding. Default: not at all. */
  readonly delayMs?: number
  /** Only a request can end it, so the request that causes it names it among its effects. */
  readonly isLasting?: boolean
  /** When it began, if the record says so. */
  readonly since?: number | undefined
  /** The resources whose own problems would explain this one, such as "node/n1". */
  readonly causes?: readonly string[]
}

/** How a kind's resources are checked. Unfinished deletions are found for all kinds alike. */
export interface ConvergenceCheck<T> {
  /** In a sentence, such as "VM snapshot". */
  readonly title: string
  /** Whether the record alone shows that all is well. `divergences` gets only the others. */
  isSettled?(record: T): boolean
  /** The most severe first. Of those that have outlasted their delay, only the first is shown. */
  divergences(record: T, state: StateView): readonly Divergence[]
  /** The nodes that have to confirm the resource's deletion. */
  nodesOf?(record: T): readonly string[]
}

/** A kind that needs no check, with the reason. */
export interface Unchecked {
  readonly unchecked: string
}

/** For a kind that is plain configuration. */
export const CONFIGURATION: Unchecked = { unchecked: 'it takes effect when it is stored' }

/** A failure is reported sooner than a copy that may still be running. */
export function copyDelayMs(phase: string): number {
  return phase === 'Failed' ? SETUP_DELAY_MS : TRANSFER_DELAY_MS
}

/** The warning for resources that stay pending or have failed. */
export function notReady(reason: string, title: string): Problem {
  return {
    reason,
    urgency: 'Soon',
    one: `${title[0]!.toUpperCase()}${title.slice(1)} {} is not ready`,
    many: `{} ${title}s are not ready`,
  }
}
