/**
 * Plans a DRBD replica: first its backing device, then the DRBD resource, which is what consumers
 * use and the node reports. The replica is Ready when its data is up to date.
 */
import type {
  DesiredReplica,
  DesiredReplication,
  ObservedReplica,
  PeerState,
  ReplicationState,
} from '@keelson/shared/model'
import { formatSize, isLinked, isThin } from '@keelson/shared/model'
import type { ResourceConfig, ResourceState } from '../drbd/index.ts'
import type { VolumeState } from '../pools/driver.ts'
import {
  minimalReplicaPlan,
  type PlanContext,
  type ReplicationView,
  replicaItemKey,
  type StorageItemPlan,
} from './plan-context.ts'
import { lacksFilesystem, withFilesystem } from './plan-filesystem.ts'

/** A replica with a wish for replication. */
export type Replicated = DesiredReplica & { readonly replication: DesiredReplication }

/** Whether the replica is kept equal with others. */
export function isReplicated(wanted: DesiredReplica): wanted is Replicated {
  return wanted.replication !== undefined
}

/** The backing device of a replica, as a replica of its own: larger by DRBD's metadata. */
export function backingOf(wanted: Replicated, replication: ReplicationView): DesiredReplica {
  return { ...wanted, sizeBytes: replication.backingBytes(wanted.sizeBytes) }
}

/**
 * The replica in the size it can have now. DRBD keeps its metadata at the end of the disk and moves
 * it when that grows, but only as long as it has the disk: after a boot it gets the disk first.
 */
export function withAttainableSize(wanted: Replicated, replication: ReplicationView): Replicated {
  const state = replication.list()?.get(wanted.volumeUid)
  if (state ? hasDisk(state) : !wanted.provisioned) return wanted
  return { ...wanted, sizeBytes: Math.min(wanted.sizeBytes, state?.sizeBytes ?? 0) }
}

/** Takes the replicated device down before anything below it goes; undefined if there is none. */
export function planResourceRemoval(
  { replication }: PlanContext,
  wanted: DesiredReplica,
): StorageItemPlan<ObservedReplica> | undefined {
  const resources = replication?.list()
  if (replication === undefined) return undefined
  if (resources === undefined) return pending(wanted, 'DRBD has not reported its resources yet')
  if (!resources.has(wanted.volumeUid)) return undefined

  const item = replicaItemKey(wanted)
  const reason = 'its removal was requested'
  return {
    ...pending(wanted, 'being taken down'),
    step: { type: 'RemoveResource', item, uid: wanted.volumeUid, reason },
  }
}

/**
 * A replica with a lost disk or unresponsive pool stays in use and reports that, or the volume
 * would be given to another node. Once a replica without a disk should no longer be used here, its
 * device is taken down, because no other node can be primary while it is.
 */
export function planWithoutBacking(
  { replication }: PlanContext,
  wanted: Replicated,
  planned: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  const state = replication?.list()?.get(wanted.volumeUid)
  if (state?.role !== 'Primary') return planned

  // DRBD detects a lost disk only on the next write; until then this replica must not be trusted.
  const inUse = { ...stateOf(wanted, state), disk: 'DUnknown' }
  const told = { ...planned, observed: { ...planned.observed, replication: inUse } }
  const isLost = planned.observed.phase === 'Failed' && !planned.step && !planned.uncertain
  if (!isLost || wanted.replication.primary) return told

  const reason = 'its disk is gone, and it is not to be used here'
  return {
    ...told,
    step: { type: 'RemoveResource', item: replicaItemKey(wanted), uid: wanted.volumeUid, reason },
  }
}

