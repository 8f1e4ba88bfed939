/** Controller that removes the records of data in lost pools. */
import type { Pipeline } from '../commit/index.ts'
import { type Admission, lostPools } from '../kinds/index.ts'
import { type IsolationParts, isolate } from './isolation.ts'

/** What the controller needs. */
export interface LostPoolParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** Repeats until nothing more can be removed now. */
export async function forgetPools(parts: LostPoolParts, signal: AbortSignal): Promise<void> {
  const { admission, pipeline } = parts
  const { state } = pipeline
  for (const pool of lostPools(state))
    await isolate(parts, `pool/${pool}`, async () => {
      for (let before = -1; state.revision > before && !signal.aborted; ) {
        before = state.revision
        await pipeline.submit(admission.plain('ForgetPool', 'controller/lost-pools', { pool }))
      }
    })
}
