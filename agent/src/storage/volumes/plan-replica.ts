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
  planRoleChange,
  planWithoutBacking,
  type Replicated,
  withAttainableSize,
} from './plan-resource.ts'
import { planMovingReplica } from './plan-transfer.ts'
import { type EnsureReplica, isSlowGrowth } from './step.ts'
import type { PoolListing } from './view.ts'

export function planReplica(
  context: PlanContext,
  replica: DesiredReplica,
): StorageItemPlan<ObservedReplica> {
  const removing = replica.intent === 'Absent'
  const refusal = removing ? undefined : whyUnsupported(context, replica)
  if (refusal !== undefined) return minimalReplicaPlan(replica, 'Failed', refusal)

  if (removing) {
    const resourceRemoval = planResourceRemoval(context, replica)
    if (resourceRemoval !== undefined) return resourceRemoval
  }

  if (!removing && isReplicated(replica)) return planReplicated(context, replica)

  // Without replication, a tiebreaker needs no setup and is Ready immediately.
  if (replica.role !== 'Diskful') {
    return minimalReplicaPlan(replica, removing ? 'Absent' : 'Ready', '')
  }

  const lookup = lookUpPool(context, replicaItemKey(replica), replica)
  if ('phase' in lookup) {
    const { phase, message, ...uncertainty } = lookup
    return { ...minimalReplicaPlan(replica, phase, message), ...uncertainty }
  }

  const { pool, listing } = lookup
  if (removing) return planRemoval(replica, pool.config, listing)

  const transferPlan = planMovingReplica(context, replica, pool.config, listing)
  if (transferPlan) return transferPlan

  const plan = planPresence(context, replica, pool, listing)
  return withFilesystem(context, replica, plan, plan.observed.devicePath)
}

/** Plans the backing device first, then the DRBD resource on top of it. */
function planReplicated(
  context: PlanContext,
  replica: Replicated,
): StorageItemPlan<ObservedReplica> {
  const { replication } = context
  if (replica.role !== 'Diskful' || replication === undefined) {
    return planResource(context, replica, undefined)
  }

  const lookup = lookUpPool(context, replicaItemKey(replica), replica)
  if ('phase' in lookup) {
    const { phase, message, ...uncertainty } = lookup
    return planWithoutBacking(context, replica, {
      ...minimalReplicaPlan(replica, phase, message),
      ...uncertainty,
    })
  }

  const { pool, listing } = lookup
  const volume = listing.volumes.get(replica.volumeUid)
  const attainable = volume ? withAttainableSize(replica, replication) : replica
  const backingPlan = planPresence(context, backingOf(attainable, replication), pool, listing)
  if (volume?.ready !== true) {
    // The backing device is not the volume yet, so no path or size is reported.
    const { phase, message } = backingPlan.observed
    const { item, step } = backingPlan
    const plan = { ...minimalReplicaPlan(replica, phase, message), item, ...(step && { step }) }
    return planWithoutBacking(context, replica, plan)
  }

  const roleChange = isSlowGrowth(backingPlan.step) && planRoleChange(context, replica, volume)
  if (roleChange) return roleChange

  const plan = planResource(context, attainable, volume)
  return backingPlan.step ? { ...plan, step: backingPlan.step } : plan
}

/** Why this node cannot have the replica at all; an error is better than unreplicated data. */
function whyUnsupported(
  { abilities, replication }: PlanContext,
  replica: DesiredReplica,
): string | undefined {
  const isRoleSupported =
    replica.role === 'Diskless' ? replication !== undefined : abilities.replication
  if (replica.role !== 'Diskful' && !isRoleSupported) {
    return `this agent cannot serve ${replica.role} replicas: it has no DRBD support`
  }

  if (replica.drbdNodeId !== undefined && !abilities.replication) {
    return 'this agent cannot replicate: it has no DRBD support'
  }

  return undefined
}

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

function planPresence(
  context: PlanContext,
  replica: DesiredReplica,
  { config: pool, isBeingRemoved }: PlanPool,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> {
  const volume = listing.volumes.get(replica.volumeUid)
  if (volume !== undefined) {
    const plan = planExisting(replica, pool, volume)
    if (replica.provisioned) return plan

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

  const snapshotUid = replica.sourceSnapshotUid
  if (snapshotUid !== '' && !listing.snapshots.has(snapshotUid)) {
    // A snapshot that was already taken but is missing is lost, and is never retaken.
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
    step: ensureReplicaStep({ ...replica, sizeBytes }, pool, 'it does not exist yet', true),
  }
}

/** The message until creation is recorded, so that the recording causes no extra report. */
function creationMessage({ sourceSnapshotUid }: DesiredReplica): string {
  return sourceSnapshotUid === '' ? 'being created' : 'being restored'
}

function planExisting(
  replica: DesiredReplica,
  pool: PoolConfig,
  volume: VolumeState,
): StorageItemPlan<ObservedReplica> {
  const { devicePath, kernelDevice = '', sizeBytes, allocatedBytes } = volume
  const base = { ...minimalReplicaPlan(replica, 'Ready', ''), item: replicaItemKey(replica) }
  const status = { ...base.observed, devicePath, kernelDevice, sizeBytes, allocatedBytes }

  if (replica.offline) {
    if (!volume.ready && kernelDevice !== '') {
      return {
        ...base,
        observed: { ...status, devicePath: '', message: 'offline for a migration' },
      }
    }

    const step = ensureReplicaStep(replica, pool, 'it is being migrated', false)
    return {
      ...base,
      observed: status,
      step: { ...step, volume: { ...step.volume, unlinked: true } },
    }
  }

  if (!volume.ready) {
    return {
      ...base,
      observed: { ...status, phase: 'Pending', message: 'being attached' },
      step: ensureReplicaStep(replica, pool, 'it is not attached', false),
    }
  }

  const requestedBytes = alignUp(replica.sizeBytes, VOLUME_ALIGNMENT_BYTES)
  if (sizeBytes < requestedBytes) {
    // The volume is usable while it grows, so it stays Ready. Its size shows the progress.
    const reason = `it has ${formatSize(sizeBytes)}, but ${formatSize(requestedBytes)} is requested`
    return {
      ...base,
      observed: { ...status, message: `growing to ${formatSize(requestedBytes)}` },
      step: { ...ensureReplicaStep(replica, pool, reason, false), grows: true },
    }
  }

  const observed = { ...status, message: volume.warnings.join('; ') }
  if (volume.repair === undefined) return { ...base, observed }
  return { ...base, observed, step: ensureReplicaStep(replica, pool, volume.repair, false) }
}

function ensureReplicaStep(
  replica: DesiredReplica,
  pool: PoolConfig,
  reason: string,
  creates: boolean,
): EnsureReplica {
  const { volumeUid: uid, volume: name, sizeBytes, sourceSnapshotUid } = replica
  const volume: VolumeConfig = {
    uid,
    name,
    sizeBytes,
    // A listed volume must not be recreated if it disappears before the step runs.
    provisioned: !creates,
    ...(creates && sourceSnapshotUid !== '' && { sourceSnapshotUid }),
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
