/**
 * The part of the safety rule for writers without their own data. DRBD keeps such a node away from
 * data that is older than any it has seen, but after an attach or a reboot it has seen none. Its
 * attachment is therefore unconfirmed until it reaches a current replica.
 */
import type { PossibleWriter, Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { seesUpToDate } from './connections.ts'
import { withCurrent } from './current-replicas.ts'
import { isFresh, isReporting, withNewEpoch } from './epochs.ts'
import { writesNeedQuorum } from './possible-writers.ts'
import { dataReplicas, hasSynced, isCurrent } from './preconditions.ts'

/** Whether the node depends on its peers' data, because it has no replica or an empty one. */
export function lacksOwnData(volume: Volume, node: string): boolean {
  const localReplica = dataReplicas(volume).find((replica) => replica.node === node)
  return !localReplica || localReplica.quorumHistory === 'Unsynced'
}

/** Marks a new attachment as unconfirmed if its node has no data and any replica may be stale. */
export function afterAttach(volume: Volume, node: string): Volume {
  const areAllCurrent = dataReplicas(volume).filter(hasSynced).every(isCurrent)
  return lacksOwnData(volume, node) && !areAllCurrent ? withUnconfirmed(volume, node, true) : volume
}

/**
 * Marks a rebooted writer as unconfirmed if it has no data of its own. For any other node, returns
 * the same volume object.
 */
export function afterReboot(state: StateView, volume: Volume, node: string): Volume {
  const writer = volume.status.writers?.find((entry) => entry.node === node)
  if (!writer || writer.stage === 'Released' || !lacksOwnData(volume, node)) return volume

  // Without quorum, only the writer knew who has its last writes.
  const areWritesUntraceable =
    writer.stage === 'Attached' && !writesNeedQuorum(state, volume, writer)

  const judged = areWritesUntraceable ? withCurrent(volume, () => false) : volume

  // The node's last writes may be newer than every report, so all replicas must report again.
  return withNewEpoch(state, withUnconfirmed(judged, node, true), () => true)
}

/** Confirms the attachment of each writer that has reached a current replica. */
export function confirmWriters(state: StateView, original: Volume): Volume {
  let volume = original

  for (const { isUnconfirmed, node } of original.status.writers ?? []) {
    if (!isUnconfirmed || !reachesCurrentData(state, original, node)) continue

    // The new epoch sends the decision to the node.
    volume = withNewEpoch(
      state,
      withUnconfirmed(volume, node, false),
      (replica) => replica.node === node,
    )
  }

  return volume
}

/** Whether the node's attachment is unconfirmed, and no online replica could confirm it. */
export function awaitsCurrentReplica(state: StateView, volume: Volume, node: string): boolean {
  if (!volume.status.writers?.some((writer) => writer.node === node && writer.isUnconfirmed)) {
    return false
  }

  return !dataReplicas(volume).some((replica) => isCurrent(replica) && isReporting(state, replica))
}

function reachesCurrentData(state: StateView, volume: Volume, node: string): boolean {
  const localReplica = volume.status.replicas.find((replica) => replica.node === node)
  if (!localReplica || !isFresh(state, localReplica)) return false

  // An agent that reaches every data replica promotes without waiting for the coordinator.
  if (localReplica.replication?.role === 'Primary') return true

  return dataReplicas(volume).some(
    (replica) =>
      isCurrent(replica) &&
      isFresh(state, replica) &&
      (replica === localReplica || seesUpToDate(localReplica, replica.node)),
  )
}

function withUnconfirmed(volume: Volume, node: string, isUnconfirmed: boolean): Volume {
  const writers = (volume.status.writers ?? []).map((writer): PossibleWriter => {
    if (writer.node !== node) return writer

    const { isUnconfirmed: _, ...confirmed } = writer
    return isUnconfirmed ? { ...confirmed, isUnconfirmed } : confirmed
  })

  return { ...volume, status: { ...volume.status, writers } }
}
