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

/** Returns the replica with the size that its backing device needs: data plus DRBD metadata. */
export function backingOf(replica: Replicated, replication: ReplicationView): DesiredReplica {
  return { ...replica, sizeBytes: replication.backingBytes(replica.sizeBytes) }
}

/**
 * Returns the replica with its size capped at the current size while its backing device must not
 * grow. DRBD keeps its metadata at the end of the disk, and moves it on a resize only while the
 * disk is attached. So after a boot, the disk has to be attached before it grows.
 */
export function withAttainableSize(replica: Replicated, replication: ReplicationView): Replicated {
  const state = replication.list()?.get(replica.volumeUid)

  // Without a DRBD resource, only a new replica may grow: a provisioned one already has metadata.
  const canGrow = state ? hasDisk(state) : !replica.provisioned
  if (canGrow) return replica
  // Volumes never shrink, so a size of 0 leaves the backing device as it is.
  return { ...replica, sizeBytes: Math.min(replica.sizeBytes, state?.sizeBytes ?? 0) }
}

/**
 * Plans taking down the DRBD resource of a replica that is being removed. Returns undefined if
 * there is no such resource (any more), so that the backing device can be removed.
 */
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
 * Plans a retired (`parked`) replica, whose DRBD resource is down. Its backing device is neither
 * needed nor touched, so it may be missing; `dataLoss` then says why.
 */
export function planRetired(
  context: PlanContext,
  replica: Replicated,
  dataLoss: string | undefined,
): StorageItemPlan<ObservedReplica> {
  const { replication } = context
  const resources = replication?.list()
  if (replication === undefined || resources === undefined) {
    return pendingPlan(replica, 'DRBD has not reported its resources yet')
  }

  const state = resources.get(replica.volumeUid)
  const phase = dataLoss === undefined ? 'Pending' : 'Failed'
  const { item, observed } = minimalReplicaPlan(replica, phase, dataLoss ?? 'retired')
  const resource = resourceConfig(context, replica, /* backing */ undefined, { needsFormat: false })
  const reason = replication.pendingChange(resource)

  // A resource without a record has no state here, but may be up, and even Primary.
  const isUnknown = state === undefined && reason !== undefined
  const reported = state ? stateOf(replica, state) : DOWN
  return {
    item,
    observed: { ...observed, ...(!isUnknown && { replication: reported }) },
    ...(reason !== undefined && { step: { type: 'EnsureResource', item, resource, reason } }),
  }
}

const DOWN: ReplicationState = { role: 'Secondary', disk: 'Unconfigured', suspended: [], peers: [] }

/**
 * Amends the `plan` of a replica whose backing device is unavailable:
 *
 * - If it is Primary, the status shows that, or the coordinator would attach the volume elsewhere.
 * - If also its disk is lost and it should no longer be Primary, a step demotes it, because it
 *   would block the promotion of every other node.
 * - If it has failed but is still connected, the status shows its connections. With quorum
 *   disabled a primary can write alone, so the coordinator counts a peer as having all its writes
 *   only if the former primary itself reports that they are connected.
 */
export function planWithoutBacking(
  { replication }: PlanContext,
  replica: Replicated,
  plan: StorageItemPlan<ObservedReplica>,
): StorageItemPlan<ObservedReplica> {
  const state = replication?.list()?.get(replica.volumeUid)
  if (state === undefined) return plan

  const isPrimary = state.role === 'Primary'
  const hasFailed = plan.observed.phase === 'Failed'
  const isFailedButConnected = hasFailed && state.peers.some(isLinked)
  if (!isPrimary && !isFailedButConnected) return plan

  // DRBD detects a lost disk only on the next write; until then this replica must not be trusted.
  const untrustedState = { ...stateOf(replica, state), disk: 'DUnknown' }
  const planWithState = { ...plan, observed: { ...plan.observed, replication: untrustedState } }

  // A planned step, or the rescan that follows a failed step (`uncertain`), may restore the disk.
  const mayRecover = plan.step !== undefined || plan.uncertain
  const isDiskLost = hasFailed && !mayRecover
  const needsDemotion = isPrimary && !replica.replication.primary
  if (!isDiskLost || !needsDemotion) return planWithState

  const reason = 'its disk is gone, and it should not be primary'
  return {
    ...planWithState,
    step: { type: 'DemoteResource', item: replicaItemKey(replica), uid: replica.volumeUid, reason },
  }
}

