/**
 * Removes a permanently lost pool from a node that still exists. The data is gone, so the node only
 * releases the remaining devices and leaves the disks alone. The first transaction marks the pool,
 * and later ones remove its contents in batches.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  isDiskful,
  isLocked,
  isMovingOffline,
  type Replica,
  type StoragePool,
  type Volume,
} from '@keelson/shared/model'
import { createDraft, type Draft, poolId, type StateView } from '../../../state/index.ts'
import {
  dropAllSnapshots,
  hasCopyLeft,
  isLastCopy,
  notifyVolumeOperations,
  removeLostSnapshotCopy,
  snapshotsLostWith,
  withoutNode,
} from '../../cluster/node/remove-lost.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseProtected } from '../../common/protection.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { isImageCopy } from '../image-copy/index.ts'
import { vmRequiringLocalReplica } from '../replica/busy.ts'
import { withStatus } from '../replica/status.ts'
import { putVolume } from '../replica/volume-record.ts'
import { markDeleting } from '../volume/volume.ts'

/** Replicas or snapshots removed per transaction; one volume affects up to a dozen nodes. */
const BATCH_SIZE = 6

/** Raises FAILED_PRECONDITION unless the pool is lost and any data loss has been accepted. */
export function requirePoolLost(
  state: StateView,
  pool: StoragePool,
  { acceptDataLoss, dryRun }: CommandOf<'DeletePool'>,
): void {
  const { node } = pool.spec
  requirePoolUnusable(state, pool, acceptDataLoss)

  const volumes = volumesIn(state, pool)
  for (const [volume, replica] of volumes) {
    const vm = vmRequiringLocalReplica(state, volume, replica.node)
    const isOnlyReplica = volume.status.replicas.filter(isDiskful).length === 1
    if (vm !== undefined && isOnlyReplica) refuseVolumeInUse(volume, `is used by VM "${vm}"`)
  }

  // Collect the volumes and snapshots whose data would be lost. Cached images can be fetched again.
  const lost = volumes
    .filter(
      ([volume, replica]) => !isImageCopy(volume.meta.name) && isLastCopy(state, volume, replica),
    )
    .map(([volume]) => volume.meta.name)

  // Accepting the data loss does not override a volume's deletion protection.
  if (acceptDataLoss) {
    for (const name of lost) refuseProtected('volume', state.volumes.get(name))
  }

  lost.push(...snapshotsLostWith(state, lost, node, pool.meta.name))
  if (lost.length === 0 || acceptDataLoss || dryRun) return

  const moreNote = lost.length > 10 ? ` and ${lost.length - 10} more` : ''
  const names = lost.slice(0, 10).join(', ') + moreNote
  refusePool(
    pool,
    `has the only up-to-date replica of ${names}`,
    'breaks-redundancy',
    'to discard that data: --accept-data-loss',
  )
}

/**
 * Raises FAILED_PRECONDITION unless the pool's node is online and reports the pool as Failed. A
 * locked encrypted pool counts only with `acceptDataLoss`.
 */
function requirePoolUnusable(
  state: StateView,
  pool: StoragePool,
  acceptDataLoss: boolean | undefined,
): void {
  const { node } = pool.spec
  const id = poolId(node, pool.meta.name)

  // To API clients, a pool that is not known to be lost counts as still in use.
  const errorReason = 'in-use'

  if (state.nodes.get(node)?.status.phase !== 'Online') {
    refusePool(
      pool,
      'is on a node that is offline',
      errorReason,
      `if it is gone: keelson node delete ${node} --lost`,
    )
  }

  if (isLocked(pool) && !acceptDataLoss) {
    refusePool(
      pool,
      'is locked, not lost',
      errorReason,
      `use keelson pool unlock ${id} --key-file FILE; if its key is gone for good: --accept-data-loss`,
    )
  }

  const isUnusable = pool.status.phase === 'Failed' || isLocked(pool)
  if (!isUnusable) {
    refusePool(
      pool,
      `is ${pool.status.phase}, not lost: node ${node} still reports it`,
      errorReason,
      'delete it without --lost',
    )
  }
}

