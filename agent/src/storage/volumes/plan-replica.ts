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
  wanted: DesiredReplica,
): StorageItemPlan<ObservedReplica> {
  const removing = wanted.intent === 'Absent'
  const refusal = removing ? undefined : refusalOf(context, wanted)
  if (refusal !== undefined) return minimalReplicaPlan(wanted, 'Failed', refusal)

  if (removing) {
    const first = planResourceRemoval(context, wanted)
    if (first !== undefined) return first
  }

  if (!removing && isReplicated(wanted)) return planReplicated(context, wanted)

  // Without replication a witness has nothing to do: it is there as soon as it is wanted.
  if (wanted.role !== 'Diskful') {
    return minimalReplicaPlan(wanted, removing ? 'Absent' : 'Ready', '')
  }

  const place = lookUpPool(context, replicaItemKey(wanted), wanted)
  if ('phase' in place) {
    const { phase, message, ...doubt } = place
    return { ...minimalReplicaPlan(wanted, phase, message), ...doubt }
  }

  const { pool, listing } = place
  if (removing) return planRemoval(wanted, pool.config, listing)

  const moving = planMovingReplica(context, wanted, pool.config, listing)
  if (moving) return moving

  const planned = planPresence(context, wanted, pool, listing)
  return withFilesystem(context, wanted, planned, planned.observed.devicePath)
}

/** The backing device first, then the replicated device on it. */
function planReplicated(
  context: PlanContext,
  wanted: Replicated,
): StorageItemPlan<ObservedReplica> {
  const { replication } = context
  if (wanted.role !== 'Diskful' || replication === undefined) {
    return planResource(context, wanted, undefined)
  }

  const place = lookUpPool(context, replicaItemKey(wanted), wanted)
  if ('phase' in place) {
    const { phase, message, ...doubt } = place
    return planWithoutBacking(context, wanted, {
      ...minimalReplicaPlan(wanted, phase, message),
      ...doubt,
    })
  }

  const { pool, listing } = place
  const volume = listing.volumes.get(wanted.volumeUid)
  const possible = volume ? withAttainableSize(wanted, replication) : wanted
  const backing = planPresence(context, backingOf(possible, replication), pool, listing)
  if (volume?.ready !== true) {
    // The backing device is not the volume yet, so no path or size is reported.
    const { phase, message } = backing.observed
    const { item, step } = backing
    const planned = { ...minimalReplicaPlan(wanted, phase, message), item, ...(step && { step }) }
    return planWithoutBacking(context, wanted, planned)
  }

  const urgent = isSlowGrowth(backing.step) && planRoleChange(context, wanted, volume)
  if (urgent) return urgent

  const planned = planResource(context, possible, volume)
  return backing.step ? { ...planned, step: backing.step } : planned
}

/** Why this node cannot have the replica at all; an error is better than unreplicated data. */
function refusalOf(
  { abilities, replication }: PlanContext,
  wanted: DesiredReplica,
): string | undefined {
  const needed = wanted.role === 'Diskless' ? replication !== undefined : abilities.replication
  if (wanted.role !== 'Diskful' && !needed) {
    return `this agent cannot serve ${wanted.role} replicas: it has no DRBD support`
  }

  if (wanted.drbdNodeId !== undefined && !abilities.replication) {
    return 'this agent cannot replicate: it has no DRBD support'
  }

  return undefined
}