/**
 * Returns the status of a replica's DRBD resource, with a step if the resource differs from its
 * desired configuration or needs formatting. `backing` is undefined for a diskless replica.
 */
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
  const config = resourceConfig(context, replica, backing, { needsFormat })
  const pendingChange = replication.pendingChange(config)
  const plan = planConfiguration(replica, state, backing, config, pendingChange)

  const isNewDiskfulReplica = !replica.provisioned && replica.role === 'Diskful'
  if (isNewDiskfulReplica) return asNewReplica(plan, replica, state)

  // The file system was made without quorum. A peer that has missed it could count as current.
  const isFormatted = replica.filesystem !== undefined && !lacksFilesystem(context, replica)
  if (isFormatted && !reachesAllData(replica, state) && !hasCopies(replica, state)) {
    const message = 'waiting for its peers to get the file system'
    return { ...plan, observed: { ...plan.observed, phase: 'Pending', message } }
  }

  // Formatting promotes the device. The configuration without that promotion is applied afterwards.
  const configAfterFormat = resourceConfig(context, replica, backing, { needsFormat: false })
  return withFilesystem(context, replica, plan, state?.kernelDevice, configAfterFormat)
}

/**
 * Builds a plan that reports a replica's DRBD `state` (undefined until the resource exists).
 * If the DRBD driver has named a `pendingChange`, the plan also has a step that applies `config`.
 */
function planConfiguration(
  replica: Replicated,
  state: ResourceState | undefined,
  backing: VolumeState | undefined,
  config: ResourceConfig,
  pendingChange: string | undefined,
): StorageItemPlan<ObservedReplica> {
  const item = replicaItemKey(replica)
  const basePlan =
    state === undefined ? pendingPlan(replica, 'being set up') : reportResource(replica, state)

  const allocatedBytes = backing?.allocatedBytes ?? 0
  return {
    ...basePlan,
    observed: {
      ...basePlan.observed,
      allocatedBytes,
      // Echoing the request's token tells the coordinator that its online verify has finished.
      ...(isVerifyFinished(replica, state, pendingChange) && {
        verifiedToken: replica.replication.verifyToken,
      }),
    },
    ...(pendingChange !== undefined && {
      step: { type: 'EnsureResource', item, resource: config, reason: pendingChange },
    }),
  }
}

/**
 * Amends the plan of a new diskful replica to report "being created". Once DRBD has attached the
 * disk, the plan's `created` field tells the node to record the replica as provisioned. From then
 * on, missing DRBD metadata counts as data loss.
 */
function asNewReplica(
  plan: StorageItemPlan<ObservedReplica>,
  replica: Replicated,
  state: ResourceState | undefined,
): StorageItemPlan<ObservedReplica> {
  if (state === undefined || !hasDisk(state)) return asUnprovisioned(plan, 'being created')

  const created = { kind: 'Replica', uid: replica.volumeUid, poolUid: replica.poolUid } as const
  return { ...asUnprovisioned(plan, 'being created'), created }
}

/**
 * Plans a due change of role, quorum or peers at the device's current size, so that it need not
 * wait for a resize. Returns undefined if those are already as desired, the device has no size yet,
 * or no step can run now.
 */
export function planUrgentChange(
  context: PlanContext,
  replica: Replicated,
  backing: VolumeState,
): StorageItemPlan<ObservedReplica> | undefined {
  const state = context.replication?.list()?.get(replica.volumeUid)
  if (!state?.sizeBytes) return undefined

  const { drbdPort: port = 0, replication, volume: name, volumeUid: uid } = replica
  const hasRole = (state.role === 'Primary') === replication.primary
  if (hasRole && context.replication?.isConfigured({ uid, name, port, replication })) {
    return undefined
  }

  const plan = planResource(context, { ...replica, sizeBytes: state.sizeBytes }, backing)
  return plan.step ? plan : undefined
}

/**
 * Builds the DRBD driver's configuration for a replica. Its role can differ from the desired one:
 * `needsFormat` adds a promotion, and an unsafe promotion is withheld.
 */
