/** Frees a connection for the target of a move on DRBD 8.4. */
import { isDiskful, type Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { connectedReplicas, isLimitedToTwoNodes } from './replication.ts'
import { asRetired } from './retired-replicas.ts'

/**
 * Retires the source of a move at its start if only two nodes can connect. The request has checked
 * that the replica can go. Records of 0.5.0 have such a move with a source that is not retired yet.
 */
export function makeRoomForTarget(state: StateView, volume: Volume): Volume {
  const { attachments = [], move } = volume.status
  if (!move?.toNode || attachments.some(({ node }) => node === move.fromNode)) return volume

  const staying = connectedReplicas(volume).filter(isDiskful)
  const source = staying.find(({ node }) => node === move.fromNode)
  const lacksRoom = staying.length === 3 && isLimitedToTwoNodes(state, volume)
  return source && lacksRoom ? asRetired(volume, source) : volume
}
