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

/** A desired replica that has a DRBD configuration. */
export type Replicated = DesiredReplica & { readonly replication: DesiredReplication }

/** Whether the replica uses DRBD. */
export function isReplicated(replica: DesiredReplica): replica is Replicated {
  return replica.replication !== undefined
}

/** The backing device of a replica, as a replica of its own: larger by DRBD's metadata. */
export function backingOf(replica: Replicated, replication: ReplicationView): DesiredReplica {
  return { ...replica, sizeBytes: replication.backingBytes(replica.sizeBytes) }
}

/**
 * Limits the replica to the size that is possible now. DRBD keeps its metadata at the end of the
 * disk, and moves it on a resize only while attached. So after a boot, attach comes before resize.
 */
export function withAttainableSize(replica: Replicated, replication: ReplicationView): Replicated {
  const state = replication.list()?.get(replica.volumeUid)
  const canGrow = state ? hasDisk(state) : !replica.provisioned
  if (canGrow) return replica
  return { ...replica, sizeBytes: Math.min(replica.sizeBytes, state?.sizeBytes ?? 0) }
}

/** Takes the DRBD resource down before its backing device is removed; undefined if it is gone. */
export function planResourceRemoval(
  { replication }: PlanContext,
  replica: DesiredReplica,
): StorageItemPlan<ObservedReplica> | undefined {
  const resources = replication?.list()
  if (replication === undefined) return undefined

  if (resources === undefined) {
    return pendingPlan(replica, 'DRBD has not reported its resources yet')
  }

  if (!resources.has(replica.volumeUid)) return undefined

  const item = replicaItemKey(replica)
  const reason = 'its removal was requested'
  return {
    ...pendingPlan(replica, 'being taken down'),
    step: { type: 'RemoveResource', item, uid: replica.volumeUid, reason },
  }
}

/**
 * A replica with a lost disk or unresponsive pool stays in use and reports that, or the volume
 * would be given to another node. Once a replica without a disk should no longer be used here, its
 * device is taken down, because no other node can be primary while it is.
 */
export function planWithoutBacking(
  { replication }: PlanContext,
  replica: Replicated,
  plan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  const state = replication?.list()?.get(replica.volumeUid)
  if (state?.role !== 'Primary') return plan

  // DRBD detects a lost disk only on the next write; until then this replica must not be trusted.
  const untrustedState = { ...stateOf(replica, state), disk: 'DUnknown' }
  const inUsePlan = { ...plan, observed: { ...plan.observed, replication: untrustedState } }

  const isLost = plan.observed.phase === 'Failed' && !plan.step && !plan.uncertain
  if (!isLost || replica.replication.primary) return inUsePlan

  const reason = 'its disk is gone, and it should not be primary'
  return {
    ...inUsePlan,
    step: { type: 'RemoveResource', item: replicaItemKey(replica), uid: replica.volumeUid, reason },
  }
}

/** Plans the DRBD resource; `backing` is undefined for a diskless replica. */
export function planResource(
  context: PlanContext,
  replica: Replicated,
  backing: VolumeState | undefined,
): StorageItemPlan<ObservedReplica> {
  const { replication } = context
  const resources = replication?.list()
  if (replication === undefined || resources === undefined) {
    return pendingPlan(replica, 'DRBD has not reported its resources yet')
  }

  const state = resources.get(replica.volumeUid)
  const needsFormat = lacksFilesystem(context, replica) && state?.disk === 'UpToDate'
  const config = resourceConfig(context, replica, backing, needsFormat)
  const pendingChange = replication.pendingChange(config)

  const item = replicaItemKey(replica)
  const basePlan =
    state === undefined ? pendingPlan(replica, 'being set up') : reportResource(replica, state)

  const allocatedBytes = backing?.allocatedBytes ?? 0
  const plan: StorageItemPlan<ObservedReplica> = {
    ...basePlan,
    observed: {
      ...basePlan.observed,
      allocatedBytes,
      ...(isVerifyFinished(replica, state, pendingChange) && {
        verifiedToken: replica.replication.verifyToken,
      }),
    },
    ...(pendingChange !== undefined && {
      step: { type: 'EnsureResource', item, resource: config, reason: pendingChange },
    }),
  }

  if (replica.provisioned || replica.role !== 'Diskful') {
    return withFilesystem(
      context,
      replica,
      plan,
      state?.kernelDevice,
      resourceConfig(context, replica, backing, false),
    )
  }

  // The replica counts as provisioned once DRBD uses its metadata. Losing that is then an error.
  if (state === undefined || !hasDisk(state)) return asUnprovisioned(plan, 'being created')

  const created = { kind: 'Replica', uid: replica.volumeUid, poolUid: replica.poolUid } as const
  return { ...asUnprovisioned(plan, 'being created'), created }
}

