/** Ends the order that makes one replica give up its changes. */
import type { Replica, Volume } from '@keelson/shared/model'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { isConnected } from './connections.ts'
import { hasApplied } from './epochs.ts'
import { withStatus } from './status.ts'

/** Clears `discardingNode` once that node has rejoined a data replica, and is refused by none. */
export function endDiscard(state: StateView, volume: Volume): Volume {
  const { discardingNode } = volume.status
  if (discardingNode === undefined) return volume

  const replicas = dataReplicas(volume)
  const victim = replicas.find(({ node }) => node === discardingNode)
  if (!victim) return volume

  // Until both ends have applied this epoch, their link may be one that is about to be replaced.
  const reaches = (from: Replica, to: Replica): boolean =>
    hasApplied(state, from) && isConnected(from, to.node)

  const isRefused = victim.replication?.peers.some(
    ({ connection, node }) =>
      connection === 'StandAlone' && replicas.some((replica) => replica.node === node),
  )

  const hasRejoined = replicas.some((peer) => reaches(victim, peer) && reaches(peer, victim))
  return hasRejoined && !isRefused ? withStatus(volume, { discardingNode: undefined }) : volume
}
