/** Controller that rolls out WireGuard encryption between nodes. */

import type { Admission } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'

interface Parts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** Distributes the WireGuard keys, and takes the next step of a rollout. */
export async function advanceEncryption({ admission, pipeline }: Parts): Promise<void> {
  if (!pipeline.state.cluster.get('info')?.transitEncryption) return

  await pipeline.submit(admission.plain('AdvanceTransitEncryption', 'controller/wireguard', {}))
}
