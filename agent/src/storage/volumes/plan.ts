/**
 * Plans storage actions from a node's desired and observed state. Pure, so that every data safety
 * rule can be read and tested here:
 *
 * - Only an item with the intent Absent is removed. Anything missing from the desired state is
 *   reported as an orphan and kept, except for the agent's own scratch volumes.
 * - An item is reported Absent only after a scan of the node did not find it.
 * - Nothing that once existed is recreated: a volume whose data is missing is Failed, not empty.
 * - Nothing is Ready until the desired state on the node's disk records its creation.
 * - The only action planned for a pool that is not visible is to make it visible.
 */
import type {
  DesiredPool,
  DesiredState,
  ObservedPool,
  ObservedReplica,
  ObservedSnapshot,
} from '@keelson/shared/model'
import type { ProvisionedItem } from '../../ledger/index.ts'
import { type PoolConfig, SCRATCH_PREFIX } from '../pools/driver.ts'
import { withEpoch } from './epochs.ts'
import { planReplicaCached, type ReplicaPlanCache } from './plan-cache.ts'
import type {
  PlanContext,
  PlanPool,
  ReplicationView,
  StorageCapabilities,
  StorageItemPlan,
} from './plan-context.ts'
import { planSnapshot } from './plan-snapshot.ts'
import { planScratchRemoval } from './plan-transfer.ts'
import { computePoolCapacity, NO_CAPACITY, needsTrashSpace } from './pool-capacity.ts'
import type { ItemKey, Reclaim, RemoveReplica, Step } from './step.ts'
import type { NodeStorageView, PoolListing, PoolView } from './view.ts'

/** The plan for the whole node. */
export interface StoragePlan {
  readonly generation: number
  readonly pools: readonly StorageItemPlan<ObservedPool>[]
  readonly replicas: readonly StorageItemPlan<ObservedReplica>[]
  readonly snapshots: readonly StorageItemPlan<ObservedSnapshot>[]
  readonly reclaims: readonly (Reclaim | RemoveReplica)[]
}

/** Planner inputs other than the desired state and the pools. */
export interface PlanInputs extends Pick<PlanContext, 'isUnconfirmed'> {
  /** UIDs of the pools whose trash is due for cleanup. */
  readonly reclaimDue?: ReadonlySet<string>
  readonly replication?: ReplicationView | undefined
  /** The requested file systems that are known to exist, by volume UID. */
  readonly filesystems?: ReadonlyMap<string, string>
  /** Ids of the transfers whose volume was received. */
  readonly received?: ReadonlySet<string>
  /** A cache to reuse across calls. It does not affect the result. */
  readonly planCache?: ReplicaPlanCache
}

/**
 * Compares the desired state with the scanned pools (`view`). Returns the status and next step of
 * every pool, replica and snapshot, plus the cleanup steps that are due (`reclaims`).
 */
export function planStorage(
  desired: DesiredState,
  view: NodeStorageView,
  abilities: StorageCapabilities,
  inputs: PlanInputs = {},
): StoragePlan {
  const {
    planCache = new WeakMap(),
    reclaimDue = new Set(),
    replication,
    filesystems = new Map(),
    received = new Set(),
  } = inputs

  const pools = new Map(
    desired.pools.map((pool): [string, PlanPool] => {
      const { intent, uid } = pool
      const isBeingRemoved = intent === 'Absent'
      return [uid, { config: toPoolConfig(desired, pool), view: view.get(uid), isBeingRemoved }]
    }),
  )

  const context: PlanContext = {
    desired,
    isUnconfirmed: inputs.isUnconfirmed,
    view,
    abilities,
    replication: replication && withCachedList(replication),
    filesystems,
    received,
    pool: (uid) => pools.get(uid),
  }

  return {
    generation: desired.generation,
    pools: desired.pools.map((pool) => planPool(context, pool)),
    replicas: desired.replicas.map((replica) =>
      withEpoch(context, replica, planReplicaCached(context, replica, planCache)),
    ),
    snapshots: desired.snapshots.map((snapshot) => planSnapshot(context, snapshot)),
    reclaims: desired.pools.flatMap((pool) => [
      ...planScratchRemoval(context, pool.uid),
      ...planReclaim(context, pool, reclaimDue),
    ]),
  }
}