/** Plans the replicated device; `backing` is undefined for a replica without data. */
export function planResource(
  context: PlanContext,
  wanted: Replicated,
  backing: VolumeState | undefined,
): StorageItemPlan<ObservedReplica> {
  const { replication } = context
  const resources = replication?.list()
  if (replication === undefined || resources === undefined) {
    return pending(wanted, 'DRBD has not reported its resources yet')
  }

  const state = resources.get(wanted.volumeUid)
  const formats = lacksFilesystem(context, wanted) && state?.disk === 'UpToDate'
  const config = resourceConfig(context, wanted, backing, formats)
  const lack = replication.lacks(config)
  const item = replicaItemKey(wanted)
  const seen = state === undefined ? pending(wanted, 'being set up') : observe(wanted, state)
  const allocatedBytes = backing?.allocatedBytes ?? 0
  const planned: StorageItemPlan<ObservedReplica> = {
    ...seen,
    observed: {
      ...seen.observed,
      allocatedBytes,
      ...(isCompared(wanted, state, lack) && { verifiedToken: wanted.replication.verifyToken }),
    },
    ...(lack !== undefined && {
      step: { type: 'EnsureResource', item, resource: config, reason: lack },
    }),
  }
  if (wanted.provisioned || wanted.role !== 'Diskful') {
    return withFilesystem(
      context,
      wanted,
      planned,
      state?.kernelDevice,
      resourceConfig(context, wanted, backing, false),
    )
  }

  // Its metadata is there and in use: from now on they are missed when they are gone.
  if (state === undefined || !hasDisk(state)) return waiting(planned, 'being created')

  const made = { kind: 'Replica', uid: wanted.volumeUid, poolUid: wanted.poolUid } as const
  return { ...waiting(planned, 'being created'), made }
}

/** Plans a due promotion or demotion at the current size, so that it need not wait for a resize. */
export function planRoleChange(
  context: PlanContext,
  wanted: Replicated,
  backing: VolumeState,
): StorageItemPlan<ObservedReplica> | undefined {
  const state = context.replication?.list()?.get(wanted.volumeUid)
  if (!state?.sizeBytes || (state.role === 'Primary') === wanted.replication.primary) {
    return undefined
  }

  const planned = planResource(context, { ...wanted, sizeBytes: state.sizeBytes }, backing)
  return planned.step && planned
}

function resourceConfig(
  context: PlanContext,
  wanted: Replicated,
  backing: VolumeState | undefined,
  formats: boolean,
): ResourceConfig {
  const { drbdMinor: minor = 0, drbdNodeId: nodeId = 0, drbdPort: port = 0 } = wanted
  const { provisioned, replication, sizeBytes, volume: name, volumeUid: uid } = wanted
  const isBlank = !provisioned && readsAsZeros(context, wanted)

  // Only a primary can create the file system; no consumer may use the volume before that.
  const primary = (formats || replication.primary) && mayBePrimary(context, wanted)
  return {
    uid,
    name,
    node: context.desired.node,
    nodeId,
    minor,
    port,
    sizeBytes,
    disk: backing?.devicePath,
    ...(isThinlyKept(context, wanted) && { discardsZeros: true }),
    ...(isBlank && { blankBytes: backing?.sizeBytes }),
    ...(!provisioned && { snapshotBytes: snapshotBytesOf(context, wanted) }),
    provisioned,
    replication: primary === replication.primary ? replication : { ...replication, primary },
  }
}

/**
 * While this node was off, it may have been fenced and the volume attached elsewhere. Quorum guards
 * against that, but only for a node with data: a diskless one cannot tell that a quorum is stale.
 * Any other promotion needs a coordinator's confirmation, or a connection to every data replica.
 */
function mayBePrimary(context: PlanContext, { replication, role, volumeUid }: Replicated): boolean {
  const isGuarded = replication.quorum && role === 'Diskful'
  if (!replication.unconfirmed && (!context.isUnconfirmed || isGuarded)) return true

  const state = context.replication?.list()?.get(volumeUid)
  if (state?.role === 'Primary') return true

  const linked = state?.peers.filter(isLinked).map(({ node }) => node) ?? []
  return replication.peers.every(({ node, role }) => role !== 'Diskful' || linked.includes(node))
}

/** Whether its backing device begins as zeros; an older agent did not zero thick LVM ones. */
function readsAsZeros(context: PlanContext, { poolUid, sourceSnapshotUid }: Replicated): boolean {
  return sourceSnapshotUid === '' && context.pool(poolUid)?.config.kind !== 'LVM'
}

/** Size of what a new replica is a copy of, where it was made larger than that. */
function snapshotBytesOf(context: PlanContext, wanted: Replicated): number | undefined {
  const view = context.pool(wanted.poolUid)?.view
  if (view?.kind !== 'Listed') return undefined

  const { sizeBytes = 0 } = view.listing.snapshots.get(wanted.sourceSnapshotUid) ?? {}
  const backing = view.listing.volumes.get(wanted.volumeUid)
  return backing && sizeBytes > 0 && sizeBytes < backing.sizeBytes ? sizeBytes : undefined
}

/** Whether zeros take no space in its pool, and what is discarded reads as zeros. */
function isThinlyKept(context: PlanContext, { poolUid }: Replicated): boolean {
  const kind = context.pool(poolUid)?.config.kind
  return kind !== undefined && isThin(kind)
}

