/** Lists a volume's data replicas, and checks that they are fully created and synced. */
import { isDiskful, type Replica, type Volume, wasProvisioned } from '@keelson/shared/model'
import { refuseVolume } from '../../common/refuse.ts'

/** Raises FAILED_PRECONDITION until the replicas have their size and agree on their data. */
export function requireInitialized(volume: Volume, problem: string): void {
  const { spec, status } = volume
  if (status.actualSizeBytes !== spec.sizeBytes) {
    refuseVolume(volume, `${problem}: it is still being created or resized`)
  }

  if (isBeforeFirstSync(volume)) {
    refuseVolume(volume, `${problem}: its initial sync has not finished`)
  }

  if (status.discardingNode !== undefined) {
    refuseVolume(
      volume,
      `${problem}: the changes made on ${status.discardingNode} are being discarded`,
    )
  }
}

/** Whether nodes have begun the volume, and none has said that its data counts. */
export function isBeforeFirstSync({ status }: Volume): boolean {
  return !status.initialized && status.replicas.some(({ replication }) => replication !== undefined)
}

/** Replicas with data that are not on their way out. */
export function dataReplicas({ status }: Volume): readonly Replica[] {
  return status.replicas.filter((one) => isDiskful(one) && one.phase !== 'Deleting')
}

/** Whether the replica had all of the volume's data when its node last reported on it. */
export function hasSynced(replica: Replica): boolean {
  const { phase, replication } = { ...replica, ...replica.lastWords }
  if (!wasProvisioned(replica)) return false
  if (!replication) return phase === 'Ready' || phase === 'Unknown'
  return replication.disk === 'UpToDate' || replication.disk === 'Outdated'
}

/** Whether a data replica has every acknowledged write, as `current-replicas.ts` last judged. */
export function isCurrent({ quorumHistory }: Replica): boolean {
  return quorumHistory !== 'Absent' && quorumHistory !== 'Unsynced'
}

/** "n1 is Pending; n2 is Failed, why". */
export function describeReplicaPhases(replicas: readonly Replica[]): string {
  return replicas
    .map(({ message, node, phase }) => `${node} is ${phase}${message && `, ${message}`}`)
    .join('; ')
}

/**
 * Whether a replica is Ready and has the volume's current size. It cannot wait for a resize:
 * DRBD grows a volume only after the offline replica that this one replaces has been removed.
 */
export function isComplete({ spec, status }: Volume, replica: Replica): boolean {
  // The volume has no size while a replica, such as the offline one, has never reported any.
  const largest = Math.max(...status.replicas.map((one) => one.sizeBytes))
  const sizeBytes = status.actualSizeBytes || largest || spec.sizeBytes
  return replica.phase === 'Ready' && (!isDiskful(replica) || replica.sizeBytes >= sizeBytes)
}
