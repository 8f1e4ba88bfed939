/** Labels, counts and predicates for displaying a volume's replicas. */
import {
  type Replica,
  ReplicaPhase,
  ReplicaRole,
  replicaPhaseToJSON,
  replicaRoleToJSON,
  type Volume,
  volumePhaseToJSON,
} from '@keelson/shared/api'
import { enumLabel } from '../../output/index.ts'

/** A volume's phase as a word. */
export function volumePhase(volume: Volume): string {
  return enumLabel(volumePhaseToJSON(volume.status?.phase ?? 0), 'VOLUME_PHASE_')
}

/** A replica's phase as a word. */
export function replicaPhase(replica: Replica): string {
  return enumLabel(replicaPhaseToJSON(replica.phase), 'REPLICA_PHASE_')
}

/** What a replica is for, as a word. */
export function replicaRole({ role }: Replica): string {
  return enumLabel(replicaRoleToJSON(role), 'REPLICA_ROLE_')
}

/** Copies and witnesses. */
export function replicasOf(volume: Volume): readonly Replica[] {
  return volume.status?.replicas ?? []
}

/** The replicas that hold data. Only these count toward the requested number. */
export function dataReplicas(volume: Volume): readonly Replica[] {
  return replicasOf(volume).filter(({ role }) => role === ReplicaRole.REPLICA_ROLE_DISKFUL)
}

/** "2/3": usable copies of all. */
export function readyReplicaRatio(volume: Volume): string {
  const copies = dataReplicas(volume)
  return `${copies.filter(isReady).length}/${copies.length}`
}

/** "n3" if it votes, "n3 (Unknown)" while it does not. */
export function formatTiebreaker(volume: Volume): string {
  const told = replicasOf(volume)
    .filter(isTiebreaker)
    .map((replica) =>
      isReady(replica) ? replica.node : `${replica.node} (${replicaPhase(replica)})`,
    )

  return told.join(', ')
}

/** What its data began as a copy of: the name of a snapshot, "image/debian-13", or nothing. */
export function formatVolumeSource({ spec }: Volume): string {
  return spec?.image === undefined ? (spec?.sourceSnapshot ?? '') : `image/${spec.image}`
}

/** Whether the replica's status is current. That of an offline node is stale. */
export function hasCurrentStatus({ phase }: Replica): boolean {
  return phase !== ReplicaPhase.REPLICA_PHASE_UNKNOWN
}

/** Whether the replica uses DRBD, even while its node reports no replication status. */
export function isReplicated({ drbdNodeId }: Replica): boolean {
  return drbdNodeId !== undefined
}

/** Whether it only votes. */
export function isTiebreaker({ role }: Replica): boolean {
  return role === ReplicaRole.REPLICA_ROLE_TIE_BREAKER
}

function isReady({ phase }: Replica): boolean {
  return phase === ReplicaPhase.REPLICA_PHASE_READY
}
