/**
 * Builds new replica records, allocates their DRBD minors, ports and node IDs, and checks pool
 * capacity.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Replica, Snapshot, VolumeSpec } from '@keelson/shared/model'
import { formatSize, hasSnapshotCopy, isDiskful } from '@keelson/shared/model'
import { provisionableBytes } from '../../../placement/index.ts'
import {
  type NodeIndex,
  type NodeRecord,
  poolId,
  type ReadonlyTable,
  type StateView,
} from '../../../state/index.ts'

/** A pool of a node. */
export interface PoolLocation {
  readonly node: string
  readonly pool: string
}

/** The lowest DRBD minor to allocate. Lower minors are left for manually created resources. */
const FIRST_MINOR = 1000
/** The lowest DRBD port to allocate. */
const FIRST_PORT = 7000

/** Looks up the DRBD numbers in use. */
export interface UsedDrbdNumbers {
  readonly nodeIndex: Pick<NodeIndex, 'minorsOn' | 'portsOn'>
  readonly nodes: Pick<ReadonlyTable<NodeRecord>, 'get'>
}

/** The DRBD minors and ports in use, including those of replicas that are not stored yet. */
export function usedNumbersIncluding(
  { nodeIndex, nodes }: StateView,
  planned: readonly Replica[],
): UsedDrbdNumbers {
  const plannedNumbersOn = (node: string, field: 'drbdMinor' | 'drbdPort') =>
    planned.flatMap((replica) => (replica.node === node ? (replica[field] ?? []) : []))

  return {
    nodes,
    nodeIndex: {
      minorsOn: (node) =>
        new Set([...nodeIndex.minorsOn(node), ...plannedNumbersOn(node, 'drbdMinor')]),
      portsOn: (node) =>
        new Set([...nodeIndex.portsOn(node), ...plannedNumbersOn(node, 'drbdPort')]),
    },
  }
}

/** Whether the volume's storage class requires DRBD even for a single replica. */
export function alwaysUsesDrbd(
  { classes }: Pick<StateView, 'classes'>,
  { storageClass }: Pick<VolumeSpec, 'storageClass'>,
): boolean {
  return classes.get(storageClass)?.spec.replication?.always === true
}

/**
 * Builds a Pending diskful replica for each pool. A single replica gets no DRBD node ID, minor or
 * port unless `alwaysUseDrbd` is set.
 */
export function newReplicas(
  state: UsedDrbdNumbers,
  places: readonly PoolLocation[],
  alwaysUseDrbd: boolean,
): Replica[] {
  const usesDrbd = alwaysUseDrbd || places.length > 1
  return places.map((place, id) => newReplica(state, place, usesDrbd ? id : undefined))
}

/** Lists replicas for a message, such as "n1/p, n2/p, no data on n3". */
export function describeReplicaLocations(replicas: readonly Replica[]): string {
  return replicas
    .map(({ node, pool, role }) => (isDiskful({ role }) ? `${node}/${pool}` : `no data on ${node}`))
    .join(', ')
}

/** Builds a Pending diskful replica. With a DRBD node ID, it also gets a free minor and port. */
export function newReplica(
  state: UsedDrbdNumbers,
  place: PoolLocation,
  drbdNodeId?: number,
): Replica {
  const { node, pool } = place
  const lowestMinor = state.nodes.get(node)?.lowestDrbdMinor ?? FIRST_MINOR
  return {
    node,
    pool,
    role: 'Diskful',
    phase: 'Pending',
    devicePath: '',
    kernelDevice: '',
    allocatedBytes: 0,
    sizeBytes: 0,
    message: '',
    ...(drbdNodeId !== undefined && {
      drbdNodeId,
      drbdMinor: firstFree(state.nodeIndex.minorsOn(node), lowestMinor),
      drbdPort: firstFree(state.nodeIndex.portsOn(node), FIRST_PORT),
    }),
  }
}

/**
 * Appends a new diskful replica. If its node has a diskless client, the new replica replaces that
 * and keeps the DRBD node ID, minor and port, which the node has already configured.
 * Returns the new replica as `copy`, and the updated list.
 */