function resourceConfig(
  context: PlanContext,
  replica: Replicated,
  backing: VolumeState | undefined,
  { needsFormat }: { readonly needsFormat: boolean },
): ResourceConfig {
  const { drbdMinor: minor = 0, drbdNodeId: nodeId = 0, drbdPort: port = 0 } = replica
  const { provisioned, sizeBytes, volume: name, volumeUid: uid } = replica
  const replication = needsFormat ? whileFormatting(context, replica) : replica.replication
  const isNewReplica = !provisioned
  const isBlank = isNewReplica && readsAsZeros(context, replica)

  // Only a primary can create the file system; no consumer may use the volume before that.
  const primary =
    (needsFormat || replication.primary) && mayBePrimary(context, { ...replica, replication })

  // These orders declare the data current or worthless. Ignore them without a coordinator, because
  // the volume may since have got a replica with newer data, or lost one.
  const { clearOutdated, mayReset } = replication
  const mayOrderBeStale = (clearOutdated || mayReset) && context.isUnconfirmed

  return {
    uid,
    name,
    node: context.desired.node,
    nodeId,
    minor,
    port,
    sizeBytes,
    disk: backing?.devicePath,
    // On thin storage, a resync discards zeros instead of writing them.
    ...(isInThinPool(context, replica) && { discardsZeros: true }),
    // A disk that was never written needs no check before DRBD metadata is created on it.
    ...(isBlank && { blankBytes: backing?.sizeBytes }),
    // Has a value only if the disk was restored from a snapshot smaller than the disk.
    ...(isNewReplica && { snapshotBytes: snapshotBytesOf(context, replica) }),
    provisioned,
    replication: {
      ...replication,
      primary,
      ...(mayOrderBeStale && { clearOutdated: false, mayReset: false }),
    },
  }
}

/**
 * The desired state without quorum, so that a new volume is formatted during its first sync, and
 * the loss of a peer cannot freeze that. No user has had the volume, so none relies on the writes.
 */
function whileFormatting(context: PlanContext, replica: Replicated): DesiredReplication {
  const { copies, ...replication } = replica.replication
  const state = context.replication?.list()?.get(replica.volumeUid)
  if (copies === undefined || replication.primary) return replica.replication

  // It begins only beside all peers, so that DRBD would see any newer data.
  const hasBegun = state?.role === 'Primary' && state.copies === undefined
  if (!hasBegun && !reachesAllData(replica, state)) return replica.replication

  return { ...replication, quorum: false }
}

/** Whether every diskful peer is connected. */
function reachesAllData({ replication }: Replicated, state: ResourceState | undefined): boolean {
  const connectedNodes = state?.peers.filter(isLinked).map(({ node }) => node) ?? []
  return replication.peers.every(
    ({ node, role }) => role !== 'Diskful' || connectedNodes.includes(node),
  )
}

/** Whether this node and its connected peers have as many UpToDate disks as a write needs. */
function hasCopies({ replication }: Replicated, state: ResourceState | undefined): boolean {
  const disks = state ? [state, ...state.peers.filter(isLinked)] : []
  return disks.filter(({ disk }) => disk === 'UpToDate').length >= (replication.copies ?? 0)
}

/**
 * Whether it is safe to follow a desired state that makes this node Primary. That state may be
 * stale: while the node was off, it may have been fenced and the volume attached elsewhere. A
 * promotion would then cause a split brain.
 */
function mayBePrimary(context: PlanContext, replica: Replicated): boolean {
  const { replication, role, volumeUid } = replica

  // The desired state is unconfirmed unless it came from a coordinator that is still connected.
  const isConfirmedByCoordinator = !context.isUnconfirmed

  // Separately, the coordinator flags a diskless node until it is known to reach current data.
  const mayReachOnlyStaleData = replication.unconfirmed

  // DRBD's quorum stops a stale promotion, but only on a node with its own data. One without a
  // disk, or in the middle of a resync, can have quorum with peers whose data is all stale.
  const state = context.replication?.list()?.get(volumeUid)
  const hasOwnData = role === 'Diskful' && !state?.lacksOwnData
  const isGuardedByQuorum = replication.quorum && hasOwnData
  const isDesiredStateTrusted = isConfirmedByCoordinator || isGuardedByQuorum
  if (isDesiredStateTrusted && !mayReachOnlyStaleData) return true

  // A node that is already Primary keeps its role.
  if (state?.role === 'Primary') return true

  // Only the coordinator knows whether the class lets a replica write on its peers' data alone.
  const isIncomplete = role === 'Diskful' && /^(Diskless|Inconsistent)$/.test(state?.disk ?? '')
  if (mayReachOnlyStaleData && isIncomplete) return false

  // Otherwise every diskful peer must be connected, so that DRBD sees any newer data.
  return reachesAllData(replica, state)
}

/**
 * Whether a new backing device is known to contain only zeros. That excludes a device restored from
 * a snapshot, and a thick LVM volume, which an older agent may have created without zeroing.
 */
function readsAsZeros(context: PlanContext, { poolUid, sourceSnapshotUid }: Replicated): boolean {
  return sourceSnapshotUid === '' && context.pool(poolUid)?.config.kind !== 'LVM'
}