/** Lists the DRBD resources once per plan: every replica needs the list, which is slow to build. */
function withCachedList(replication: ReplicationView): ReplicationView {
  const resources = replication.list()
  return {
    list: () => resources,
    pendingChange: (config) => replication.pendingChange(config),
    isConfigured: (desired) => replication.isConfigured(desired),
    backingBytes: (sizeBytes) => replication.backingBytes(sizeBytes),
  }
}

/** The new replicas and snapshots whose creation the node has yet to record on its disk. */
export function newlyProvisionedItems({ replicas, snapshots }: StoragePlan): ProvisionedItem[] {
  return [...replicas, ...snapshots].filter(({ created }) => created).map(({ created }) => created!)
}

/**
 * The steps of a plan in start order: removals first, because they free space; then steps that make
 * existing volumes available; then steps that create volumes and snapshots.
 */
export function stepsOf({ pools, replicas, snapshots, reclaims }: StoragePlan): Step[] {
  const steps = [...pools, ...replicas, ...snapshots]
    .filter(({ step }) => step)
    .map(({ step }) => step!)

  const ranked = [...steps, ...reclaims].map((step, index) => ({
    step,
    index,
    rank: rankOf(step),
  }))

  ranked.sort((a, b) => a.rank - b.rank || a.index - b.index)
  return ranked.map(({ step }) => step)
}

/**
 * The start order of a step, lowest first: removals, which free space; then pools and existing
 * volumes; then new volumes and snapshots; and trash cleanup last.
 */
function rankOf(step: Step): number {
  switch (step.type) {
    case 'DemoteResource':
    case 'RemoveResource':
    case 'RemoveSnapshot':
      return 0
    case 'RemoveReplica':
      return 1
    case 'RemovePool':
      return 2
    case 'PreparePool':
      return 3
    case 'EnsureReplica':
      return step.creates ? 5 : 4
    case 'EnsureResource':
    case 'MakeFilesystem':
      return 4
    case 'CreateSnapshot':
    case 'Receive':
      return 6
    case 'Reclaim':
      return 7
  }
}

/** Converts a desired pool to the storage driver's format. */
export function toPoolConfig(desired: DesiredState, pool: DesiredPool): PoolConfig {
  const { encrypted, intent: _, ...config } = pool
  return { ...config, ...encrypted, clusterId: desired.clusterId }
}

/** Builds one pool's full status, with capacity and orphans, from a phase and a message. */
type PoolStatusBuilder = (phase: ObservedPool['phase'], message: string) => ObservedPool

/** Returns a pool's status, and the step, if any, that prepares, repairs or removes it. */
function planPool(context: PlanContext, pool: DesiredPool): StorageItemPlan<ObservedPool> {
  const { desired, view, abilities } = context
  const item: ItemKey = `pool/${pool.uid}`
  const config = toPoolConfig(desired, pool)
  const poolView = view.get(pool.uid)

  // Capacity and orphans (content outside the desired state) are known only after a successful scan
  // (`Listed`). The free space of an inactive pool is unknown even then.
  const buildStatus = (phase: ObservedPool['phase'], message: string): ObservedPool => ({
    uid: pool.uid,
    phase,
    message,
    ...(poolView?.kind === 'Listed' && !poolView.listing.state.inactive
      ? computePoolCapacity(view, poolView.listing)
      : NO_CAPACITY),
    orphans: poolView?.kind === 'Listed' ? orphansOf(desired, pool, poolView.listing) : [],
  })

  // A pool of a kind that this node does not support can still be removed.
  if (!abilities.poolKinds.has(pool.kind) && pool.intent !== 'Absent') {
    return { item, observed: buildStatus('Failed', unsupportedKindMessage(abilities, pool.kind)) }
  }

  if (poolView === undefined) return { item, observed: buildStatus('Pending', 'not checked yet') }
  if (pool.intent === 'Absent') return planPoolRemoval(context, pool, poolView, buildStatus)

  if (poolView.kind === 'Listed') return planListedPool(item, config, poolView, buildStatus)
  return planUnlistedPool(item, config, poolView, buildStatus)
}