export function withNewDataReplica(
  state: UsedDrbdNumbers,
  replicas: readonly Replica[],
  place: PoolLocation,
): { readonly copy: Replica; readonly replicas: readonly Replica[] } {
  const diskless = replicas.find(({ node }) => node === place.node)
  const allocated = newReplica(state, place, diskless?.drbdNodeId ?? freeDrbdNodeId(replicas))
  const copy: Replica = {
    ...allocated,
    ...(diskless?.drbdMinor !== undefined && { drbdMinor: diskless.drbdMinor }),
    ...(diskless?.drbdPort !== undefined && { drbdPort: diskless.drbdPort }),
  }

  return { copy, replicas: [...replicas.filter((replica) => replica !== diskless), copy] }
}

/**
 * For a volume that is about to be created from a snapshot, redistributes the DRBD node IDs so that
 * the replicas whose pool has the snapshot get the lowest IDs. The replica with the lowest ID is
 * the source of the initial sync, so it must have the data.
 */
export function withSnapshotHoldersFirst(
  replicas: readonly Replica[],
  snapshot: Snapshot | undefined,
): readonly Replica[] {
  if (!snapshot) return replicas

  const byId = replicas
    .filter((replica) => isDiskful(replica) && replica.drbdNodeId !== undefined)
    .sort((a, b) => a.drbdNodeId! - b.drbdNodeId!)

  const lacksCopy = (replica: Replica) => Number(!hasSnapshotCopy(snapshot, replica))
  const holdersFirst = byId.toSorted((a, b) => lacksCopy(a) - lacksCopy(b))

  // The nth replica in the new order gets the nth lowest ID. Diskless replicas keep their IDs.
  return replicas.map((replica) => {
    const drbdNodeId = byId[holdersFirst.indexOf(replica)]?.drbdNodeId
    return drbdNodeId === undefined ? replica : { ...replica, drbdNodeId }
  })
}

/** An unused DRBD node ID for one more replica. */
export function freeDrbdNodeId(replicas: readonly Replica[]): number {
  return firstFree(new Set(replicas.flatMap(({ drbdNodeId }) => drbdNodeId ?? [])), 0)
}

/** The lowest number not taken. */
export function firstFree(taken: ReadonlySet<number>, from: number): number {
  let number = from
  while (taken.has(number)) number++
  return number
}

/** Raises RESOURCE_EXHAUSTED unless the pool can provision `sizeBytes`. */
export function requirePoolCapacity(
  state: StateView,
  place: PoolLocation,
  sizeBytes: number,
): void {
  requireProvisionable(
    state,
    place,
    sizeBytes,
    'has insufficient capacity',
    `up to ${formatSize(sizeBytes)}`,
  )
}

/**
 * Raises RESOURCE_EXHAUSTED unless a thick pool can provision snapshots of `sizeBytes`. What a thin
 * pool reserves depends on the kind of snapshot, and is checked on the writes of the request.
 */
export function requireSnapshotCapacity(
  state: StateView,
  place: PoolLocation,
  sizeBytes: number,
): void {
  if (state.nodeIndex.candidate(poolId(place.node, place.pool))?.thin) return

  requirePoolCapacity(state, place, sizeBytes)
}

/** Raises RESOURCE_EXHAUSTED unless the pool can provision a replica's growth. */
export function requireCapacityToGrow(
  state: StateView,
  place: PoolLocation,
  growthBytes: number,
): void {
  const needs = `${formatSize(growthBytes)} more`
  requireProvisionable(state, place, growthBytes, 'cannot grow the replica', needs)
}

/**
 * Raises RESOURCE_EXHAUSTED unless the pool can provision `bytes` more. The message reads "pool
 * n1/fast PROBLEM: needs NEEDS, 2 GiB can be provisioned".
 */
function requireProvisionable(
  state: StateView,
  { node, pool }: PoolLocation,
  bytes: number,
  problem: string,
  needs: string,
): void {
  const candidate = state.nodeIndex.candidate(poolId(node, pool))
  const available = candidate ? provisionableBytes(candidate) : 0
  if (bytes <= available) return

  const availableSize = formatSize(Math.max(0, available))
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `pool ${node}/${pool} ${problem}: needs ${needs}, ${availableSize} can be provisioned`,
    { reason: 'not-placeable' },
  )
}
