/** Plans the next step for one replica. See `plan.ts` for the rules. */
import type { DesiredReplica, ObservedReplica } from '@keelson/shared/model'
import { alignUp, formatSize, VOLUME_ALIGNMENT_BYTES } from '@keelson/shared/model'
import type { PoolConfig, VolumeConfig, VolumeState } from '../pools/driver.ts'
import {
  lookUpPool,
  minimalReplicaPlan,
  type PlanContext,
  type PlanPool,
  replicaItemKey,
  type StorageItemPlan,
} from './plan-context.ts'
import { withFilesystem } from './plan-filesystem.ts'
import {
  backingOf,
  isReplicated,
  planResource,
  planResourceRemoval,
  planRetired,
  planUrgentChange,
  planWithoutBacking,
  type Replicated,
  withAttainableSize,
} from './plan-resource.ts'
import { planMovingReplica } from './plan-transfer.ts'
import { type EnsureReplica, isSlowGrowth } from './step.ts'
import type { PoolListing } from './view.ts'

/**
 * Returns the status to report for one replica, and the next step, if any, that creates, updates,
 * transfers or removes it.
 */
export function planReplica(
  context: PlanContext,
  replica: DesiredReplica,
): StorageItemPlan<ObservedReplica> {
  const removing = replica.intent === 'Absent'
  if (!removing && isReplicated(replica) && replica.replication.parked) {
    return planRetired(context, replica, whyRetiredDataIsLost(context, replica))
  }

  const unsupportedReason = removing ? undefined : whyUnsupported(context, replica)
  if (unsupportedReason !== undefined) {
    return minimalReplicaPlan(replica, 'Failed', unsupportedReason)
  }

  // A DRBD resource must be down before its backing volume is removed below.
  if (removing) {
    const resourceRemoval = planResourceRemoval(context, replica)
    if (resourceRemoval !== undefined) return resourceRemoval
  }

  if (!removing && isReplicated(replica)) return planReplicated(context, replica)

  // A diskless replica has no backing volume, so nothing is left to create or remove.
  if (replica.role !== 'Diskful') {
    return minimalReplicaPlan(replica, removing ? 'Absent' : 'Ready', '')
  }

  const lookup = lookUpPool(context, replicaItemKey(replica), replica)
  if ('phase' in lookup) {
    // The pool has no usable listing, so only report the reason.
    const { phase, message, ...rescanFlag } = lookup
    return { ...minimalReplicaPlan(replica, phase, message), ...rescanFlag }
  }

  const { pool, listing } = lookup
  if (removing) return planRemoval(replica, pool.config, listing)

  const transferPlan = planMovingReplica(context, replica, pool.config, listing)
  if (transferPlan) return transferPlan

  const plan = planPresence(context, replica, pool, listing)
  return withFilesystem(context, replica, plan, plan.observed.devicePath)
}

/**
 * Returns the status and next step of a DRBD replica. Steps on the backing device come first, then
 * steps on the DRBD resource on top of it.
 */
function planReplicated(
  context: PlanContext,
  replica: Replicated,
): StorageItemPlan<ObservedReplica> {
  const { replication } = context
  if (replica.role !== 'Diskful' || replication === undefined) {
    return planResource(context, replica, /* backing */ undefined)
  }

  const lookup = lookUpPool(context, replicaItemKey(replica), replica)
  if ('phase' in lookup) {
    // The pool has no usable listing, so the state of the backing device is unknown.
    const { phase, message, ...rescanFlag } = lookup
    return planWithoutBacking(context, replica, {
      ...minimalReplicaPlan(replica, phase, message),
      ...rescanFlag,
    })
  }

  const { pool, listing } = lookup
  const volume = listing.volumes.get(replica.volumeUid)

  // Postpone growing an existing backing device until DRBD has attached it. DRBD's metadata is at
  // the end of the device, and DRBD moves it on a resize only while the device is attached.
  const sizeLimitedReplica = volume ? withAttainableSize(replica, replication) : replica

  // Plan the backing device like an unreplicated volume, with extra space for DRBD's metadata.
  const desiredBacking = backingOf(sizeLimitedReplica, replication)
  const backingPlan = planPresence(context, desiredBacking, pool, listing)
  if (volume?.ready !== true) {
    return planWithoutBacking(context, replica, withoutDeviceDetails(replica, backingPlan))
  }

  // Growing a thick LVM volume can take hours, so a change of role or quorum goes first.
  const urgentChange = isSlowGrowth(backingPlan.step) && planUrgentChange(context, replica, volume)
  if (urgentChange) return urgentChange

  // Report DRBD's status, but let a step on the backing device replace DRBD's step.
  const plan = planResource(context, sizeLimitedReplica, volume)
  return backingPlan.step ? { ...plan, step: backingPlan.step } : plan
}

