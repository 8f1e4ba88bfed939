/** Controller that assigns failover nodes (standbys) to VMs under an N+1 guarantee. */

import { type Admission, hasFailoverNodes, pendingFailoverNodes } from '../kinds/index.ts'
import { type RunPlacementQuery, runQueryInline } from '../placement-worker/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface FailoverNodeDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  /** Runs the planning for large clusters. Default: on this thread. */
  readonly ask?: RunPlacementQuery | undefined
}

/** Standbys put right per transaction; each writes one record. */
const CHANGES_PER_COMMAND = 100
/** A plan for so many VMs takes up to 50 ms; for more, a thread is worth its memory. */
export const MAX_VMS_PLANNED_INLINE = 2_000

/**
 * Assigns missing failover nodes and replaces unusable ones. A pass plans only once, so it always
 * ends, and is skipped while the state is unchanged.
 */
export function createFailoverNodeController(
  deps: FailoverNodeDeps,
): (signal: AbortSignal) => Promise<void> {
  const { admission, ask = runQueryInline, pipeline } = deps
  const { state } = pipeline
  let settledAt = -1

  return async (signal) => {
    if (state.revision === settledAt || !hasFailoverNodes(state)) return

    const planner = state.virtualMachines.size > MAX_VMS_PLANNED_INLINE ? ask : runQueryInline

    // What changes meanwhile does no harm: each standby is judged again when it is assigned.
    const { answer, revision } = await planner(state, 'failoverNodes', null, signal)
    const failoverNodes = pendingFailoverNodes(state, answer)
    await submitInBatches(deps, failoverNodes, {
      size: CHANGES_PER_COMMAND,
      signal,
      subjectOf: ({ vm }) => `vm/${vm}`,
      commandOf: (failoverNodes) =>
        admission.plain('AssignFailoverNodes', 'controller/standbys', { failoverNodes }),
    })

    if (failoverNodes.length === 0) settledAt = revision
  }
}
