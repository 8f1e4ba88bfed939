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
  wanted: DesiredReplica,
  pool: PoolConfig,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> | undefined {
  const { provisioned, volumeUid: uid } = wanted
  const transfer = volumeTransfer(desired, uid)
  const found = listing.volumes.get(uid)
  if (!transfer || (provisioned && !found)) return undefined

  const isSource = transfer.source.node === desired.node
  const message = isSource ? `offline while it moves to ${transfer.target.node}` : ''
  const planned = minimalReplicaPlan(wanted, 'Pending', message)
  const item = replicaItemKey(wanted)
  const next = isSource ? -1 : nextSnapshot(transfer, listing)

  // Volumes cannot shrink, so the target starts at the size of the smallest snapshot.
  const sizeBytes = transfer.snapshotSizesBytes[next] ?? wanted.sizeBytes
  const volume: VolumeConfig = { uid, name: wanted.volume, sizeBytes, provisioned, unlinked: true }
  const reason = `it moves from ${transfer.source.node} to ${transfer.target.node}`
  if (found?.kernelDevice === undefined || found.ready) {
    return {
      ...planned,
      step: { type: 'EnsureReplica', item, pool, volume, creates: !found, reason },
    }
  }

  const observed = { ...planned.observed, allocatedBytes: found.allocatedBytes }
  if (isSource || next >= 0) return { item, observed }

  if (!provisioned && !received.has(transfer.id)) {
    return { item, observed, step: { type: 'Receive', item, pool, transfer, volume, reason } }
  }

  return {
    item,
    observed: { ...observed, sizeBytes: found.sizeBytes, receivedTransfer: transfer.id },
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

  const next = nextSnapshot(transfer, listing)
  const scratch = `${SCRATCH_PREFIX}${transfer.id}`
  const into =
    transfer.volumeUid === undefined
      ? { uid: scratch, name: scratch }
      : listing.volumes.get(transfer.volumeUid)
  if (transfer.snapshotUids[next] !== uid || !into) return {}

  const sizeBytes = transfer.snapshotSizesBytes[next]!
  const step: Receive = {
    type: 'Receive',
    item: `snapshot/${uid}`,
    pool,
    transfer,
    volume: { uid: into.uid, name: into.name, sizeBytes, unlinked: true },
    snapshot: { uid, name, volumeUid: into.uid },
    reason: `it moves here from ${transfer.source.node}`,
  }

  return { step }
}

/** Index of the first snapshot that the target lacks; -1 if it has all. */
function nextSnapshot({ snapshotUids }: DesiredTransfer, listing: PoolListing): number {
  return snapshotUids.findIndex((uid) => !listing.snapshots.has(uid))
}

/** Removes the scratch volumes of transfers, backups and exports that have ended. */
export function planScratchRemoval(context: PlanContext, poolUid: string): RemoveReplica[] {
  const pool = context.pool(poolUid)
  if (pool?.view?.kind !== 'Listed') return []

  const { missing, volumes } = pool.view.listing
  const scratch = [...volumes.keys(), ...missing].filter((uid) => uid.startsWith(SCRATCH_PREFIX))
  if (scratch.length === 0) return []

  const { items = [], transfers = [] } = context.desired
  const needed = new Set(transfers.flatMap(({ id, snapshotUids }) => [id, ...snapshotUids]))
  for (const { task } of presentSpecs('backupJob', items).values()) {
    if (task.type === 'Upload') needed.add(task.snapshotUid)
  }

  for (const { snapshotUid } of presentSpecs('volumeExport', items).values()) {
    needed.add(snapshotUid)
  }

  return scratch
    .filter((uid) => !needed.has(uid.slice(SCRATCH_PREFIX.length)))
    .map((volumeUid) => ({
      type: 'RemoveReplica',
      item: `replica/${volumeUid}`,
      pool: pool.config,
      volumeUid,
      reason: 'its transfer has ended',
    }))
}
