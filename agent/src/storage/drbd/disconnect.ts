/** Ends connections of DRBD 9 without asking the peers, which may not answer. */
import type { KernelPeer } from './kernel/index.ts'
import type { DrbdTools } from './tools.ts'

/** The connections stay StandAlone. */
export async function disconnectPeers(
  tools: DrbdTools,
  resource: string,
  peers: readonly Pick<KernelPeer, 'nodeId'>[],
  signal?: AbortSignal,
): Promise<void> {
  for (const { nodeId } of peers) {
    await tools.setup(['disconnect', resource, String(nodeId), '--force=yes'], { signal })
  }
}
