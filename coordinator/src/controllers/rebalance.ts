/** Controller that executes rebalance and drain plans. */

import { type Admission, isActive } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

/** What the controller needs. */
export interface RebalanceDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/**
 * Carries rebalances on: asks for one step after the other until none is left to take now. A step
 * that begins a move writes so in the same transaction, so a coordinator that starts again just
 * goes on.
 */
export async function advanceRebalances(deps: RebalanceDeps, signal: AbortSignal): Promise<void> {
  const { admission, pipeline } = deps
  const { state } = pipeline
  for (const operation of state.rebalances.sortedIds()) {
    const record = state.rebalances.get(operation)
    if (!record || !isActive(record)) continue

    await isolate(deps, `operation/${operation}`, async () => {
      for (let wrote = true; wrote && !signal.aborted;) {
        const command = admission.plain('AdvanceRebalance', 'controller/rebalance', { operation })
        const committed = await pipeline.submit(command)
        wrote = committed.record('rebalance', operation) !== undefined
      }
    })
  }
}
