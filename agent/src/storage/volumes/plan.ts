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
  /** Uids of pools whose trash is to be looked at. */
  readonly reclaimDue?: ReadonlySet<string>
  readonly replication?: ReplicationView | undefined
  /** File systems known to be on volumes that were to get one, by uid. */
  readonly filesystems?: ReadonlyMap<string, string>
  /** Ids of the transfers whose volume was received. */
  readonly received?: ReadonlySet<string>
  /** Kept from plan to plan, it saves time and changes nothing. */
  readonly atRest?: ReplicaPlanCache
}

/** Plans all storage items of the node. */
export function planStorage(
  desired: DesiredState,
  view: NodeStorageView,
  abilities: StorageCapabilities,
  inputs: PlanInputs = {},
): StoragePlan {
  const {
    atRest = new WeakMap(),
    reclaimDue = new Set(),
    replication,
    filesystems = new Map(),
    received = new Set(),
  } = inputs

  const pools = new Map(
    desired.pools.map((pool): [string, PlanPool] => {
      const { intent, uid } = pool
      const leaving = intent === 'Absent'
      return [uid, { config: toPoolConfig(desired, pool), view: view.get(uid), leaving }]
    }),
  )

  const context: PlanContext = {
    desired,
    isUnconfirmed: inputs.isUnconfirmed,
    view,
    abilities,
    replication: replication && listedOnce(replication),
    filesystems,
    received,
    pool: (uid) => pools.get(uid),
  }

  return {
    generation: desired.generation,
    pools: desired.pools.map((pool) => planPool(context, pool)),
    replicas: desired.replicas.map((replica) =>
      withEpoch(context, replica, planReplicaCached(context, replica, atRest)),
    ),
    snapshots: desired.snapshots.map((snapshot) => planSnapshot(context, snapshot)),
    reclaims: desired.pools.flatMap((pool) => [
      ...planScratchRemoval(context, pool.uid),
      ...planReclaim(context, pool, reclaimDue),
    ]),
  }
}

/** Every replica of a plan asks for the list, and a long one takes time to make. */
function listedOnce(replication: ReplicationView): ReplicationView {
  const resources = replication.list()
  return {
    list: () => resources,
    lacks: (config) => replication.lacks(config),
    backingBytes: (sizeBytes) => replication.backingBytes(sizeBytes),
  }
}

/** The items that exist and must be recorded before they are reported. */
export function newlyProvisionedItems({ replicas, snapshots }: StoragePlan): ProvisionedItem[] {
  return [...replicas, ...snapshots].filter(({ made }) => made).map(({ made }) => made!)
}

/**
 * The steps of a plan in the order to start them: removals first, because they give space back;
 * then what brings existing volumes to their users; what makes new things last.
 */
export function stepsOf({ pools, replicas, snapshots, reclaims }: StoragePlan): Step[] {
  const steps = [...pools, ...replicas, ...snapshots]
    .filter(({ step }) => step)
    .map(({ step }) => step!)

  const inOrder = [...steps, ...reclaims].map((step, index) => ({
    step,
    index,
    rank: rankOf(step),
  }))

  inOrder.sort((a, b) => a.rank - b.rank || a.index - b.index)
  return inOrder.map(({ step }) => step)
}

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

/** A pool as the driver wants it. */
export function toPoolConfig(desired: DesiredState, pool: DesiredPool): PoolConfig {
  const { encrypted, intent: _, ...config } = pool
  return { ...config, ...encrypted, clusterId: desired.clusterId }
}

