/** Controller that assigns failover nodes (standbys) to VMs under an N+1 guarantee. */
import { type Ask, askHere } from '../aside/index.ts'
import type { Pipeline } from '../commit/index.ts'
import { type Admission, hasStandbys, pendingStandbys } from '../kinds/index.ts'
import { type IsolationParts, submitInBatches } from './isolation.ts'

/** What the controller needs. */
export interface StandbyParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
  /** Runs the planning for large clusters. Default: on this thread. */
  readonly ask?: Ask | undefined
}

/** Standbys put right per transaction; each writes one record. */
const STANDBYS_PER_COMMAND = 100
/** A plan for so many VMs takes up to 50 ms; for more, a thread is worth its memory. */
export const MOST_PLANNED_HERE = 2_000

/**
 * Assigns missing failover nodes and replaces unusable ones. A pass plans only once, so it always
 * ends, and is skipped while the state is unchanged.
 */
export function standbyKeeper(parts: StandbyParts): (signal: AbortSignal) => Promise<void> {
  const { admission, ask = askHere, pipeline } = parts
  const { state } = pipeline
  let settledAt = -1
  return async (signal) => {
    if (state.revision === settledAt || !hasStandbys(state)) return
    const planner = state.virtualMachines.size > MOST_PLANNED_HERE ? ask : askHere
    // What changes meanwhile does no harm: each standby is judged again when it is assigned.
    const { answer, revision } = await planner(state, 'standbys', null, signal)
    const standbys = pendingStandbys(state, answer)
    await submitInBatches(parts, standbys, {
      size: STANDBYS_PER_COMMAND,
      signal,
      subjectOf: ({ machine }) => `vm/${machine}`,
      commandOf: (standbys) =>
        admission.plain('AssignStandbys', 'controller/standbys', { standbys }),
    })
    if (standbys.length === 0) settledAt = revision
  }
}
