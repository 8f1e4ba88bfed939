/**
 * Plans the steps that copy snapshots and unreplicated volumes between nodes. The target receives
 * the snapshots in order into one volume, then the volume's own data if it moves too. A volume that
 * moves has no stable path on either node until the coordinator has decided which copy counts.
 */
import type {
  DesiredReplica,
  DesiredSnapshot,
  DesiredState,
  DesiredTransfer,
  ObservedReplica,
  ObservedSnapshot,
} from '@keelson/shared/model'
import { presentSpecs } from '@keelson/shared/node-items'
import { type PoolConfig, SCRATCH_PREFIX, type VolumeConfig } from '../pools/driver.ts'
import {
  minimalReplicaPlan,
  type PlanContext,
  replicaItemKey,
  type StorageItemPlan,
} from './plan-context.ts'
import type { Receive, RemoveReplica } from './step.ts'
import type { PoolListing } from './view.ts'

/** The snapshot index that means that no snapshot is left to receive. */
const NO_SNAPSHOT = -1

/** The transfer that moves a volume from or to this node. */
export function volumeTransfer(desired: DesiredState, uid: string): DesiredTransfer | undefined {
  return desired.transfers?.find(({ volumeUid }) => volumeUid === uid)
}

/**
 * Plans an unreplicated volume that is being copied to another node, on either end of the transfer.
 * Both nodes first take the volume offline. The target then receives the snapshots, and finally the
 * volume's own data. Returns undefined if the volume has no transfer, or its data is lost.
 */
