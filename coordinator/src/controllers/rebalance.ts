/** Controller that executes rebalance and drain plans. */
import type { Pipeline } from '../commit/index.ts'
import { type Admission, isActive } from '../kinds/index.ts'
import { type IsolationParts, isolate } from './isolation.ts'

/** What the controller needs. */
export interface RebalanceParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/**
 * Carries rebalances on: asks for one step after the other until none is left to take now. A step
 * that begins a move writes so in the same transaction, so a coordinator that starts again just
 * goes on.
 */
export async function advanceRebalances(parts: RebalanceParts, signal: AbortSignal): Promise<void> {
  const { admission, pipeline } = parts
  const { state } = pipeline
  for (const operation of state.rebalances.sortedIds()) {
    const record = state.rebalances.get(operation)
    if (!record || !isActive(record)) continue
    await isolate(parts, `operation/${operation}`, async () => {
      for (let wrote = true; wrote && !signal.aborted; ) {
        const command = admission.plain('AdvanceRebalance', 'controller/rebalance', { operation })
        const committed = await pipeline.submit(command)
        wrote = committed.record('rebalance', operation) !== undefined
      }
    })
  }
}
