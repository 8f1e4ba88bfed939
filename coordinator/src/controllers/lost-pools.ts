/** Controller that removes the records of data in lost pools. */

import { type Admission, lostPools } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

/** What the controller needs. */
export interface LostPoolDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** Repeats until nothing more can be removed now. */
export async function cleanUpLostPools(deps: LostPoolDeps, signal: AbortSignal): Promise<void> {
  const { admission, pipeline } = deps
  const { state } = pipeline
  for (const pool of lostPools(state)) {
    await isolate(deps, `pool/${pool}`, async () => {
      for (let before = -1; state.revision > before && !signal.aborted;) {
        before = state.revision
        await pipeline.submit(admission.plain('ForgetPool', 'controller/lost-pools', { pool }))
      }
    })
  }
}
