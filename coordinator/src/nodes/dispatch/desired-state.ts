/** Derives a node's desired state from the cluster state. */

import { assert } from '@keelson/shared/errors'
import {
  contentUidOf,
  type DesiredDiskTask,
  type DesiredPool,
  type DesiredReplica,
  type DesiredState,
  flatName,
  hasSnapshotCopy,
  type Intent,
  isClearingForRollback,
  isDiskful,
  isPoolAdopted,
  isRetired,
  type Replica,
  sourceOf,
  storageNameOf,
  substituteStorageName,
  type Volume,
  wasCompleted,
  wasPoolProvisioned,
  wasProvisioned,
  wasTaken,
} from '@keelson/shared/model'
import {
  desiredItems,
  isUnwantedCopy,
  type OnFault,
  tasksOf,
  transfersOn,
} from '../../kinds/index.ts'
import { firstReplica, makeRoomForTarget, poolId, type StateView } from '../../state/index.ts'
import { desiredIoSuspensions } from './desired-io-suspensions.ts'
import { desiredReplication } from './desired-replication.ts'

/** Pure; reads only what is placed on the node. */
export function deriveDesiredState(state: StateView, node: string): DesiredState {
  return { ...desiredWithoutReplicas(state, node), replicas: desiredReplicas(state, node) }
}

/** IDs in the order of their flat names, which is also the order that applying a delta gives. */
export function inNodeOrder(ids: Iterable<string>): readonly string[] {
  const named = [...ids].map((id) => ({ id, flat: flatName(id) }))
  return named.sort((a, b) => (a.flat < b.flat ? -1 : 1)).map(({ id }) => id)
}

/** The replicas of a node, in order of their volumes' names. */
export function desiredReplicas(state: StateView, node: string): DesiredReplica[] {
  return inNodeOrder(state.nodeIndex.volumesOn(node)).flatMap(
    (name) => desiredReplicaOn(state, state.volumes.get(name)!, node) ?? [],
  )
}

/** A desired state without replicas. With `onFault`, items that cannot be built are left out. */
export function desiredWithoutReplicas(
  state: StateView,
  node: string,
  onFault?: OnFault,
): DesiredState {
  const cluster = state.cluster.get('info')
  assert(cluster, 'the cluster has an id before any host')

  const holds = desiredIoSuspensions(state, node)
  const diskTasks = desiredDiskTasks(state, node)
  const transfers = transfersOn(state, node)
  const items = desiredItems(state, node, onFault)
  return {
    clusterId: cluster.clusterId,
    node,
    generation: state.generations.get(node)?.generation ?? 0,
    pools: desiredPools(state, node),
    replicas: [],
    snapshots: desiredSnapshots(state, node),
    ...(holds.length > 0 && { holds }),
    ...(diskTasks.length > 0 && { diskTasks }),
    ...(items.length > 0 && { items }),
    ...(transfers.length > 0 && { transfers }),
  }
}

/**
 * LED tasks stay in the desired state until they expire, and one-time tasks until they are done.
 */
function desiredDiskTasks(state: StateView, node: string): DesiredDiskTask[] {
  return tasksOf(state, node)
    .filter(({ phase, type }) => type === 'Locate' || phase === 'Pending')
    .map(({ diskUid, id, type, until }) => ({ id, diskUid, type, until }))
}

function desiredPools(state: StateView, node: string): DesiredPool[] {
  const wiped = state.hostKeys.get(node)?.wipedPoolUids ?? []
  return [...state.nodeIndex.poolsOn(node)].sort().map((id) => {
    const { meta, spec, status } = state.pools.get(id)!
    const { disks, encryption, kind, path, wipe } = spec
    const pool: DesiredPool = {
      uid: meta.uid,
      name: meta.name,
      kind,
      path,
      intent: status.phase === 'Deleting' ? 'Absent' : 'Present',
      ...(disks && !encryption && { disks }),
      ...(wipe !== undefined && !wiped.includes(meta.uid) && { wipe }),
      ...(wasPoolProvisioned(status) && { provisioned: true }),
      ...(isPoolAdopted(status) && { adopted: true }),
    }
    if (!encryption) return pool

    return { ...pool, path: '', encrypted: { path, disks: disks ?? [], encryption } }
  })
}

/** The desired replica of a volume on a node; undefined if there is none, or none yet. */
export function desiredReplicaOn(
  state: StateView,
  stored: Volume,
  node: string,
): DesiredReplica | undefined {
  // A move of 0.5.0 is stored with its source retired only after the next report.
  const volume = makeRoomForTarget(state, stored)
  const replica = volume.status.replicas.find((candidate) => candidate.node === node)
  if (!replica || waitsForSource(state, volume, replica)) return undefined

  return desiredReplica(state, volume, replica)
}

/**
 * Whether all replicas are created and initialized, so that they no longer depend on snapshots,
 * operations or other nodes' pools.
 */
