/** Keeps a new leader from giving up a disk on the strength of its predecessor's reports. */
import { sleep } from '@keelson/shared/runtime'
import type { Term } from '../term.ts'

const POLL_MS = 100

/**
 * Waits until each node that shares a volume with `node` has connected to this leader, or is marked
 * Offline. Until then its stored reports can be of any age, and may vouch for writes that it has
 * since forgotten in a reboot. A dry run gives up nothing, and need not wait. `current` throws once
 * the term has ended.
 */
export async function untilPeersHeard(
  current: () => Term,
  node: string,
  signal?: AbortSignal,
): Promise<void> {
  for (let term = current(); hasUnheardPeer(term, node); term = current()) {
    await sleep(term.clock, POLL_MS, signal)
  }
}

function hasUnheardPeer({ dispatcher, pipeline: { state } }: Term, node: string): boolean {
  const isUnheard = (peer: string): boolean =>
    peer !== node &&
    state.nodes.get(peer)?.status.phase === 'Online' &&
    dispatcher.presence(peer) === undefined

  return [...state.nodeIndex.volumesOn(node)].some((volume) =>
    state.volumes.get(volume)?.status.replicas.some((replica) => isUnheard(replica.node)),
  )
}
