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

/**
 * Marks a newly attached node as unconfirmed if it has no local data and any replica may be stale.
 * The mark delays the node's promotion, so that it does not start to write on a stale peer's data.
 */
export function afterAttach(volume: Volume, node: string): Volume {
  const areAllCurrent = dataReplicas(volume).filter(hasSynced).every(isCurrent)
  const mayReachStaleData = lacksOwnData(volume, node) && !areAllCurrent
  return mayReachStaleData ? withUnconfirmed(volume, node, { isUnconfirmed: true }) : volume
}

/**
 * Handles the reboot of a node that writes to the volume without local data. Its DRBD has forgotten
 * which data generation it wrote, and would accept a stale peer. The node is therefore marked as
 * unconfirmed, which delays its promotion. For any other node, returns the same volume object.
 */
export function afterReboot(state: StateView, volume: Volume, node: string): Volume {
  const writer = volume.status.writers?.find((entry) => entry.node === node)
  if (!writer || writer.stage === 'Released' || !lacksOwnData(volume, node)) return volume

  // If its writes needed no quorum, only the node itself knew which replicas received the last
  // ones. No replica can then count as current (known to have every write).
  const areWritesUntraceable =
    writer.stage === 'Attached' && !writesNeedQuorum(state, volume, writer)

  const noReplica = () => false
  const reassessed = areWritesUntraceable ? withCurrent(volume, noReplica) : volume
  const unconfirmed = withUnconfirmed(reassessed, node, { isUnconfirmed: true })

  // The node's last writes may be newer than every report, so all replicas must report again.
  const everyReplica = () => true
  return withNewEpoch(state, unconfirmed, everyReplica)
}

/**
 * Allows diskless writers to promote. Clears the `isUnconfirmed` mark of each writer that is now
 * connected to a replica with every acknowledged write.
 */
export function confirmWriters(state: StateView, original: Volume): Volume {
  let volume = original

  for (const { isUnconfirmed, node } of original.status.writers ?? []) {
    if (!isUnconfirmed || !reachesCurrentData(state, original, node)) continue

    const confirmed = withUnconfirmed(volume, node, { isUnconfirmed: false })

    // Changing the replica's epoch makes the coordinator send the node its new desired state.
    volume = withNewEpoch(state, confirmed, (replica) => replica.node === node)
  }

  return volume
}

/**
 * Whether a diskless writer is stuck: its promotion waits for a connection to a replica with every
 * acknowledged write (`isUnconfirmed`), and no such replica is online and reporting.
 */
export function awaitsCurrentReplica(state: StateView, volume: Volume, node: string): boolean {
  if (!volume.status.writers?.some((writer) => writer.node === node && writer.isUnconfirmed)) {
    return false
  }

  return !dataReplicas(volume).some((replica) => isCurrent(replica) && isReporting(state, replica))
}

/**
 * Whether fresh reports show that the node has access to every acknowledged write, through its own
 * replica or a connected peer.
 */
function reachesCurrentData(state: StateView, volume: Volume, node: string): boolean {
  const localReplica = volume.status.replicas.find((replica) => replica.node === node)
  if (!localReplica || !isFresh(state, localReplica)) return false

  // An agent promotes without the coordinator's confirmation only if it reaches every data replica.
  // So a node that is already primary has reached the newest data.
  if (localReplica.replication?.role === 'Primary') return true

  return dataReplicas(volume).some(
    (replica) =>
      isCurrent(replica) &&
      isFresh(state, replica) &&
      (replica === localReplica || seesUpToDate(localReplica, replica.node)),
  )
}

/**
 * Sets or clears the mark that delays a diskless writer's promotion until it is known to reach
 * up-to-date data.
 */
function withUnconfirmed(
  volume: Volume,
  node: string,
  { isUnconfirmed }: { readonly isUnconfirmed: boolean },
): Volume {
  const writers = (volume.status.writers ?? []).map((writer): PossibleWriter => {
    if (writer.node !== node) return writer

    const { isUnconfirmed: _, ...confirmed } = writer
    return isUnconfirmed ? { ...confirmed, isUnconfirmed } : confirmed
  })

  return { ...volume, status: { ...volume.status, writers } }
}