/** Whether the kernel has opened the disk and read its metadata. */
function hasDisk({ disk }: ResourceState): boolean {
  return ['Inconsistent', 'Outdated', 'Consistent', 'UpToDate'].includes(disk)
}

function observe(wanted: Replicated, state: ResourceState): StorageItemPlan<ObservedReplica> {
  const { devicePath, kernelDevice, sizeBytes } = state
  const { phase, message } = judge(wanted, state)
  const { item, observed } = minimalReplicaPlan(wanted, phase, message)
  const seen = {
    devicePath,
    kernelDevice,
    sizeBytes: wanted.role === 'Diskful' ? sizeBytes : 0,
    replication: stateOf(wanted, state),
  }

  return { item, observed: { ...observed, ...seen } }
}

function stateOf(wanted: Replicated, state: ResourceState): ReplicationState {
  const { role, disk, suspended, peers } = state
  // DRBD 9 prints `quorum:yes` also when quorum is off.
  const quorum = wanted.replication.quorum ? state.quorum : undefined
  return { role, disk, suspended, ...(quorum !== undefined && { quorum }), peers }
}

/** Whether the comparison that was asked for has ended. */
function isCompared(
  { replication }: Replicated,
  state: ResourceState | undefined,
  lack: string | undefined,
): boolean {
  if (replication.verifyToken === '' || lack !== undefined || state === undefined) return false
  if (state.verifyToken !== replication.verifyToken) return false
  return !state.peers.some((peer) => peer.replication.startsWith('Verify'))
}

/** Whether the replica can be relied on, and if not, what it waits for. */
function judge(
  wanted: Replicated,
  state: ResourceState,
): Pick<ObservedReplica, 'phase' | 'message'> {
  if (wanted.replication.parked) {
    return { phase: 'Pending', message: 'kept aside while another replica takes its place' }
  }

  const apart = state.peers.filter(({ connection }) => connection === 'StandAlone')
  const problem =
    apart.length > 0 ? `is disconnected from ${apart.map(({ node }) => node).join(', ')}` : ''
  if (wanted.role !== 'Diskful') {
    const reached = state.peers.some(({ disk }) => disk === 'UpToDate')
    return reached
      ? { phase: 'Ready', message: problem }
      : { phase: 'Pending', message: problem || 'cannot reach a peer that has the data' }
  }

  if (state.disk === 'UpToDate' && state.needsHandshake) {
    return { phase: 'Pending', message: 'confirming the initial sync with its peer' }
  }

  if (state.disk === 'UpToDate') return { phase: 'Ready', message: problem }

  if (state.disk === 'Failed' || state.disk === 'Diskless') {
    return { phase: 'Failed', message: `its disk is ${state.disk}` }
  }

  // DRBD 9 syncs from one peer at a time, and shows the others as paused.
  const source =
    state.peers.find(({ replication }) => replication === 'SyncTarget') ??
    state.peers.find(({ replication }) => replication === 'PausedSyncT')
  if (source) return { phase: 'Pending', message: syncing(source, wanted.sizeBytes) }
  return { phase: 'Pending', message: problem || `${state.disk}, ${whoIsMissing(state)}` }
}

function syncing({ node, outOfSyncBytes, replication }: PeerState, sizeBytes: number): string {
  const done = Math.floor(100 * (1 - outOfSyncBytes / Math.max(1, sizeBytes)))
  const held = replication.startsWith('Paused') ? ', waits for its turn' : ''
  return `copying from ${node}: ${Math.max(0, done)} %, ${formatSize(outOfSyncBytes)} left${held}`
}

function whoIsMissing({ peers }: ResourceState): string {
  const away = peers.filter(({ connection }) => connection !== 'Connected').map(({ node }) => node)
  return away.length === 0 ? 'not in sync with its peers yet' : `waiting for ${away.join(', ')}`
}

function waiting(
  planned: StorageItemPlan<ObservedReplica>,
  message: string,
): StorageItemPlan<ObservedReplica> {
  const { observed } = planned
  // Reporting a size would imply that the replica has been created.
  return { ...planned, observed: { ...observed, phase: 'Pending', message, sizeBytes: 0 } }
}

function pending(wanted: DesiredReplica, message: string): StorageItemPlan<ObservedReplica> {
  return minimalReplicaPlan(wanted, 'Pending', message)
}