export function planMovingReplica(
  { desired, received: finishedTransferIds }: PlanContext,
  replica: DesiredReplica,
  pool: PoolConfig,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> | undefined {
  const { provisioned: isProvisioned, volumeUid: uid } = replica
  const transfer = volumeTransfer(desired, uid)
  const existing = listing.volumes.get(uid)
  const isDataLost = isProvisioned && !existing
  if (!transfer || isDataLost) return undefined

  const isSource = transfer.source.node === desired.node
  const message = isSource ? `offline while it moves to ${transfer.target.node}` : ''
  const plan = minimalReplicaPlan(replica, 'Pending', message)
  const item = replicaItemKey(replica)
  const snapshotIndex = isSource ? NO_SNAPSHOT : nextSnapshotIndex(transfer, listing)
  const awaitsSnapshot = snapshotIndex !== NO_SNAPSHOT

  // The target writes each snapshot into this volume in turn. Volumes cannot shrink, so the volume
  // has the size of the next snapshot, and its full size once there is none (`NO_SNAPSHOT`).
  const sizeBytes = transfer.snapshotSizesBytes[snapshotIndex] ?? replica.sizeBytes
  const volume: VolumeConfig = {
    uid,
    name: replica.volume,
    sizeBytes,
    provisioned: isProvisioned,
    unlinked: true,
  }

  const reason = `it moves from ${transfer.source.node} to ${transfer.target.node}`

  // First take the volume offline: it needs a kernel device, but no symlink for consumers to open.
  const isOffline = existing?.kernelDevice !== undefined && !existing.ready
  if (!existing || !isOffline) {
    return {
      ...plan,
      step: { type: 'EnsureReplica', item, pool, volume, creates: !existing, reason },
    }
  }

  // The source only waits to be read. Snapshots are received by steps of their own.
  const observed = { ...plan.observed, allocatedBytes: existing.allocatedBytes }
  if (isSource || awaitsSnapshot) return { item, observed }

  const hasReceivedVolume = isProvisioned || finishedTransferIds.has(transfer.id)
  if (!hasReceivedVolume) {
    return { item, observed, step: { type: 'Receive', item, pool, transfer, volume, reason } }
  }

  // All data has arrived, so report the transfer as received.
  return {
    item,
    observed: { ...observed, sizeBytes: existing.sizeBytes, receivedTransfer: transfer.id },
  }
}

/**
 * Plans receiving a snapshot from another node: its data is copied into a local volume, which is
 * then snapshotted. Returns:
 *
 * - undefined if no transfer brings the snapshot here, or it was already created.
 * - `{}` while it must wait for earlier snapshots or for the local volume.
 * - `{ step }` if it can be received now.
 */
export function planIncomingSnapshot(
  { desired }: PlanContext,
  { name, provisioned: wasAlreadyCreated, uid }: DesiredSnapshot,
  pool: PoolConfig,
  listing: PoolListing,
): Pick<StorageItemPlan<ObservedSnapshot>, 'step'> | undefined {
  const transfer = desired.transfers?.find(({ snapshotUids }) => snapshotUids.includes(uid))
  if (wasAlreadyCreated || transfer?.target.node !== desired.node) return undefined

  const snapshotIndex = nextSnapshotIndex(transfer, listing)
  const isNextInOrder = transfer.snapshotUids[snapshotIndex] === uid
  const targetVolume = findReceivingVolume(transfer, listing)
  if (!isNextInOrder || !targetVolume) return {}

  const sizeBytes = transfer.snapshotSizesBytes[snapshotIndex]!
  const step: Receive = {
    type: 'Receive',
    item: `snapshot/${uid}`,
    pool,
    transfer,
    volume: { uid: targetVolume.uid, name: targetVolume.name, sizeBytes, unlinked: true },
    snapshot: { uid, name, volumeUid: targetVolume.uid },
    reason: `it moves here from ${transfer.source.node}`,
  }

  return { step }
}

/**
 * Returns the volume into which a transfer writes each snapshot's data before snapshotting it.
 * That is the moving volume (undefined until it exists), or a temporary one if only snapshots move.
 */
function findReceivingVolume(
  transfer: DesiredTransfer,
  listing: PoolListing,
): { readonly uid: string; readonly name: string } | undefined {
  if (transfer.volumeUid !== undefined) return listing.volumes.get(transfer.volumeUid)

  const scratchUid = `${SCRATCH_PREFIX}${transfer.id}`
  return { uid: scratchUid, name: scratchUid }
}

/** Index of the first snapshot that the target lacks; -1 if it has all. */
function nextSnapshotIndex({ snapshotUids }: DesiredTransfer, listing: PoolListing): number {
  return snapshotUids.findIndex((uid) => !listing.snapshots.has(uid))
}

/**
 * Plans the removal of a pool's temporary (scratch) volumes that no transfer, backup or export
 * needs any more. Their UID is `SCRATCH_PREFIX` plus the ID of a transfer or snapshot.
 */
export function planScratchRemoval(context: PlanContext, poolUid: string): RemoveReplica[] {
  const pool = context.pool(poolUid)
  if (pool?.view?.kind !== 'Listed') return []

  const { missing: lostVolumeUids, volumes } = pool.view.listing
  const scratchUids = [...volumes.keys(), ...lostVolumeUids].filter((uid) =>
    uid.startsWith(SCRATCH_PREFIX),
  )
  if (scratchUids.length === 0) return []

  // Collect the IDs of all transfers, and of the snapshots being transferred, backed up or
  // exported.
  const { items = [], transfers = [] } = context.desired
  const idsInUse = new Set(transfers.flatMap(({ id, snapshotUids }) => [id, ...snapshotUids]))
  for (const { task } of presentSpecs('backupJob', items).values()) {
    if (task.type === 'Upload') idsInUse.add(task.snapshotUid)
  }

  for (const { snapshotUid } of presentSpecs('volumeExport', items).values()) {
    idsInUse.add(snapshotUid)
  }

  return scratchUids
    .filter((uid) => !idsInUse.has(uid.slice(SCRATCH_PREFIX.length)))
    .map((volumeUid) => ({
      type: 'RemoveReplica',
      item: `replica/${volumeUid}`,
      pool: pool.config,
      volumeUid,
      reason: 'its transfer has ended',
    }))
}