/** Plans a due promotion or demotion at the current size, so that it need not wait for a resize. */
export function planRoleChange(
  context: PlanContext,
  replica: Replicated,
  backing: VolumeState,
): StorageItemPlan<ObservedReplica> | undefined {
  const state = context.replication?.list()?.get(replica.volumeUid)
  if (!state?.sizeBytes || (state.role === 'Primary') === replica.replication.primary) {
    return undefined
  }

  const plan = planResource(context, { ...replica, sizeBytes: state.sizeBytes }, backing)
  return plan.step && plan
}

function resourceConfig(
  context: PlanContext,
  replica: Replicated,
  backing: VolumeState | undefined,
  needsFormat: boolean,
): ResourceConfig {
  const { drbdMinor: minor = 0, drbdNodeId: nodeId = 0, drbdPort: port = 0 } = replica
  const { provisioned, replication, sizeBytes, volume: name, volumeUid: uid } = replica
  const isBlank = !provisioned && readsAsZeros(context, replica)

  // Only a primary can create the file system; no consumer may use the volume before that.
  const primary = (needsFormat || replication.primary) && mayBePrimary(context, replica)
  return {
    uid,
    name,
    node: context.desired.node,
    nodeId,
    minor,
    port,
    sizeBytes,
    disk: backing?.devicePath,
    ...(isInThinPool(context, replica) && { discardsZeros: true }),
    ...(isBlank && { blankBytes: backing?.sizeBytes }),
    ...(!provisioned && { snapshotBytes: snapshotBytesOf(context, replica) }),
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
  const isGuardedByQuorum = replication.quorum && role === 'Diskful'
  if (!replication.unconfirmed && (!context.isUnconfirmed || isGuardedByQuorum)) return true

  const state = context.replication?.list()?.get(volumeUid)
  if (state?.role === 'Primary') return true

  const connectedNodes = state?.peers.filter(isLinked).map(({ node }) => node) ?? []
  return replication.peers.every(
    ({ node, role }) => role !== 'Diskful' || connectedNodes.includes(node),
  )
}

/** Whether a new backing device reads as zeros. Older agents did not zero thick LVM volumes. */
function readsAsZeros(context: PlanContext, { poolUid, sourceSnapshotUid }: Replicated): boolean {
  return sourceSnapshotUid === '' && context.pool(poolUid)?.config.kind !== 'LVM'
}

/** The size of a new replica's source snapshot, if the backing device is larger than that. */
function snapshotBytesOf(context: PlanContext, replica: Replicated): number | undefined {
  const view = context.pool(replica.poolUid)?.view
  if (view?.kind !== 'Listed') return undefined

  const { sizeBytes = 0 } = view.listing.snapshots.get(replica.sourceSnapshotUid) ?? {}
  const backing = view.listing.volumes.get(replica.volumeUid)
  const isLargerThanSnapshot = backing && sizeBytes > 0 && sizeBytes < backing.sizeBytes
  return isLargerThanSnapshot ? sizeBytes : undefined
}

/** In a thin pool, zeros take no space and discarded blocks read as zeros. */
function isInThinPool(context: PlanContext, { poolUid }: Replicated): boolean {
  const kind = context.pool(poolUid)?.config.kind
  return kind !== undefined && isThin(kind)
}

/** Whether the kernel has opened the disk and read its metadata. */
function hasDisk({ disk }: ResourceState): boolean {
  return ['Inconsistent', 'Outdated', 'Consistent', 'UpToDate'].includes(disk)
}

function reportResource(
  replica: Replicated,
  state: ResourceState,
): StorageItemPlan<ObservedReplica> {
  const { devicePath, kernelDevice, sizeBytes } = state
  const { phase, message } = statusOf(replica, state)
  const { item, observed } = minimalReplicaPlan(replica, phase, message)

  return {
    item,
    observed: {
      ...observed,
      devicePath,
      kernelDevice,
      sizeBytes: replica.role === 'Diskful' ? sizeBytes : 0,
      replication: stateOf(replica, state),
    },
  }
}

function stateOf(replica: Replicated, state: ResourceState): ReplicationState {
  const { role, disk, suspended, peers } = state
  // DRBD 9 prints `quorum:yes` also when quorum is off.
  const quorum = replica.replication.quorum ? state.quorum : undefined
  return { role, disk, suspended, ...(quorum !== undefined && { quorum }), peers }
}

/** Whether the requested online verify has finished. */
function isVerifyFinished(
  { replication }: Replicated,
  state: ResourceState | undefined,
  pendingChange: string | undefined,
): boolean {
  if (replication.verifyToken === '' || pendingChange !== undefined || state === undefined) {
    return false
  }

  if (state.verifyToken !== replication.verifyToken) return false
  return !state.peers.some((peer) => peer.replication.startsWith('Verify'))
}

/** Derives the replica's phase from DRBD's state, with a message that names any problem. */
function statusOf(
  replica: Replicated,
  state: ResourceState,
): Pick<ObservedReplica, 'phase' | 'message'> {
  if (replica.replication.parked) {
    return { phase: 'Pending', message: 'parked while another replica replaces it' }
  }

  const standAlonePeers = state.peers.filter(({ connection }) => connection === 'StandAlone')
  const problem =
    standAlonePeers.length > 0
      ? `is disconnected from ${standAlonePeers.map(({ node }) => node).join(', ')}`
      : ''

  if (replica.role !== 'Diskful') {
    const reachesData = state.peers.some(({ disk }) => disk === 'UpToDate')
    return reachesData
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
  if (source) return { phase: 'Pending', message: resyncMessage(source, replica.sizeBytes) }
  return { phase: 'Pending', message: problem || `${state.disk}, ${describeMissingPeers(state)}` }
}

function resyncMessage(
  { node, outOfSyncBytes, replication }: PeerState,
  sizeBytes: number,
): string {
  const percent = Math.max(0, Math.floor(100 * (1 - outOfSyncBytes / Math.max(1, sizeBytes))))
  const pausedSuffix = replication.startsWith('Paused') ? ', resync paused' : ''
  return `copying from ${node}: ${percent} %, ${formatSize(outOfSyncBytes)} left${pausedSuffix}`
}

function describeMissingPeers({ peers }: ResourceState): string {
  const disconnected = peers
    .filter(({ connection }) => connection !== 'Connected')
    .map(({ node }) => node)

  return disconnected.length === 0
    ? 'not in sync with its peers yet'
    : `waiting for ${disconnected.join(', ')}`
}

function asUnprovisioned(
  plan: StorageItemPlan<ObservedReplica>,
  message: string,
): StorageItemPlan<ObservedReplica> {
  const { observed } = plan
  // Reporting a size would imply that the replica has been created.
  return { ...plan, observed: { ...observed, phase: 'Pending', message, sizeBytes: 0 } }
}

function pendingPlan(replica: DesiredReplica, message: string): StorageItemPlan<ObservedReplica> {
  return minimalReplicaPlan(replica, 'Pending', message)
}
