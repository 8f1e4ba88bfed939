/** Keeps a new leader from giving up a disk on the strength of its predecessor's reports. */
import { refusePrecondition } from '@keelson/shared/errors'
import type { Term } from '../term.ts'

/**
 * Throws FAILED_PRECONDITION if a node that shares a volume with `node` counts as Online, but has
 * not connected to this leader. Its stored reports can be of any age, and may vouch for writes that
 * it has since forgotten in a reboot. That ends once it connects or is marked Offline.
 */
export function requirePeersHeard(
  { dispatcher, pipeline: { state } }: Pick<Term, 'dispatcher' | 'pipeline'>,
  node: string,
): void {
  const isUnheard = (peer: string): boolean =>
    peer !== node &&
    state.nodes.get(peer)?.status.phase === 'Online' &&
    dispatcher.presence(peer) === undefined

  for (const volume of state.nodeIndex.volumesOn(node)) {
    const unheard = state.volumes.get(volume)?.status.replicas.find((one) => isUnheard(one.node))
    if (!unheard) continue

    refusePrecondition(
      `it is not known yet which replicas of volume "${volume}" have every write: ` +
        `${unheard.node} has not reported since the coordinator started`,
      'try again in 15 s',
    )
  }
}