function planRemoval(
  wanted: DesiredReplica,
  pool: PoolConfig,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> {
  const uid = wanted.volumeUid
  if (!listing.volumes.has(uid) && !listing.missing.has(uid)) {
    return minimalReplicaPlan(wanted, 'Absent', '')
  }

  const item = replicaItemKey(wanted)
  const reason = 'its removal was requested'
  return {
    ...minimalReplicaPlan(wanted, 'Pending', 'being removed'),
    step: { type: 'RemoveReplica', item, pool, volumeUid: uid, reason },
  }
}

function planPresence(
  context: PlanContext,
  wanted: DesiredReplica,
  { config: pool, leaving }: PlanPool,
  listing: PoolListing,
): StorageItemPlan<ObservedReplica> {
  const volume = listing.volumes.get(wanted.volumeUid)
  if (volume !== undefined) {
    const planned = planExisting(wanted, pool, volume)
    if (wanted.provisioned) return planned

    const made = { kind: 'Replica', uid: volume.uid, poolUid: wanted.poolUid } as const
    return { ...planned, ...minimalReplicaPlan(wanted, 'Pending', makingOf(wanted)), made }
  }

  if (wanted.provisioned || listing.missing.has(wanted.volumeUid)) {
    return minimalReplicaPlan(wanted, 'Failed', lossOf(wanted, pool, listing))
  }

  if (leaving) return minimalReplicaPlan(wanted, 'Failed', `its pool ${pool.name} is being removed`)

  const source = wanted.sourceSnapshotUid
  if (source !== '' && !listing.snapshots.has(source)) {
    // A snapshot that was already taken but is missing is lost, and is never retaken.
    const expected = context.desired.snapshots.some(
      ({ uid, intent, provisioned }) => uid === source && intent === 'Present' && !provisioned,
    )

    return expected
      ? minimalReplicaPlan(wanted, 'Pending', `waiting for snapshot ${source}`)
      : minimalReplicaPlan(wanted, 'Failed', `snapshot ${source} is not on this node`)
  }

  // A cancelled resize can leave a device, and so its snapshots, larger than the volume.
  const sizeBytes = Math.max(wanted.sizeBytes, listing.snapshots.get(source)?.sizeBytes ?? 0)
  return {
    ...minimalReplicaPlan(wanted, 'Pending', makingOf(wanted)),
    step: ensure({ ...wanted, sizeBytes }, pool, 'it does not exist yet', true),
  }
}

/** Said until it is recorded as made, so that recording it is no news of its own. */
function makingOf({ sourceSnapshotUid }: DesiredReplica): string {
  return sourceSnapshotUid === '' ? 'being created' : 'being restored'
}

function planExisting(
  wanted: DesiredReplica,
  pool: PoolConfig,
  volume: VolumeState,
): StorageItemPlan<ObservedReplica> {
  const { devicePath, kernelDevice = '', sizeBytes, allocatedBytes } = volume
  const base = { ...minimalReplicaPlan(wanted, 'Ready', ''), item: replicaItemKey(wanted) }
  const seen = { ...base.observed, devicePath, kernelDevice, sizeBytes, allocatedBytes }
  if (wanted.offline) {
    if (!volume.ready && kernelDevice !== '') {
      return { ...base, observed: { ...seen, devicePath: '', message: 'offline for a migration' } }
    }

    const step = ensure(wanted, pool, 'it is being migrated', false)
    return {
      ...base,
      observed: seen,
      step: { ...step, volume: { ...step.volume, unlinked: true } },
    }
  }

  if (!volume.ready) {
    return {
      ...base,
      observed: { ...seen, phase: 'Pending', message: 'being attached' },
      step: ensure(wanted, pool, 'it is not attached', false),
    }
  }

  const wantedBytes = alignUp(wanted.sizeBytes, VOLUME_ALIGNMENT_BYTES)
  if (sizeBytes < wantedBytes) {
    // It can be used as it is, so it stays Ready; its size says how far growing is.
    const reason = `it has ${formatSize(sizeBytes)}, but ${formatSize(wantedBytes)} is requested`
    return {
      ...base,
      observed: { ...seen, message: `growing to ${formatSize(wantedBytes)}` },
      step: { ...ensure(wanted, pool, reason, false), grows: true },
    }
  }

  const observed = { ...seen, message: volume.warnings.join('; ') }
  if (volume.repair === undefined) return { ...base, observed }
  return { ...base, observed, step: ensure(wanted, pool, volume.repair, false) }
}

function ensure(
  wanted: DesiredReplica,
  pool: PoolConfig,
  reason: string,
  creates: boolean,
): EnsureReplica {
  const { volumeUid: uid, volume: name, sizeBytes, sourceSnapshotUid } = wanted
  const fromSnapshot = creates && sourceSnapshotUid !== '' && { sourceSnapshotUid }

  // A listed volume must not be recreated either, if it disappears before the step runs.
  const backing = isReplicated(wanted) && { backing: true }
  const kept = { provisioned: !creates, ...fromSnapshot, ...backing }
  const volume: VolumeConfig = { uid, name, sizeBytes, ...kept }
  return { type: 'EnsureReplica', item: replicaItemKey(wanted), pool, volume, creates, reason }
}

/** The data is gone: says so, and where the driver still sees a trace of it. */
function lossOf(wanted: DesiredReplica, pool: PoolConfig, listing: PoolListing): string {
  const traces = listing.orphans.filter((orphan) => orphan.includes(wanted.volumeUid))
  const loss = `the data of volume ${wanted.volume} is gone from pool ${pool.name}; it is not created again`
  return [loss, ...traces.map((trace) => `found: ${trace}`)].join('; ')
}
