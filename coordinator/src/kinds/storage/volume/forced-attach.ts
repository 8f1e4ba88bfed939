/** Records what an administrator gives up with `volume attach --force`. */

import { isDiskful, type PossibleWriter, type Volume } from '@keelson/shared/model'
import { dataReplicas, type StateView, wantedCopies } from '../../../state/index.ts'
import { isConnected } from '../replica/connections.ts'
import { inSyncWith, nodesNewerThan } from '../replica/current-replicas.ts'
import { acceptAsCurrent, findSoleCopy } from '../replica/sole-copies.ts'
import { findReplica, withStatus } from '../replica/status.ts'
import { isOutvoted } from '../replica/writers.ts'

/** Makes the node's replica the sole copy and its only writer, without waiting for any proof. */
export function withForcedWriter(
  state: StateView,
  volume: Volume,
  node: string,
  now: number,
): Volume {
  const replica = findReplica(volume, node)
  if (!replica || !isDiskful(replica)) return volume

  // Only one node can be told to discard its changes. Any other reports a split brain.
  const newerNodes = nodesNewerThan(state, volume, replica)
  const candidates = dataReplicas(volume).filter(
    (peer) => newerNodes.includes(peer.node) && !isConnected(replica, peer.node),
  )

  const victim = candidates.find((peer) => findSoleCopy(volume, peer.node)) ?? candidates[0]
  const earlierVictim =
    volume.status.discardingNode === node ? undefined : volume.status.discardingNode

  const replaced = (volume.status.writers ?? [])
    .filter((writer) => writer.node !== node && writer.stage !== 'Waiting')
    .map(
      (writer): PossibleWriter => ({
        node: writer.node,
        stage: 'CutOff',
        ...(isOutvoted(state, volume, writer.node) && { wasOutvoted: true }),
      }),
    )

  const hasQuorum = inSyncWith(state, volume, replica).length >= wantedCopies(volume)
  return withStatus(acceptAsCurrent(volume, replica, hasQuorum ? 'Guarded' : 'Alone', now), {
    discardingNode: victim?.node ?? earlierVictim,
    writers: [...replaced, { node, stage: 'Attached' }],
  })
}