export function isVolumeProvisioned({ status: { initialized, replicas } }: Volume): boolean {
  return replicas.every(
    (one) => wasProvisioned(one) && (initialized || one.drbdNodeId === undefined),
  )
}

/** Whether the snapshot that the replica is to be a copy of is still being taken. */
function waitsForSource(state: StateView, { meta, spec }: Volume, replica: Replica): boolean {
  if (replica.phase === 'Deleting' || wasProvisioned(replica)) return false
  if (!state.runningOperation('VolumeClone', `volume/${meta.name}`)) return false
  return !wasCompleted(state.snapshots.get(spec.sourceSnapshot))
}

function desiredReplica(state: StateView, volume: Volume, replica: Replica): DesiredReplica {
  const provisioned = wasProvisioned(replica)
  const begins = isDiskful(replica) && !provisioned && !joinsOthers(volume, replica)
  const snapshot = begins ? state.snapshots.get(sourceOf(volume)) : undefined

  // Where there is no part of the snapshot, the data comes from the others.
  const source = snapshot && hasSnapshotCopy(snapshot, replica) ? snapshot : undefined
  const replication = desiredReplication(state, volume, replica)
  const filesystem = filesystemOf(state, volume, replica)
  const { migration, storageName, temporaryFor } = volume.status
  const offline = migration?.stage === 'Copying' && !migration.vm && !replication
  const isReleased = replica.phase === 'Deleting' && !isRetired(volume, replica)
  return {
    volumeUid: replica.staleContentUid ?? contentUidOf(volume),
    volume: storageNameOf(volume),
    poolUid: state.pools.get(poolId(replica.node, replica.pool))?.meta.uid ?? '',
    role: replica.role,
    sizeBytes: volume.spec.sizeBytes,
    sourceSnapshotUid: source?.meta.uid ?? '',
    intent: isReleased || isClearingForRollback(volume) ? 'Absent' : 'Present',
    provisioned,
    ...(replica.drbdNodeId !== undefined && { drbdNodeId: replica.drbdNodeId }),
    ...(replica.drbdMinor !== undefined && { drbdMinor: replica.drbdMinor }),
    ...(replica.drbdPort !== undefined && { drbdPort: replica.drbdPort }),
    ...(replication && { replication }),
    ...(filesystem && { filesystem }),
    ...(storageName && !temporaryFor && { alias: flatName(volume.meta.name) }),
    ...(offline && { offline }),
  }
}

/**
 * A replica that comes later gets its data from its peers, not from what the volume once began as;
 * one that goes gets none.
 */
function joinsOthers({ status }: Volume, { node, phase }: Replica): boolean {
  return phase === 'Deleting' || status.initialized === true || status.move?.toNode === node
}

/** The node that initializes a new volume also creates its file system; an existing one is kept. */
function filesystemOf(state: StateView, volume: Volume, replica: Replica) {
  // A migrated volume has its data, whatever its new class says.
  const { storageName } = volume.status
  if (storageName && storageName !== substituteStorageName(volume.meta.uid)) return undefined

  const filesystem = state.classes.get(volume.spec.storageClass)?.spec.filesystem
  if (!filesystem || sourceOf(volume) !== '' || volume.status.filesystem !== undefined) {
    return undefined
  }

  return firstReplica(volume) === replica ? filesystem : undefined
}

function desiredSnapshots(state: StateView, node: string): DesiredState['snapshots'] {
  return inNodeOrder(state.nodeIndex.snapshotsOn(node)).flatMap((name) => {
    const snapshot = state.snapshots.get(name)!
    const replica = snapshot.status.replicas.find((candidate) => candidate.node === node)
    const volume = state.volumes.get(snapshot.spec.volume)
    if (!replica || !volume) return []

    // No node takes its part of a consistent snapshot until writes are suspended on all nodes.
    const { moment } = snapshot.status
    const isGoing = isUnwantedCopy(volume, replica)
    if (!isGoing && moment?.stage === 'Holding') return []

    const { transferOperation } = replica
    const isShared = moment !== undefined && !transferOperation && !isGoing && !wasTaken(replica)
    return {
      uid: snapshot.meta.uid,
      name: flatName(name),
      // An incoming copy names no real volume, so that no agent can take it from today's data.
      volumeUid: transferOperation ?? snapshot.status.contentUid ?? volume.meta.uid,
      poolUid: state.pools.get(poolId(node, replica.pool))?.meta.uid ?? '',
      intent: (isGoing ? 'Absent' : 'Present') satisfies Intent,
      provisioned: wasTaken(replica),
      ...(isShared && !volume.status.attachments?.length && { quiet: true }),
      // Only an adopted volume is created from a snapshot of its own record.
      ...(volume.spec.sourceSnapshot === name && { ofForeignData: true }),
    }
  })
}
