/** Controller that times how long each resource has not been as requested. It writes nothing. */
import type { Clock } from '@keelson/shared/runtime'
import { type DivergenceTimes, divergedResources, timeDivergences } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'

/** The precision of the delays of findings. */
export const CONVERGENCE_PERIOD_MS = 5_000

/** The controller's pass, and its result. */
export interface ConvergenceController {
  pass(): Promise<void>
  /** Undefined before the first pass. */
  times(): DivergenceTimes | undefined
}

/** Creates the controller of one term. */
export function createConvergenceController(state: StateView, clock: Clock): ConvergenceController {
  let times: DivergenceTimes | undefined

  return {
    times: () => times,
    async pass() {
      times = timeDivergences(divergedResources(state), times, clock.now())
    },
  }
}
