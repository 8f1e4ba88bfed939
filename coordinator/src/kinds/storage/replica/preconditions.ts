/** Lists a volume's data replicas, and checks that they are fully created and synced. */
import { type Replica, type Volume, wasProvisioned } from '@keelson/shared/model'
import { refuseVolume } from '../../common/refuse.ts'

/**
 * Raises FAILED_PRECONDITION until the replicas have their size and agree on their data. `problem`
 * names the refused action in the message, such as "cannot be verified".
 */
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

/** Whether DRBD is set up for the volume, but no replica has ever reported UpToDate data. */
export function isBeforeFirstSync({ status }: Volume): boolean {
  return !status.initialized && status.replicas.some(({ replication }) => replication !== undefined)
}

/** Whether the replica had all of the volume's data when its node last reported on it. */
export function hasSynced(replica: Replica): boolean {
  const { phase, replication } = replica
  if (!wasProvisioned(replica)) return false
  if (!replication) return phase === 'Ready' || phase === 'Unknown'
  return /^(UpToDate|Consistent|Outdated)$/.test(replication.disk)
}

/** Lists replica phases for a message, such as "n1 is Pending; n2 is Failed, REASON". */
export function describeReplicaPhases(replicas: readonly Replica[]): string {
  return replicas
    .map(({ message, node, phase }) => `${node} is ${phase}${message && `, ${message}`}`)
    .join('; ')
}