/**
 * Plans a pool whose last scan succeeded. The pool gets a PreparePool step only if it is inactive,
 * or if its driver has found a defect to repair.
 */
function planListedPool(
  item: ItemKey,
  pool: PoolConfig,
  { listing, warning: slowScanWarning }: Extract<PoolView, { kind: 'Listed' }>,
  buildStatus: PoolStatusBuilder,
): StorageItemPlan<ObservedPool> {
  const { inactive, repair: defect, warnings } = listing.state
  if (inactive) {
    return {
      item,
      observed: buildStatus('Pending', 'being activated'),
      step: { type: 'PreparePool', item, pool, reason: 'it is not active' },
    }
  }

  const observed = buildStatus('Ready', warnings.concat(slowScanWarning ?? []).join('; '))
  if (defect === undefined) return { item, observed }
  return { item, observed, step: { type: 'PreparePool', item, pool, reason: defect } }
}

/**
 * Plans a pool that should exist, but whose contents could not be listed. A PreparePool step tries
 * to create, unlock or recover the pool, unless its storage is unresponsive.
 */
function planUnlistedPool(
  item: ItemKey,
  pool: PoolConfig,
  poolView: Exclude<PoolView, { kind: 'Listed' }>,
  buildStatus: PoolStatusBuilder,
): StorageItemPlan<ObservedPool> {
  if (poolView.kind === 'Removed' || poolView.state === 'New') {
    return {
      item,
      observed: buildStatus('Pending', 'being prepared'),
      step: { type: 'PreparePool', item, pool, reason: 'it has not been prepared yet' },
    }
  }

  // If the scan is overdue (Slow) or hung (Silent), a step would hang too.
  const { problem, state } = poolView
  if (state === 'Slow') return { item, observed: buildStatus('Pending', problem) }
  if (state === 'Silent') return { item, observed: buildStatus('Failed', problem) }

  const step: Step = { type: 'PreparePool', item, pool, reason: problem }
  if (state === 'Locked') {
    return { item, observed: { ...buildStatus('Pending', problem), locked: true }, step }
  }

  // The pool is lost: an earlier scan could still list it.
  return { item, observed: buildStatus('Failed', problem), step }
}

function unsupportedKindMessage({ missing }: StorageCapabilities, kind: string): string {
  const requirement = missing?.get(kind)
  return `this node does not support ${kind} pools${requirement ? `: ${requirement}` : ''}`
}

/** Plans the removal of a pool, which gets its RemovePool step once it is responsive and empty. */
function planPoolRemoval(
  { desired }: PlanContext,
  pool: DesiredPool,
  poolView: PoolView,
  buildStatus: PoolStatusBuilder,
): StorageItemPlan<ObservedPool> {
  const item: ItemKey = `pool/${pool.uid}`
  if (poolView.kind === 'Removed') return { item, observed: buildStatus('Absent', '') }

  // If the scan is overdue (Slow) or hung (Silent), the removal would hang too.
  if (poolView.kind === 'Unlisted' && (poolView.state === 'Slow' || poolView.state === 'Silent')) {
    return { item, observed: buildStatus('Pending', `cannot be removed: ${poolView.problem}`) }
  }

  // Count the pool's volumes and snapshots twice: in the desired state, and on the node's storage.
  const desiredItems = [...desired.replicas, ...desired.snapshots]
  const desiredCount = desiredItems.filter(({ poolUid }) => poolUid === pool.uid).length
  const storedCount = poolView.kind === 'Listed' ? countStoredItems(poolView.listing) : 0

  if (storedCount > 0) {
    const contents = `${storedCount} volume(s) and snapshot(s)`
    if (desiredCount > 0) {
      return { item, observed: buildStatus('Pending', `waiting for ${contents}`) }
    }

    // Items outside the desired state are never removed, so waiting for them would be pointless.
    const message = `still holds, outside the desired state, ${contents}`
    return { item, observed: buildStatus('Failed', message) }
  }

  // The pool looks empty, but the coordinator still lists items in it, as after a reinstall of the
  // node. Wait until those are gone, because the coordinator needs the pool's record for them.
  if (pool.provisioned && desiredCount > 0) {
    return {
      item,
      observed: buildStatus('Pending', `waiting for ${desiredCount} volume(s) and snapshot(s)`),
    }
  }

  return {
    item,
    observed: buildStatus('Pending', 'being removed'),
    step: {
      type: 'RemovePool',
      item,
      pool: toPoolConfig(desired, pool),
      // With no items left, the driver may simply forget a pool whose storage has vanished.
      lost: desiredCount === 0,
      reason: 'its removal was requested',
    },
  }
}