/** The size of a new replica's source snapshot, if the backing device is larger than that. */
function snapshotBytesOf(context: PlanContext, replica: Replicated): number | undefined {
  const view = context.pool(replica.poolUid)?.view
  if (view?.kind !== 'Listed') return undefined

  const { sizeBytes: snapshotBytes = 0 } =
    view.listing.snapshots.get(replica.sourceSnapshotUid) ?? {}

  const backing = view.listing.volumes.get(replica.volumeUid)
  const isLargerThanSnapshot = backing && snapshotBytes > 0 && snapshotBytes < backing.sizeBytes
  return isLargerThanSnapshot ? snapshotBytes : undefined
}

/** Whether the replica's pool is thin-provisioned, so that discarded blocks read as zeros. */
function isInThinPool(context: PlanContext, { poolUid }: Replicated): boolean {
  const kind = context.pool(poolUid)?.config.kind
  return kind !== undefined && isThin(kind)
}

/** Whether the kernel has opened the disk and read its metadata. */
function hasDisk({ disk }: ResourceState): boolean {
  return ['Inconsistent', 'Outdated', 'Consistent', 'UpToDate'].includes(disk)
}

/** Builds a plan without a step, which only reports the replica's current DRBD state. */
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

/** The part of a resource's DRBD state that is reported to the coordinator. */
function stateOf(replica: Replicated, state: ResourceState): ReplicationState {
  const { disk, suspended, peers } = state

  // Everything that uses the device waits for the Primary role, so the agent's own is not shown.
  const role = state.isPreparing ? 'Secondary' : state.role

  // DRBD 9 prints `quorum:yes` also when quorum is off.
  const quorum = replica.replication.quorum ? state.quorum : undefined
  return { role, disk, suspended, ...(quorum !== undefined && { quorum }), peers }
}

/**
 * Whether the requested online verify has started and is no longer running with any peer. Each
 * request has its own `verifyToken`, which the state repeats once that verify has started.
 */
function isVerifyFinished(
  { replication }: Replicated,
  state: ResourceState | undefined,
  pendingChange: string | undefined,
): boolean {
  const isRequested = replication.verifyToken !== ''
  const isConfigApplied = pendingChange === undefined
  if (!isRequested || !isConfigApplied || state === undefined) return false

  const hasStarted = state.verifyToken === replication.verifyToken
  return hasStarted && !state.peers.some((peer) => peer.replication.startsWith('Verify'))
}

/** Derives the replica's phase from DRBD's state, with a message that names any problem. */
function statusOf(
  replica: Replicated,
  state: ResourceState,
): Pick<ObservedReplica, 'phase' | 'message'> {
  const standAlonePeers = state.peers.filter(({ connection }) => connection === 'StandAlone')
  const connectionProblem =
    standAlonePeers.length > 0
      ? `is disconnected from ${standAlonePeers.map(({ node }) => node).join(', ')}`
      : ''

  if (replica.role === 'Diskful') return diskfulStatusOf(replica, state, connectionProblem)

  // A diskless replica is usable only through a peer with current data.
  const reachesData = state.peers.some(({ disk }) => disk === 'UpToDate')
  return reachesData
    ? { phase: 'Ready', message: connectionProblem }
    : { phase: 'Pending', message: connectionProblem || 'cannot reach a peer that has the data' }
}

/**
 * Derives a diskful replica's phase and message from its DRBD disk state. `connectionProblem` is a
 * text such as "is disconnected from n2", or empty if no peer is StandAlone.
 */
function diskfulStatusOf(
  replica: Replicated,
  state: ResourceState,
  connectionProblem: string,
): Pick<ObservedReplica, 'phase' | 'message'> {
  if (state.disk === 'UpToDate' && state.needsHandshake) {
    return { phase: 'Pending', message: 'confirming the initial sync with its peer' }
  }

  if (state.disk === 'UpToDate') return { phase: 'Ready', message: connectionProblem }

  // The agent itself detaches the disk of a primary that cannot resync safely.
  if (state.disk === 'Diskless' && state.role === 'Primary' && state.lacksOwnData) {
    return { phase: 'Pending', message: 'its resync waits for its peers to be UpToDate' }
  }

  if (state.disk === 'Failed' || state.disk === 'Diskless') {
    return { phase: 'Failed', message: `its disk is ${state.disk}` }
  }

  // DRBD 9 syncs from one peer at a time, and shows the others as paused.
  const syncSource =
    state.peers.find(({ replication }) => replication === 'SyncTarget') ??
    state.peers.find(({ replication }) => replication === 'PausedSyncT')
  if (syncSource) return { phase: 'Pending', message: resyncMessage(syncSource, replica.sizeBytes) }
  return {
    phase: 'Pending',
    message: connectionProblem || `${state.disk}, ${describeMissingPeers(state)}`,
  }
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

/** Changes a plan to report Pending and no size, until the replica's creation is recorded. */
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