/** Why a retired replica does not have the data that it is meant to keep; undefined if it may. */
function whyRetiredDataIsLost(context: PlanContext, replica: Replicated): string | undefined {
  if (replica.role !== 'Diskful' || !replica.provisioned) return undefined

  const lookup = lookUpPool(context, replicaItemKey(replica), replica)
  if ('phase' in lookup) return lookup.phase === 'Failed' ? lookup.message : undefined

  const { pool, listing } = lookup
  if (listing.volumes.has(replica.volumeUid)) return undefined
  return dataLossMessage(replica, pool.config, listing)
}

/**
 * Reduces the plan of a backing device to its phase, message and step. Consumers use the DRBD
 * device, so the backing device's path and size must not be reported as the replica's.
 */
function withoutDeviceDetails(
  replica: DesiredReplica,
  backingPlan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  const { phase, message } = backingPlan.observed
  const { item, step } = backingPlan
  return { ...minimalReplicaPlan(replica, phase, message), item, ...(step && { step }) }
}

/**
 * Explains why this agent cannot have a replica that needs DRBD; undefined if it can. Failing such
 * a replica is safer than serving its data unreplicated.
 */
function whyUnsupported(
  { abilities, replication }: PlanContext,
  replica: DesiredReplica,
): string | undefined {
  const hasRealDrbd = replication !== undefined
  const hasRealOrSimulatedDrbd = abilities.replication

  // A diskless client needs a real DRBD device. For a tiebreaker, a simulation is enough.
  const isRoleSupported = replica.role === 'Diskless' ? hasRealDrbd : hasRealOrSimulatedDrbd
  if (replica.role !== 'Diskful' && !isRoleSupported) {
    return `this agent cannot serve ${replica.role} replicas: it has no DRBD support`
  }

  const usesDrbd = replica.drbdNodeId !== undefined
  if (usesDrbd && !hasRealOrSimulatedDrbd) {
    return 'this agent cannot replicate: it has no DRBD support'
  }

  return undefined
}

/**
 * Plans the removal of a replica's volume, including a volume whose data is lost (`missing`).
 * Reports Absent once the pool lists neither.
 */