function countStoredItems(listing: PoolListing): number {
  return listing.volumes.size + listing.missing.size + listing.snapshots.size
}

/**
 * Describes each orphan of a pool: any content that is not in the desired state, except for the
 * agent's own temporary (scratch) volumes. Returns one line of text per orphan for the pool's
 * status, such as "lost volume (<uid>)".
 */
function orphansOf(desired: DesiredState, pool: DesiredPool, listing: PoolListing): string[] {
  const isInPool = ({ poolUid }: { readonly poolUid: string }) => poolUid === pool.uid
  const poolReplicas = desired.replicas.filter(isInPool)

  const snapshotUids = new Set(desired.snapshots.filter(isInPool).map(({ uid }) => uid))
  const orphanSnapshots = describeOrphans('snapshot', listing.snapshots.values(), snapshotUids)
  const { missing: lostVolumeUids, orphans: unmanagedContent, volumes } = listing

  // Fast path: skip the search for orphaned volumes if the counts show that there are none.
  const desiredVolumeCount = poolReplicas.filter(({ volumeUid }) => volumes.has(volumeUid)).length
  const areAllVolumesDesired = desiredVolumeCount === volumes.size && lostVolumeUids.size === 0
  if (areAllVolumesDesired) return [...orphanSnapshots, ...unmanagedContent]

  const replicaUids = new Set(poolReplicas.map(({ volumeUid }) => volumeUid))
  const orphanVolumes = describeOrphans('volume', volumes.values(), replicaUids)
  const lostOrphanVolumes = [...lostVolumeUids]
    .filter((uid) => !replicaUids.has(uid))
    .map((uid) => `lost volume (${uid})`)

  return [...orphanVolumes, ...orphanSnapshots, ...lostOrphanVolumes, ...unmanagedContent]
}

/** Returns a line like "volume db (<uid>)" for each item that is neither desired nor temporary. */
function describeOrphans(
  kind: string,
  items: Iterable<{ uid: string; name: string }>,
  desiredUids: ReadonlySet<string>,
): string[] {
  return [...items]
    .filter(({ uid }) => !desiredUids.has(uid) && !uid.startsWith(SCRATCH_PREFIX))
    .map(({ uid, name }) => `${kind} ${name} (${uid})`)
}

/** Plans the cleanup of a pool's trash, if that is due and the pool's last scan was on time. */
function planReclaim(
  { desired, view }: PlanContext,
  pool: DesiredPool,
  duePoolUids: ReadonlySet<string>,
): Reclaim[] {
  if (!duePoolUids.has(pool.uid) || pool.intent === 'Absent') return []

  const poolView = view.get(pool.uid)
  if (poolView?.kind !== 'Listed' || poolView.warning) return []

  const config = toPoolConfig(desired, pool)
  const step = { type: 'Reclaim', item: `reclaim/${pool.uid}`, pool: config } as const
  if (!needsTrashSpace(pool, poolView)) return [{ ...step, reason: 'cleanup is due' }]
  return [{ ...step, isUrgent: true, reason: 'the volumes need the space' }]
}
