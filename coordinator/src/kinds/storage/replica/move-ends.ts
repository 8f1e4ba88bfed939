/** Finds the source and target of a move, and keeps one or both of them when it ends. */

import type { Replica, ReplicaMove, Volume } from '@keelson/shared/model'
import { type Draft, dataReplicas, heldSource, isLimitedToTwoNodes } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isInFailedPool } from './failed-pools.ts'
import { crowdsDomain } from './move-target.ts'
import { hasSynced } from './preconditions.ts'
import { retireReplica } from './removal.ts'
import { acceptAsCurrent } from './sole-copies.ts'
import { findReplica, withStatus } from './status.ts'
import { touchNodes } from './volume-record.ts'

/** Whether the move uses DRBD, unlike an offline move or a move of snapshots only. */
export function movesByReplication({ status: { move } }: Volume): boolean {
  return move?.toNode !== '' && !move?.offline
}

/** The source and target replicas of the volume's move. Both exist in the stage Copying. */
export function findSourceAndTarget(volume: Volume): {
  readonly source: Replica
  readonly target: Replica
} {
  const { fromNode, toNode } = volume.status.move!
  return { source: findReplica(volume, fromNode)!, target: findReplica(volume, toNode)! }
}

/** The result of a move that has succeeded. */
export function successMessage({ fromNode, toNode }: ReplicaMove): string {
  return toNode === ''
    ? `moved the snapshots off ${fromNode}`
    : `moved from ${fromNode} to ${toNode}`
}

/** Ends the move, and leaves the replicas as they are. */
export function withoutMove(draft: Draft, volume: Volume): Volume {
  touchNodes(draft, volume)
  return withStatus(volume, { move: undefined })
}

/** Marks the source replica for deletion. Raises FAILED_PRECONDITION if that is unsafe. */
export function retireSource(draft: Draft, volume: Volume): Volume {
  return retireReplica(draft, volume, findSourceAndTarget(volume).source)
}

/** Ends a move whose target stays. */
export function finishMove(draft: Draft, volume: Volume): Volume {
  return withoutMove(draft, withTargetInSpecNodes(volume))
}

/** Ends the move with the target as an additional replica. */
export function keepSourceAndTarget(draft: Draft, volume: Volume): Volume {
  const { fromNode, toNode } = volume.status.move!

  // Placement assumed that the source would leave, so the two may share a failure domain. If they
  // do, record them in `crowdedNodes`, so that healing moves one away later.
  const isCrowded = crowdsDomain(draft.state, volume, toNode, dataReplicas(volume))
  const next = isCrowded ? withStatus(volume, { crowdedNodes: [fromNode, toNode] }) : volume
  return finishMove(draft, next)
}

/** Ends the move and removes its target replica. Raises FAILED_PRECONDITION if that is unsafe. */
export function undoMove(draft: Draft, volume: Volume): Volume {
  const target = findReplica(volume, volume.status.move!.toNode)
  const next = target ? retireReplica(draft, volume, target, { isNew: true }) : volume
  return withoutMove(draft, withValidSide(draft, volume, next))
}

/**
 * Names one replica as valid when the source of a move rejoins on DRBD 8.4, and has the other give
 * up its data. The peer has gone through data generations that DRBD may no longer relate to it.
 */
export function withValidSide({ stamp, state }: Draft, moving: Volume, undone: Volume): Volume {
  const source = heldSource(moving)
  const peer = dataReplicas(undone).find(({ node }) => node !== source?.node)
  if (!source || !peer || !isLimitedToTwoNodes(state, undone)) return undone

  const isIntact = (replica: Replica): boolean =>
    isOnline(state, replica.node) && hasSynced(replica) && !isInFailedPool(state, replica)

  // Without a sole copy, nothing was written during the move, and both have every write.
  const { soleCopies, writers } = undone.status
  const prefersPeer = isIntact(peer) || !isIntact(source) || writers
  const decided = soleCopies
    ? undone
    : acceptAsCurrent(undone, prefersPeer ? peer : source, 'Guarded', stamp.now)

  // Only a sole copy with its own disk proves that the other replica has no write of its own.
  const [valid, second] = decided.status.soleCopies!
  if (valid!.remote || second) return decided
  if (valid!.node === peer.node) return withStatus(decided, { discardingNode: source.node })
  return valid!.node === source.node ? withStatus(decided, { discardingNode: peer.node }) : decided
}

/**
 * Updates `spec.nodes`, the nodes that the volume is restricted to, at the end of a move. If the
 * target node is not listed, it replaces a listed node that has no replica any more.
 */
function withTargetInSpecNodes(volume: Volume): Volume {
  const { meta, spec } = volume
  const { target } = findSourceAndTarget(volume)
  const vacated = spec.nodes.find((node) =>
    dataReplicas(volume).every((replica) => replica.node !== node),
  )
  // A move of snapshots alone has no target replica.
  if (vacated === undefined || !target || spec.nodes.includes(target.node)) return volume

  const nodes = spec.nodes.map((node) => (node === vacated ? target.node : node)).sort()
  return { ...volume, meta: { ...meta, generation: meta.generation + 1 }, spec: { ...spec, nodes } }
}
