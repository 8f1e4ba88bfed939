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
import { unreachedSoleCopy } from '@keelson/shared/model'
import { enumLabel } from '../../output/index.ts'

/** A volume's phase as a word. */
export function volumePhase(volume: Volume): string {
  return enumLabel(volumePhaseToJSON(volume.status?.phase ?? 0), 'VOLUME_PHASE_')
}

/** A replica's phase as a word. */
export function replicaPhase(volume: Volume, replica: Replica): string {
  if (isRetired(volume, replica)) return 'Retired'
  if (isReady(replica) && mayLackWrites(volume, replica)) return 'MayLackWrites'

  return enumLabel(replicaPhaseToJSON(replica.phase), 'REPLICA_PHASE_')
}

/** What a replica is for, as a word. */
export function replicaRole({ role }: Replica): string {
  return enumLabel(replicaRoleToJSON(role), 'REPLICA_ROLE_')
}

/** Data replicas and diskless clients. */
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
  const usable = copies.filter((replica) => isReady(replica) && !mayLackWrites(volume, replica))
  return `${usable.length}/${copies.length}`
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

/** Whether the replica has left the volume, but keeps its data for now. */
export function isRetired({ status }: Volume, { node, phase }: Replica): boolean {
  return phase === ReplicaPhase.REPLICA_PHASE_DELETING && !!status?.retiredNodes.includes(node)
}

/** Whether a data replica is cut off from a sole copy, whatever DRBD says of its disk. */
export function mayLackWrites({ status }: Volume, replica: Replica): boolean {
  const hasData = replica.role === ReplicaRole.REPLICA_ROLE_DISKFUL
  return hasData && unreachedSoleCopy(status?.soleCopies ?? [], replica) !== undefined
}

function isReady({ phase }: Replica): boolean {
  return phase === ReplicaPhase.REPLICA_PHASE_READY
}
