/**
 * Builds the reasons why a volume operation is waiting for a replica, such as an offline node or an
 * unfinished resync.
 */

import { isDiskful, isRetired, type Replica, type Volume } from '@keelson/shared/model'
import { copyTimeMs, type Wait } from '../../../operations/index.ts'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { findUnconfirmingSource } from './completion.ts'
import { disconnectedReplicaPair } from './connections.ts'

/**
 * Lists the reasons why an operation has to wait for the volume's replicas: one for each that
 * is offline, not Ready, unconfirmed, too small or disconnected.
 */
export function replicaWaits(state: StateView, volume: Volume): readonly Wait[] {
  const members = volume.status.replicas.filter(
    ({ phase, role }) => phase !== 'Deleting' && role !== 'Diskless',
  )

  // New replicas are last in the list, and the likeliest cause of a wait.
  const waits = members.toReversed().flatMap((replica): Wait | [] => {
    const { node, phase, sizeBytes } = replica
    if (!isOnline(state, node)) return { reason: `node ${node}`, node }

    if (phase !== 'Ready') return syncWait(volume, replica)

    const source = isDiskful(replica) && findUnconfirmingSource(volume, replica)
    if (source) {
      return { reason: `${source.node} to confirm the sync to ${node}`, node: source.node }
    }

    const isTooSmall = isDiskful(replica) && sizeBytes < volume.spec.sizeBytes
    return isTooSmall ? { reason: `the replica on ${node} to grow`, node } : []
  })

  const disconnected = disconnectedReplicaPair(volume)
  if (!disconnected) return waits

  const [node, peer] = disconnected
  return [...waits, { reason: `${node} to connect to ${peer}`, node }]
}

/**
 * Describes why an operation waits for a replica that is not Ready. `expectedMs` in the result is
 * how long the wait may normally last without visible progress.
 */
export function syncWait({ meta, spec, status }: Volume, replica: Replica): Wait {
  const { message, node, phase } = replica
  if (phase === 'Failed') return { reason: `the failed replica on ${node}: ${message}`, node }

  if (status.resyncPaused) {
    return {
      reason: `the paused resync to ${node}`,
      node,
      remedy: `keelson volume sync resume ${meta.name}`,
    }
  }

  if (status.resyncWaitingNodes?.includes(node)) {
    return { reason: `a free resync slot for ${node}`, node, expectedMs: Number.POSITIVE_INFINITY }
  }

  // Moves report each percent. Other copies may report nothing until they end.
  const bytesBetweenReports =
    status.move && !status.move.transfer ? spec.sizeBytes / 100 : spec.sizeBytes

  return {
    reason: `the replica on ${node} to sync`,
    node,
    expectedMs: copyTimeMs(bytesBetweenReports),
  }
}

/** The wait for a node to delete its replica. */
export function deletionWait(volume: Volume, replica: Replica): Wait {
  const { message, node } = replica
  if (isRetired(volume, replica)) {
    return {
      reason: `the other replicas to be proven current before ${node} deletes its data`,
      node,
    }
  }

  return { reason: `${node} to delete its replica${message && `: ${message}`}`, node }
}
