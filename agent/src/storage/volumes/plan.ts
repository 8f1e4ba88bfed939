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
import { computePoolCapacity, NO_CAPACITY } from './pool-capacity.ts'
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

/** Returns a pool's status, and the step, if any, that prepares, repairs or removes it. */
function planPool(context: PlanContext, pool: DesiredPool): StorageItemPlan<ObservedPool> {
  const { desired, view, abilities } = context
  const item: ItemKey = `pool/${pool.uid}`
  const config = toPoolConfig(desired, pool)
  const poolView = view.get(pool.uid)

  const report = (phase: ObservedPool['phase'], message: string): ObservedPool => ({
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
    return { item, observed: report('Failed', unsupportedKindMessage(abilities, pool.kind)) }
  }

  if (poolView === undefined) return { item, observed: report('Pending', 'not checked yet') }
  if (pool.intent === 'Absent') return planPoolRemoval(context, pool, poolView, report)

  if (poolView.kind === 'Listed') {
    const { inactive, repair, warnings } = poolView.listing.state
    if (inactive) {
      return {
        item,
        observed: report('Pending', 'being activated'),
        step: { type: 'PreparePool', item, pool: config, reason: 'it is not active' },
      }
    }

    const observed = report('Ready', warnings.concat(poolView.warning ?? []).join('; '))
    if (repair === undefined) return { item, observed }
    return { item, observed, step: { type: 'PreparePool', item, pool: config, reason: repair } }
  }

  // The pool could not be listed. Try to prepare it, unless its scan is overdue (Slow) or hung
  // (Silent), because that step would hang too.
  const state = poolView.kind === 'Unlisted' ? poolView.state : 'New'
  const problem = poolView.kind === 'Unlisted' ? poolView.problem : 'it was removed'
  const reason = state === 'New' ? 'it has not been prepared yet' : problem
  if (state === 'Slow') return { item, observed: report('Pending', reason) }
  if (state === 'Silent') return { item, observed: report('Failed', reason) }

  const step: Step = { type: 'PreparePool', item, pool: config, reason }
  if (state === 'Locked') {
    return { item, observed: { ...report('Pending', reason), locked: true }, step }
  }

  return {
    item,
    observed: state === 'Lost' ? report('Failed', reason) : report('Pending', 'being prepared'),
    step,
  }
}

function unsupportedKindMessage({ missing }: StorageCapabilities, kind: string): string {
  const requirement = missing?.get(kind)
  return `this node does not support ${kind} pools${requirement ? `: ${requirement}` : ''}`
}

/**
 * Plans the removal of a pool, which must be responsive and empty first. `report` builds the pool's
 * status from a phase and a message.
 */
function planPoolRemoval(
  { desired }: PlanContext,
  pool: DesiredPool,
  poolView: PoolView,
  report: (phase: ObservedPool['phase'], message: string) => ObservedPool,
): StorageItemPlan<ObservedPool> {
  const item: ItemKey = `pool/${pool.uid}`
  if (poolView.kind === 'Removed') return { item, observed: report('Absent', '') }

  // The coordinator's view: the replicas and snapshots that it still lists in this pool.
  const desiredCount = [...desired.replicas, ...desired.snapshots].filter(
    ({ poolUid }) => poolUid === pool.uid,
  ).length
  if (poolView.kind === 'Unlisted' && (poolView.state === 'Slow' || poolView.state === 'Silent')) {
    return { item, observed: report('Pending', `cannot be removed: ${poolView.problem}`) }
  }

  // The node's view: what the scan found. Items that the coordinator does not list are never
  // removed, so waiting for them would be pointless.
  const storedCount = poolView.kind === 'Listed' ? countStoredItems(poolView.listing) : 0
  if (storedCount > 0) {
    const isWaiting = desiredCount > 0
    const prefix = isWaiting ? 'waiting for' : 'still holds, outside the desired state,'
    const message = `${prefix} ${storedCount} volume(s) and snapshot(s)`
    return { item, observed: report(isWaiting ? 'Pending' : 'Failed', message) }
  }

  // A reinstalled node finds the pool empty, but the coordinator needs the pool's record for as
  // long as it lists items in the pool.
  if (pool.provisioned && desiredCount > 0) {
    return {
      item,
      observed: report('Pending', `waiting for ${desiredCount} volume(s) and snapshot(s)`),
    }
  }

  return {
    item,
    observed: report('Pending', 'being removed'),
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
 * agent's own temporary (scratch) volumes.
 */
function orphansOf(desired: DesiredState, pool: DesiredPool, listing: PoolListing): string[] {
  const isInPool = ({ poolUid }: { readonly poolUid: string }) => poolUid === pool.uid
  const poolReplicas = desired.replicas.filter(isInPool)

  // Fast path: if the counts show that every volume is desired, the volumes are not searched.
  const listedCount = poolReplicas.filter(({ volumeUid }) => listing.volumes.has(volumeUid)).length
  const areAllVolumesDesired = listedCount === listing.volumes.size && listing.missing.size === 0
  const replicaUids = new Set(
    areAllVolumesDesired ? [] : poolReplicas.map(({ volumeUid }) => volumeUid),
  )

  const snapshotUids = new Set(desired.snapshots.filter(isInPool).map(({ uid }) => uid))

  const describeOrphans = (
    kind: string,
    items: Iterable<{ uid: string; name: string }>,
    desiredUids: Set<string>,
  ) =>
    [...items]
      .filter(({ uid }) => !desiredUids.has(uid) && !uid.startsWith(SCRATCH_PREFIX))
      .map(({ uid, name }) => `${kind} ${name} (${uid})`)

  return [
    ...(areAllVolumesDesired
      ? []
      : describeOrphans('volume', listing.volumes.values(), replicaUids)),
    ...describeOrphans('snapshot', listing.snapshots.values(), snapshotUids),
    ...[...listing.missing]
      .filter((uid) => !replicaUids.has(uid))
      .map((uid) => `lost volume (${uid})`),
    ...listing.orphans,
  ]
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
  return [{ type: 'Reclaim', item: `reclaim/${pool.uid}`, pool: config, reason: 'cleanup is due' }]
}
