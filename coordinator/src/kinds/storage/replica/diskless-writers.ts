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
  const own = dataReplicas(volume).find((one) => one.node === node)
  return !own || own.quorumHistory === 'Unsynced'
}

/** The volume after its attachment to a node, which need not wait if no replica can be stale. */
export function afterAttach(volume: Volume, node: string): Volume {
  const areAllCurrent = dataReplicas(volume).filter(hasSynced).every(isCurrent)
  return lacksOwnData(volume, node) && !areAllCurrent ? withUnconfirmed(volume, node, true) : volume
}

/** The volume after a node's reboot; the same object unless the node writes without own data. */
export function afterReboot(state: StateView, volume: Volume, node: string): Volume {
  const writer = volume.status.writers?.find((one) => one.node === node)
  if (!writer || writer.stage === 'Released' || !lacksOwnData(volume, node)) return volume

  // Without quorum, only the writer knew who has its last writes.
  const isForgotten = writer.stage === 'Attached' && !writesNeedQuorum(state, volume, writer)
  const judged = isForgotten ? withCurrent(volume, () => false) : volume

  // Those writes may be newer than every report.
  return withNewEpoch(state, withUnconfirmed(judged, node, true), () => true)
}

/** Confirms the attachment of each writer that has reached a current replica. */
export function confirmWriters(state: StateView, given: Volume): Volume {
  let volume = given

  for (const { isUnconfirmed, node } of given.status.writers ?? []) {
    if (!isUnconfirmed || !reachesCurrentData(state, given, node)) continue

    // The new epoch sends the decision to the node.
    volume = withNewEpoch(state, withUnconfirmed(volume, node, false), (one) => one.node === node)
  }

  return volume
}

/** Whether the node's attachment is unconfirmed, and no online replica could confirm it. */
export function awaitsCurrentReplica(state: StateView, volume: Volume, node: string): boolean {
  if (!volume.status.writers?.some((one) => one.node === node && one.isUnconfirmed)) return false

  return !dataReplicas(volume).some((one) => isCurrent(one) && isReporting(state, one))
}

function reachesCurrentData(state: StateView, volume: Volume, node: string): boolean {
  const own = volume.status.replicas.find((one) => one.node === node)
  if (!own || !isFresh(state, own)) return false

  // An agent that reaches every data replica promotes without waiting for the coordinator.
  if (own.replication?.role === 'Primary') return true

  return dataReplicas(volume).some(
    (one) => isCurrent(one) && isFresh(state, one) && (one === own || seesUpToDate(own, one.node)),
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
