/**
 * Builds new replica records, allocates their DRBD minors, ports and node IDs, and checks pool
 * capacity.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Replica, Snapshot, VolumeSpec } from '@keelson/shared/model'
import { formatSize, hasSnapshotCopy, isDiskful } from '@keelson/shared/model'
import { provisionableBytes } from '../../../placement/index.ts'
import { type NodeIndex, poolId, type StateView } from '../../../state/index.ts'

/** A pool of a node. */
export interface PoolLocation {
  readonly node: string
  readonly pool: string
}

/** Lowest DRBD minor handed out; lower ones are left to resources made by hand. */
const FIRST_MINOR = 1000
/** Lowest DRBD port handed out. */
const FIRST_PORT = 7000

/** Looks up the DRBD numbers in use. */
export interface UsedDrbdNumbers {
  readonly nodeIndex: Pick<NodeIndex, 'minorsOn' | 'portsOn'>
}

/** The numbers taken in a state and by replicas that are to be made with it. */
export function usedNumbersIncluding(
  { nodeIndex }: StateView,
  made: readonly Replica[],
): UsedDrbdNumbers {
  const on = (node: string, number: 'drbdMinor' | 'drbdPort') =>
    made.flatMap((one) => (one.node === node ? (one[number] ?? []) : []))

  return {
    nodeIndex: {
      minorsOn: (node) => new Set([...nodeIndex.minorsOn(node), ...on(node, 'drbdMinor')]),
      portsOn: (node) => new Set([...nodeIndex.portsOn(node), ...on(node, 'drbdPort')]),
    },
  }
}

/** Whether the volume's class wants replicated devices also where there is one replica. */
export function alwaysReplicates(
  { classes }: Pick<StateView, 'classes'>,
  { storageClass }: Pick<VolumeSpec, 'storageClass'>,
): boolean {
  return classes.get(storageClass)?.spec.replication?.always === true
}

/**
 * Diskful replicas in these places, not made yet, and a tiebreaker if a node is named for it; with
 * DRBD's numbers if there are several, or if one alone is to have them too.
 */
export function newReplicas(
  state: UsedDrbdNumbers,
  places: readonly PoolLocation[],
  tiebreaker: string,
  always: boolean,
): Replica[] {
  const replicated = always || places.length > 1
  const replicas = places.map((place, id) => newReplica(state, place, replicated ? id : undefined))
  return tiebreaker === ''
    ? replicas
    : [...replicas, newTiebreaker(state, tiebreaker, places.length)]
}

/** The record of a new tiebreaker on this node. */
export function newTiebreaker(state: UsedDrbdNumbers, node: string, drbdNodeId: number): Replica {
  return { ...newReplica(state, { node, pool: '' }, drbdNodeId), role: 'TieBreaker' }
}

/** "n1/p, n2/p, tiebreaker on n3". */
export function describeReplicaLocations(replicas: readonly Replica[]): string {
  return replicas
    .map((replica) =>
      isDiskful(replica)
        ? `${replica.node}/${replica.pool}`
        : `${replica.role === 'TieBreaker' ? 'tie-breaker' : 'no data'} on ${replica.node}`,
    )
    .join(', ')
}

/** A replica in this place, not made yet; with DRBD's numbers if it gets a node id. */
export function newReplica(
  state: UsedDrbdNumbers,
  place: PoolLocation,
  drbdNodeId?: number,
): Replica {
  const { node, pool } = place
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
      drbdMinor: firstFree(state.nodeIndex.minorsOn(node), FIRST_MINOR),
      drbdPort: firstFree(state.nodeIndex.portsOn(node), FIRST_PORT),
    }),
  }
}

/**
 * The replicas with a new one with data at the end. It takes the place and the numbers of a
 * tiebreaker or diskless client on its node: the node knows the volume already.
 */
export function withNewDataReplica(
  state: UsedDrbdNumbers,
  replicas: readonly Replica[],
  place: PoolLocation,
): { readonly copy: Replica; readonly replicas: readonly Replica[] } {
  const vote = replicas.find(({ node }) => node === place.node)
  const fresh = newReplica(state, place, vote?.drbdNodeId ?? freeDrbdNodeId(replicas))
  const copy: Replica = {
    ...fresh,
    ...(vote?.drbdMinor !== undefined && { drbdMinor: vote.drbdMinor }),
    ...(vote?.drbdPort !== undefined && { drbdPort: vote.drbdPort }),
  }

  return { copy, replicas: [...replicas.filter((one) => one !== vote), copy] }
}

/**
 * Renumbers replicas that do not exist yet, so that those with a copy of the snapshot have the
 * lowest node ids. The replica with the lowest id is the source of the first sync.
 */
export function withSnapshotHoldersFirst(
  replicas: readonly Replica[],
  snapshot: Snapshot | undefined,
): readonly Replica[] {
  if (!snapshot) return replicas

  const byId = replicas
    .filter((one) => isDiskful(one) && one.drbdNodeId !== undefined)
    .sort((a, b) => a.drbdNodeId! - b.drbdNodeId!)

  const lacksCopy = (one: Replica) => Number(!hasSnapshotCopy(snapshot, one))
  const wanted = byId.toSorted((a, b) => lacksCopy(a) - lacksCopy(b))
  return replicas.map((one) => {
    const drbdNodeId = byId[wanted.indexOf(one)]?.drbdNodeId
    return drbdNodeId === undefined ? one : { ...one, drbdNodeId }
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

/** RESOURCE_EXHAUSTED, with figures, unless `sizeBytes` fit in the pool. */
export function requirePoolCapacity(
  state: StateView,
  place: PoolLocation,
  sizeBytes: number,
): void {
  requirePromise(
    state,
    place,
    sizeBytes,
    'has insufficient capacity',
    `up to ${formatSize(sizeBytes)}`,
  )
}

/** RESOURCE_EXHAUSTED, with figures, unless the replica can grow in its pool. */
export function requireCapacityToGrow(
  state: StateView,
  place: PoolLocation,
  growthBytes: number,
): void {
  const needs = `${formatSize(growthBytes)} more`
  requirePromise(state, place, growthBytes, 'cannot grow the replica', needs)
}

function requirePromise(
  state: StateView,
  { node, pool }: PoolLocation,
  bytes: number,
  problem: string,
  needs: string,
): void {
  const candidate = state.nodeIndex.candidate(poolId(node, pool))
  const available = candidate ? provisionableBytes(candidate) : 0
  if (bytes <= available) return

  const left = formatSize(Math.max(0, available))
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `pool ${node}/${pool} ${problem}: needs ${needs}, ${left} can be provisioned`,
    { reason: 'not-placeable' },
  )
}