function planRemoval(
  replica: DesiredReplica,
  pool: PoolConfig,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> {
  const uid = replica.volumeUid
  if (!listing.volumes.has(uid) && !listing.missing.has(uid)) {
    return minimalReplicaPlan(replica, 'Absent', '')
  }

  const item = replicaItemKey(replica)
  const reason = 'its removal was requested'
  return {
    ...minimalReplicaPlan(replica, 'Pending', 'being removed'),
    step: { type: 'RemoveReplica', item, pool, volumeUid: uid, reason },
  }
}

/**
 * Plans a replica whose volume should exist in the pool. An existing volume is maintained. A new
 * volume is created, empty or from its source snapshot. A lost volume is reported as Failed.
 */
function planPresence(
  context: PlanContext,
  replica: DesiredReplica,
  { config: pool, isBeingRemoved }: PlanPool,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> {
  const volume = listing.volumes.get(replica.volumeUid)
  if (volume !== undefined) {
    const plan = planExisting(replica, pool, volume)

    // `provisioned` means that the volume's creation has been durably recorded.
    if (replica.provisioned) return plan

    // The plan's `created` field asks the node to write that record. Report Pending until then,
    // but keep any step of the plan.
    const created = { kind: 'Replica', uid: volume.uid, poolUid: replica.poolUid } as const
    return {
      ...plan,
      ...minimalReplicaPlan(replica, 'Pending', creationMessage(replica)),
      created,
    }
  }

  // Recreating a volume that once existed would silently replace its data with an empty device.
  if (replica.provisioned || listing.missing.has(replica.volumeUid)) {
    return minimalReplicaPlan(replica, 'Failed', dataLossMessage(replica, pool, listing))
  }

  if (isBeingRemoved) {
    return minimalReplicaPlan(replica, 'Failed', `its pool ${pool.name} is being removed`)
  }

  return planNewVolume(context, replica, pool, listing)
}

/**
 * Plans the creation of a replica's volume, empty or restored from a snapshot. A restore waits for
 * a snapshot that is yet to be taken, and fails if the snapshot is missing for any other reason.
 */
function planNewVolume(
  context: PlanContext,
  replica: DesiredReplica,
  pool: PoolConfig,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> {
  const snapshotUid = replica.sourceSnapshotUid
  const isRestore = snapshotUid !== ''
  if (isRestore && !listing.snapshots.has(snapshotUid)) {
    // A `provisioned` snapshot was already taken. If it is missing, it is lost and never retaken.
    const isSnapshotPending = context.desired.snapshots.some(
      ({ uid, intent, provisioned }) => uid === snapshotUid && intent === 'Present' && !provisioned,
    )

    return isSnapshotPending
      ? minimalReplicaPlan(replica, 'Pending', `waiting for snapshot ${snapshotUid}`)
      : minimalReplicaPlan(replica, 'Failed', `snapshot ${snapshotUid} is not on this node`)
  }

  // A cancelled resize can leave a device, and so its snapshots, larger than the volume.
  const sizeBytes = Math.max(replica.sizeBytes, listing.snapshots.get(snapshotUid)?.sizeBytes ?? 0)
  return {
    ...minimalReplicaPlan(replica, 'Pending', creationMessage(replica)),
    step: ensureReplicaStep({ ...replica, sizeBytes }, pool, 'it does not exist yet', {
      creates: true,
    }),
  }
}

/**
 * The status message of a new replica. It stays the same from the start of the creation until the
 * node has recorded it, which saves one report to the coordinator.
 */
function creationMessage({ sourceSnapshotUid }: DesiredReplica): string {
  return sourceSnapshotUid === '' ? 'being created' : 'being restored'
}

/**
 * Plans a replica whose volume exists: takes it offline for a migration, attaches it, grows it or
 * repairs it, whichever is needed first.
 */
function planExisting(
  replica: DesiredReplica,
  pool: PoolConfig,
  volume: VolumeState,
): StorageItemPlan<ObservedReplica> {
  const { devicePath, kernelDevice = '', sizeBytes, allocatedBytes } = volume
  const readyPlan = { ...minimalReplicaPlan(replica, 'Ready', ''), item: replicaItemKey(replica) }
  const status = { ...readyPlan.observed, devicePath, kernelDevice, sizeBytes, allocatedBytes }

  if (replica.offline) return planOffline(replica, pool, volume, { ...readyPlan, observed: status })

  if (!volume.ready) {
    return {
      ...readyPlan,
      observed: { ...status, phase: 'Pending', message: 'being attached' },
      step: ensureReplicaStep(replica, pool, 'it is not attached'),
    }
  }

  const requestedBytes = alignUp(replica.sizeBytes, VOLUME_ALIGNMENT_BYTES)
  if (sizeBytes < requestedBytes) {
    // The volume is usable while it grows, so it stays Ready. Its size shows the progress.
    const reason = `it has ${formatSize(sizeBytes)}, but ${formatSize(requestedBytes)} is requested`
    return {
      ...readyPlan,
      observed: { ...status, message: `growing to ${formatSize(requestedBytes)}` },
      step: { ...ensureReplicaStep(replica, pool, reason), grows: true },
    }
  }

  // `repair` describes a defect that the driver can fix while the volume stays usable.
  const observed = { ...status, message: volume.warnings.join('; ') }
  if (volume.repair === undefined) return { ...readyPlan, observed }
  return { ...readyPlan, observed, step: ensureReplicaStep(replica, pool, volume.repair) }
}

/**
 * Amends a replica's `plan` to take its volume offline for a migration. An offline volume keeps its
 * kernel device, but loses the symlink through which consumers open it.
 */
function planOffline(
  replica: DesiredReplica,
  pool: PoolConfig,
  { kernelDevice, ready: isOpenToConsumers }: VolumeState,
  plan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  const isAlreadyOffline = !isOpenToConsumers && Boolean(kernelDevice)
  if (isAlreadyOffline) {
    const observed = { ...plan.observed, devicePath: '', message: 'offline for a migration' }
    return { ...plan, observed }
  }

  const step = ensureReplicaStep(replica, pool, 'it is being migrated')
  return { ...plan, step: { ...step, volume: { ...step.volume, unlinked: true } } }
}

/** Builds the step that updates a replica's existing volume or, with `creates`, creates it. */
function ensureReplicaStep(
  replica: DesiredReplica,
  pool: PoolConfig,
  reason: string,
  { creates }: { readonly creates: boolean } = { creates: false },
): EnsureReplica {
  const { volumeUid: uid, volume: name, sizeBytes, sourceSnapshotUid } = replica
  const volume: VolumeConfig = {
    uid,
    name,
    sizeBytes,
    // This forbids the driver to recreate an existing volume that vanishes before the step runs.
    provisioned: !creates,
    ...(creates && sourceSnapshotUid !== '' && { sourceSnapshotUid }),
    // The volume of a DRBD replica is only a backing device, which consumers do not open.
    ...(isReplicated(replica) && { backing: true }),
  }

  return { type: 'EnsureReplica', item: replicaItemKey(replica), pool, volume, creates, reason }
}

/** The error message for a lost volume, with any leftovers of it that the pool driver found. */
function dataLossMessage(replica: DesiredReplica, pool: PoolConfig, listing: PoolListing): string {
  const traces = listing.orphans.filter((orphan) => orphan.includes(replica.volumeUid))
  const loss = `the data of volume ${replica.volume} is gone from pool ${pool.name}; it is not created again`
  return [loss, ...traces.map((trace) => `found: ${trace}`)].join('; ')
}
