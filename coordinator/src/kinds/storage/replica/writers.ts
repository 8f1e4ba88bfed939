/**
 * Answers who may write to a volume. `writer-stages.ts` moves a node through the stages of
 * `status.writers`.
 */
import { isDiskful, type PossibleWriter, type Replica, type Volume } from '@keelson/shared/model'
import {
  dataReplicas,
  needsQuorum,
  recordedCopies,
  type StateView,
  waitsForPartner,
} from '../../../state/index.ts'
import { isFresh } from './epochs.ts'
import { findReplica, unlessEmpty, withStatus } from './status.ts'
import { isConfirmedOff, isNodeLost } from './unreachable-node.ts'

/** The node's entry among the nodes that are attached, or have not acknowledged their detach. */
export function findWriter({ status }: Volume, node: string): PossibleWriter | undefined {
  return status.writers?.find((writer) => writer.node === node)
}

/** The nodes whose next write could reach a replica that stays in use. */
export function activeWriters({ status }: Volume): readonly PossibleWriter[] {
  return status.writers?.filter(({ stage }) => stage !== 'Waiting' && stage !== 'CutOff') ?? []
}

/** Whether the node was detached while it was unreachable, so that its peers must refuse it. */
export function isReplaced(volume: Volume, node: string): boolean {
  const stage = findWriter(volume, node)?.stage
  return stage === 'Replaced' || stage === 'CutOff'
}

/** Whether the node may be writing, and is neither fenced nor outvoted. */
export function mayStillWrite(state: StateView, volume: Volume, node: string): boolean {
  const stage = findWriter(volume, node)?.stage
  if (stage !== 'Attached' && stage !== 'Detaching') return false
  if (volume.status.discardingNode === node) return false
  return !isConfirmedOff(state, volume, node) && !isOutvoted(state, volume, node)
}

/**
 * Whether an unreachable node has lost quorum, because it reaches too few disks. That permits a
 * failover. Its disks are safe only later, once the peers refuse it.
 */
export function isOutvoted(state: StateView, volume: Volume, node: string): boolean {
  if (!isNodeLost(state, volume, node)) return false
  if (isReplaced(volume, node)) return findWriter(volume, node)?.wasOutvoted === true

  if (!stopsWithoutPeers(state, volume, node)) return false

  // A connection that is still in its handshake may give the node a disk at any time.
  const isOutOfReach = (replica: Replica): boolean =>
    isFresh(state, replica) &&
    !replica.replication?.peers.some(
      (peer) => peer.node === node && peer.connection === 'Connected',
    )

  return lacksDisks(volume, node, isOutOfReach)
}

/** Whether the node reports a loss of quorum when it loses its peers. */
export function stopsWithoutPeers(state: StateView, volume: Volume, node: string): boolean {
  const soleCopy = volume.status.soleCopies?.find((copy) => copy.node === node)
  if (soleCopy && soleCopy.stage !== 'Guarded') return false

  // A replica that has left keeps its last setting, whatever the remaining ones require.
  const { enforcedCopies = 0, phase, replication } = findReplica(volume, node) ?? {}
  const keptQuorum = phase === 'Deleting' && replication?.quorum !== undefined && enforcedCopies > 1
  return keptQuorum || needsQuorum(state, volume)
}

/** Whether the node can add no write to its peers without the replicas that are out of reach. */
export function lacksDisks(
  volume: Volume,
  node: string,
  isOutOfReach: (replica: Replica) => boolean,
): boolean {
  const { retiredNodes = [], soleCopies = [] } = volume.status
  const inReach = dataReplicas(volume).filter((replica) => !isOutOfReach(replica))

  // A retired replica cannot stand in for the other one of two primaries.
  const retired = waitsForPartner(volume, node) ? [] : retiredNodes
  const peers = [...inReach.map((replica) => replica.node), ...retired].filter(
    (peer) => peer !== node,
  )

  const own = findReplica(volume, node)
  const needsOnePeer = soleCopies.some((copy) => copy.node === node) || (own && !isDiskful(own))
  return needsOnePeer ? peers.length === 0 : peers.length + 1 < recordedCopies(volume)
}

/** Replaces the node's entry, or removes it. */
export function withWriter(volume: Volume, node: string, next: PossibleWriter | undefined): Volume {
  const { writers = [] } = volume.status
  const updated = findWriter(volume, node)
    ? writers.flatMap((writer) => (writer.node === node ? (next ?? []) : writer))
    : writers.concat(next ?? [])

  return withStatus(volume, { writers: unlessEmpty(updated) })
}