function planPool(context: PlanContext, wanted: DesiredPool): StorageItemPlan<ObservedPool> {
  const { desired, view, abilities } = context
  const item: ItemKey = `pool/${wanted.uid}`
  const config = toPoolConfig(desired, wanted)
  const seen = view.get(wanted.uid)
  const report = (phase: ObservedPool['phase'], message: string): ObservedPool => ({
    uid: wanted.uid,
    phase,
    message,
    ...(seen?.kind === 'Listed' && !seen.listing.state.inactive
      ? computePoolCapacity(view, seen.listing)
      : NO_CAPACITY),
    orphans: seen?.kind === 'Listed' ? orphansOf(desired, wanted, seen.listing) : [],
  })
  // A pool of a kind that this node does not support can still be removed.
  if (!abilities.poolKinds.has(wanted.kind) && wanted.intent !== 'Absent') {
    return { item, observed: report('Failed', whyNot(abilities, wanted.kind)) }
  }

  if (seen === undefined) return { item, observed: report('Pending', 'not checked yet') }
  if (wanted.intent === 'Absent') return planPoolRemoval(context, wanted, seen, report)

  if (seen.kind === 'Listed') {
    const { inactive, repair, warnings } = seen.listing.state
    if (inactive) {
      return {
        item,
        observed: report('Pending', 'being activated'),
        step: { type: 'PreparePool', item, pool: config, reason: 'it is not active' },
      }
    }

    const observed = report('Ready', warnings.concat(seen.warning ?? []).join('; '))
    if (repair === undefined) return { item, observed }
    return { item, observed, step: { type: 'PreparePool', item, pool: config, reason: repair } }
  }

  const state = seen.kind === 'Unlisted' ? seen.state : 'New'
  const problem = seen.kind === 'Unlisted' ? seen.problem : 'it was removed'
  const reason = state === 'New' ? 'it is not in its place yet' : problem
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

function whyNot({ missing }: StorageCapabilities, kind: string): string {
  const lack = missing?.get(kind)
  return `this node does not support ${kind} pools${lack ? `: ${lack}` : ''}`
}

function planPoolRemoval(
  { desired }: PlanContext,
  wanted: DesiredPool,
  seen: PoolView,
  report: (phase: ObservedPool['phase'], message: string) => ObservedPool,
): StorageItemPlan<ObservedPool> {
  const item: ItemKey = `pool/${wanted.uid}`
  if (seen.kind === 'Removed') return { item, observed: report('Absent', '') }

  const named = [...desired.replicas, ...desired.snapshots].filter(
    ({ poolUid }) => poolUid === wanted.uid,
  ).length
  if (seen.kind === 'Unlisted' && (seen.state === 'Slow' || seen.state === 'Silent')) {
    return { item, observed: report('Pending', `cannot be removed: ${seen.problem}`) }
  }

  const held = seen.kind === 'Listed' ? heldIn(seen.listing) : 0
  if (held > 0) {
    const waiting = named > 0
    const whose = waiting ? 'waiting for' : 'holds, and no document names,'
    const message = `${whose} ${held} volume(s) and snapshot(s)`
    return { item, observed: report(waiting ? 'Pending' : 'Failed', message) }
  }

  // A reinstalled node finds nothing to remove, but the coordinator still needs the pool's record.
  if (wanted.provisioned && named > 0) {
    return { item, observed: report('Pending', `waiting for ${named} volume(s) and snapshot(s)`) }
  }

  return {
    item,
    observed: report('Pending', 'being removed'),
    step: {
      type: 'RemovePool',
      item,
      pool: toPoolConfig(desired, wanted),
      lost: named === 0,
      reason: 'its removal was requested',
    },
  }
}

function heldIn(listing: PoolListing): number {
  return listing.volumes.size + listing.missing.size + listing.snapshots.size
}

/** Everything in the pool that is not in the desired state. */
function orphansOf(desired: DesiredState, pool: DesiredPool, listing: PoolListing): string[] {
  const here = ({ poolUid }: { readonly poolUid: string }) => poolUid === pool.uid
  const own = desired.replicas.filter(here)
  const listed = own.filter(({ volumeUid }) => listing.volumes.has(volumeUid)).length
  const isAllNamed = listed === listing.volumes.size && listing.missing.size === 0
  const replicas = new Set(isAllNamed ? [] : own.map(({ volumeUid }) => volumeUid))
  const snapshots = new Set(desired.snapshots.filter(here).map(({ uid }) => uid))
  const unknown = (
    kind: string,
    items: Iterable<{ uid: string; name: string }>,
    known: Set<string>,
  ) =>
    [...items]
      .filter(({ uid }) => !known.has(uid) && !uid.startsWith(SCRATCH_PREFIX))
      .map(({ uid, name }) => `${kind} ${name} (${uid})`)

  return [
    ...(isAllNamed ? [] : unknown('volume', listing.volumes.values(), replicas)),
    ...unknown('snapshot', listing.snapshots.values(), snapshots),
    ...[...listing.missing]
      .filter((uid) => !replicas.has(uid))
      .map((uid) => `lost volume (${uid})`),
    ...listing.orphans,
  ]
}

function planReclaim(
  { desired, view }: PlanContext,
  pool: DesiredPool,
  due: ReadonlySet<string>,
): Reclaim[] {
  if (!due.has(pool.uid) || pool.intent === 'Absent') return []

  const seen = view.get(pool.uid)
  if (seen?.kind !== 'Listed' || seen.warning) return []

  const config = toPoolConfig(desired, pool)
  return [{ type: 'Reclaim', item: `reclaim/${pool.uid}`, pool: config, reason: 'cleanup is due' }]
}
