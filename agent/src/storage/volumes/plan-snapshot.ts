/** Plans the next step for one snapshot. See `plan.ts` for the rules. */
import type { DesiredSnapshot, ObservedSnapshot } from '@keelson/shared/model'
import type { PoolConfig, SnapshotState } from '../pools/driver.ts'
import {
  lookUpPool,
  type PlanContext,
  type PlanPool,
  type StorageItemPlan,
} from './plan-context.ts'
import { planIncomingSnapshot } from './plan-transfer.ts'
import type { ItemKey } from './step.ts'
import type { PoolListing } from './view.ts'

/** The message until creation is recorded, so that the recording causes no extra report. */
const CREATION_MESSAGE = 'being taken'

/** Returns a snapshot's status, and the step, if any, that takes, receives or removes it. */
export function planSnapshot(
  context: PlanContext,
  snapshot: DesiredSnapshot,
): StorageItemPlan<ObservedSnapshot> {
  const lookup = lookUpPool(context, keyOf(snapshot), snapshot)
  if ('phase' in lookup) {
    // The pool has no usable listing, so only report the reason.
    const { phase, message, ...rescanFlag } = lookup
    return { ...minimalPlan(snapshot, phase, message), ...rescanFlag }
  }

  const { pool, listing } = lookup
  const existing = listing.snapshots.get(snapshot.uid)
  if (snapshot.intent === 'Absent') return planRemoval(snapshot, pool.config, existing)

  if (existing === undefined) {
    // A snapshot that a transfer brings from another node is received instead of taken.
    const incoming = planIncomingSnapshot(context, snapshot, pool.config, listing)
    if (incoming) return { ...minimalPlan(snapshot, 'Pending', ''), ...incoming }
    return planCreation(context, snapshot, pool, listing)
  }

  if (snapshot.provisioned) return { item: keyOf(snapshot), observed: observedOf(existing) }

  // The snapshot is new. It stays Pending until the node has recorded its creation on disk.
  const { uid, poolUid } = snapshot
  return {
    ...minimalPlan(snapshot, 'Pending', CREATION_MESSAGE),
    created: { kind: 'Snapshot', uid, poolUid },
  }
}

/** Plans the step that removes a snapshot, or reports Absent if the pool no longer has it. */
function planRemoval(
  snapshot: DesiredSnapshot,
  pool: PoolConfig,
  existing: SnapshotState | undefined,
): StorageItemPlan<ObservedSnapshot> {
  if (existing === undefined) return minimalPlan(snapshot, 'Absent', '')

  const { uid: snapshotUid, volumeUid } = existing
  const item = keyOf(snapshot)
  const reason = 'its removal was requested'
  return {
    ...minimalPlan(snapshot, 'Pending', 'being removed'),
    step: { type: 'RemoveSnapshot', item, pool, snapshotUid, volumeUid, reason },
  }
}

/** Plans taking a snapshot that is not in the pool, or reports why it cannot be taken now. */
function planCreation(
  { desired, replication }: PlanContext,
  snapshot: DesiredSnapshot,
  { config: pool, isBeingRemoved }: PlanPool,
  listing: PoolListing,
): StorageItemPlan<ObservedSnapshot> {
  // Retaking a lost snapshot would present current data as that of the original point in time.
  const hasExistedBefore = snapshot.provisioned || listing.everSeen.has(snapshot.uid)
  if (hasExistedBefore) {
    return minimalPlan(
      snapshot,
      'Failed',
      `its data is gone from pool ${pool.name}; it is not taken again`,
    )
  }

  if (isBeingRemoved) {
    return minimalPlan(snapshot, 'Failed', `its pool ${pool.name} is being removed`)
  }

  if (snapshot.ofForeignData && listing.volumes.has(snapshot.volumeUid)) {
    return planTaking(snapshot, pool)
  }

  const replica = desired.replicas.find(({ volumeUid }) => volumeUid === snapshot.volumeUid)
  if (replica === undefined || replica.intent === 'Absent') {
    return minimalPlan(snapshot, 'Failed', `its volume ${snapshot.volumeUid} is not on this node`)
  }

  if (!listing.volumes.get(snapshot.volumeUid)?.ready) {
    return minimalPlan(snapshot, 'Pending', `waiting for volume ${replica.volume}`)
  }

  const resource = replication?.list()?.get(snapshot.volumeUid)
  const primaryNode =
    resource?.role === 'Primary'
      ? desired.node
      : resource?.peers.find(({ role }) => role === 'Primary')?.node
  // A `quiet` snapshot assumes that no node writes to the volume. A former writer may not have been
  // demoted yet, so wait until no node is Primary.
  if (snapshot.quiet && primaryNode !== undefined) {
    return minimalPlan(
      snapshot,
      'Pending',
      `waiting for ${primaryNode} to release volume ${replica.volume}`,
    )
  }

  return planTaking(snapshot, pool)
}

function planTaking(
  snapshot: DesiredSnapshot,
  pool: PoolConfig,
): StorageItemPlan<ObservedSnapshot> {
  const { uid, name, volumeUid } = snapshot
  const item = keyOf(snapshot)
  const reason = 'it does not exist yet'
  return {
    ...minimalPlan(snapshot, 'Pending', CREATION_MESSAGE),
    step: { type: 'CreateSnapshot', item, pool, snapshot: { uid, name, volumeUid }, reason },
  }
}

function keyOf({ uid }: DesiredSnapshot): ItemKey {
  return `snapshot/${uid}`
}

/** The Ready status of a snapshot. Only the `Copy` method copies data, and it copies all of it. */
function observedOf(existing: SnapshotState): ObservedSnapshot {
  const { uid, method, sizeBytes, allocatedBytes } = existing
  const copiedBytes = method === 'Copy' ? sizeBytes : 0
  return { uid, phase: 'Ready', message: '', method, sizeBytes, allocatedBytes, copiedBytes }
}

/** A plan that reports only a phase and a message: no sizes and no step. */
function minimalPlan(
  { uid }: DesiredSnapshot,
  phase: ObservedSnapshot['phase'],
  message: string,
): StorageItemPlan<ObservedSnapshot> {
  return {
    item: `snapshot/${uid}`,
    observed: { uid, phase, message, sizeBytes: 0, allocatedBytes: 0, copiedBytes: 0 },
  }
}
