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

/** The transfer that moves a volume from or to this node. */
export function volumeTransfer(desired: DesiredState, uid: string): DesiredTransfer | undefined {
  return desired.transfers?.find(({ volumeUid }) => volumeUid === uid)
}

/** Plans a replica that moves offline; undefined for any other, and for one whose data is lost. */
export function planMovingReplica(
  { desired, received }: PlanContext,
  replica: DesiredReplica,
  pool: PoolConfig,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> | undefined {
  const { provisioned, volumeUid: uid } = replica
  const transfer = volumeTransfer(desired, uid)
  const existing = listing.volumes.get(uid)
  if (!transfer || (provisioned && !existing)) return undefined

  const isSource = transfer.source.node === desired.node
  const message = isSource ? `offline while it moves to ${transfer.target.node}` : ''
  const plan = minimalReplicaPlan(replica, 'Pending', message)
  const item = replicaItemKey(replica)
  const snapshotIndex = isSource ? -1 : nextSnapshotIndex(transfer, listing)

  // Volumes cannot shrink, so the target starts at the size of the smallest snapshot.
  const sizeBytes = transfer.snapshotSizesBytes[snapshotIndex] ?? replica.sizeBytes
  const volume: VolumeConfig = { uid, name: replica.volume, sizeBytes, provisioned, unlinked: true }
  const reason = `it moves from ${transfer.source.node} to ${transfer.target.node}`

  // A transfer needs the volume attached, but without its stable path, so that nothing can use it.
  if (existing?.kernelDevice === undefined || existing.ready) {
    return {
      ...plan,
      step: { type: 'EnsureReplica', item, pool, volume, creates: !existing, reason },
    }
  }

  const observed = { ...plan.observed, allocatedBytes: existing.allocatedBytes }
  if (isSource || snapshotIndex >= 0) return { item, observed }

  if (!provisioned && !received.has(transfer.id)) {
    return { item, observed, step: { type: 'Receive', item, pool, transfer, volume, reason } }
  }

  return {
    item,
    observed: { ...observed, sizeBytes: existing.sizeBytes, receivedTransfer: transfer.id },
  }
}

/** Plans a missing snapshot that this node is to receive; undefined for any other. */
export function planIncomingSnapshot(
  { desired }: PlanContext,
  { name, provisioned, uid }: DesiredSnapshot,
  pool: PoolConfig,
  listing: PoolListing,
): Pick<StorageItemPlan<ObservedSnapshot>, 'step'> | undefined {
  const transfer = desired.transfers?.find(({ snapshotUids }) => snapshotUids.includes(uid))
  if (provisioned || transfer?.target.node !== desired.node) return undefined

  const snapshotIndex = nextSnapshotIndex(transfer, listing)
  const scratchUid = `${SCRATCH_PREFIX}${transfer.id}`
  const targetVolume =
    transfer.volumeUid === undefined
      ? { uid: scratchUid, name: scratchUid }
      : listing.volumes.get(transfer.volumeUid)
  if (transfer.snapshotUids[snapshotIndex] !== uid || !targetVolume) return {}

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

/** Index of the first snapshot that the target lacks; -1 if it has all. */
function nextSnapshotIndex({ snapshotUids }: DesiredTransfer, listing: PoolListing): number {
  return snapshotUids.findIndex((uid) => !listing.snapshots.has(uid))
}

/** Removes the scratch volumes of transfers, backups and exports that have ended. */
export function planScratchRemoval(context: PlanContext, poolUid: string): RemoveReplica[] {
  const pool = context.pool(poolUid)
  if (pool?.view?.kind !== 'Listed') return []

  const { missing, volumes } = pool.view.listing
  const scratchUids = [...volumes.keys(), ...missing].filter((uid) =>
    uid.startsWith(SCRATCH_PREFIX),
  )
  if (scratchUids.length === 0) return []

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