/** Raises FAILED_PRECONDITION with the message `pool "NODE/NAME" PROBLEM`. */
function refusePool(
  { meta, spec }: StoragePool,
  problem: string,
  reason: 'in-use' | 'breaks-redundancy',
  remedy: string,
): never {
  const message = `pool "${poolId(spec.node, meta.name)}" ${problem}`
  throw new KeelsonError('FAILED_PRECONDITION', message, { reason, details: [remedy] })
}

function volumesIn(state: StateView, { meta, spec }: StoragePool): [Volume, Replica][] {
  return [...state.nodeIndex.volumesOn(spec.node)].sort().flatMap((name) => {
    const volume = state.volumes.get(name)!
    const replica = volume.status.replicas.find((member) => member.node === spec.node)
    return replica && isDiskful(replica) && replica.pool === meta.name ? [[volume, replica]] : []
  })
}

function snapshotsIn(state: StateView, { meta, spec }: StoragePool): string[] {
  return [...state.nodeIndex.snapshotsOn(spec.node)]
    .sort()
    .filter((name) =>
      state.snapshots
        .get(name)
        ?.status.replicas.some(({ node, pool }) => node === spec.node && pool === meta.name),
    )
}

/**
 * The IDs of lost pools that still have replicas or snapshots on record. Only a lost pool can be
 * Deleting and have contents, because any other pool must be empty before its deletion.
 */
export function lostPools(state: StateView): string[] {
  return [...state.pools.entries()].flatMap(([id, pool]) => {
    if (pool.status.phase !== 'Deleting') return []
    return volumesIn(state, pool).length + snapshotsIn(state, pool).length > 0 ? [id] : []
  })
}

/**
 * Removes the next batch of a lost pool's contents from the records: its snapshots first, and its
 * replicas once no snapshot is left. Does nothing unless the pool is being deleted.
 */
export function decideForgetPool(
  state: StateView,
  { pool: id, stamp }: CommandOf<'ForgetPool'>,
): Decision {
  const draft = createDraft(state, stamp)
  const pool = state.pools.get(id)
  if (pool?.status.phase !== 'Deleting') return draft.decision({ name: id })

  const snapshots = snapshotsIn(state, pool).slice(0, BATCH_SIZE)
  for (const name of snapshots) {
    removeLostSnapshotCopy(draft, state.snapshots.get(name)!, pool.spec.node)
  }

  if (snapshots.length > 0) {
    draft.touchNode(pool.spec.node)
  } else {
    for (const [volume, replica] of volumesIn(state, pool).slice(0, BATCH_SIZE)) {
      dropReplicaData(draft, volume, replica)
    }
  }

  return draft.decision({ name: id })
}

/**
 * Records that a replica's data was lost with its pool. The replica becomes diskless and Deleting,
 * so that its node only releases the device. If no other copy is left, the volume is deleted.
 */
function dropReplicaData(draft: Draft, before: Volume, replica: Replica): void {
  const { node, pool } = replica

  // Tell the volume's running operations about the loss. An offline move reacts by undoing itself,
  // which changes the replicas, so the rest is left to the next cleanup pass over the pool.
  const volume = notifyVolumeOperations(draft, before, node)
  if (isMovingOffline(before)) return

  const diskless: Replica = {
    ...replica,
    role: 'Diskless',
    pool: '',
    phase: 'Deleting',
    sizeBytes: 0,
    allocatedBytes: 0,
  }

  const withoutReplica = withoutNode(draft.state, volume, node, draft.stamp.now)
  const next = withStatus(withoutReplica, {
    replicas: [...withoutReplica.status.replicas, diskless],
  })
  if (!hasCopyLeft(draft.state, volume, next)) {
    // Snapshots must be deleted before their volume, which then waits for a later pass.
    const hadSnapshots = dropAllSnapshots(draft, volume)
    if (hadSnapshots) return

    markDeleting(draft, next)
  } else {
    putVolume(draft, next)
  }

  for (const member of next.status.replicas) draft.touchNode(member.node)
  draft.event('Warning', 'ReplicaLost', `volume/${volume.meta.name}`, `with pool ${node}/${pool}`)
}
