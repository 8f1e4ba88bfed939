/** Controller that rolls out WireGuard encryption between nodes, and cuts off revoked nodes. */

import type { Admission } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'

const ACTOR = 'controller/wireguard'

interface Parts {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

/** Distributes revoked addresses and WireGuard keys, and takes the next step of a rollout. */
export async function advanceEncryption({ admission, pipeline }: Parts): Promise<void> {
  const keys = [...pipeline.state.hostKeys.values()]
  if (keys.some(({ revokedAt, revokedPeers }) => revokedAt !== undefined || revokedPeers)) {
    await pipeline.submit(admission.plain('CutOffRevokedNodes', ACTOR, {}))
  }

  if (!pipeline.state.cluster.get('info')?.transitEncryption) return

  await pipeline.submit(admission.plain('AdvanceTransitEncryption', ACTOR, {}))
}
