/** Types and helpers shared by the pool, replica and snapshot planners. */
import type {
  DesiredReplica,
  DesiredSnapshot,
  DesiredState,
  ItemPhase,
  ObservedReplica,
} from '@keelson/shared/model'
import type { ProvisionedItem } from '../../ledger/index.ts'
import type { ReplicationDriver } from '../drbd/index.ts'
import type { PoolConfig } from '../pools/driver.ts'
import type { ItemKey, Step } from './step.ts'
import type { NodeStorageView, PoolListing, PoolView } from './view.ts'

/** The node's storage features. */
export interface StorageCapabilities {
  readonly poolKinds: ReadonlySet<string>
  /** The node's missing requirement for each other pool kind, as the end of a sentence. */
  readonly missing?: ReadonlyMap<string, string>
  /** Whether the node supports replication. */
  readonly replication: boolean
}

/** The read-only part of the DRBD driver that the planner uses. */
export type ReplicationView = Pick<
  ReplicationDriver,
  'list' | 'pendingChange' | 'isConfigured' | 'backingBytes'
>

/** An item's default report and the work that it needs. */
export interface StorageItemPlan<T> {
  readonly item: ItemKey
  readonly observed: T
  readonly step?: Step
  /** The view is inconclusive, so the last reported status still applies. */
  readonly uncertain?: true
  /** The item exists but is not marked in the desired state; record it before reporting it. */
  readonly created?: ProvisionedItem
}

/** The inputs of the pool, replica and snapshot planners. */
export interface PlanContext {
  readonly desired: DesiredState
  /** No connected coordinator has confirmed the desired state, which may be out of date. */
  readonly isUnconfirmed?: boolean | undefined
  readonly view: NodeStorageView
  readonly abilities: StorageCapabilities
  /** Undefined if the agent has no DRBD support. */
  readonly replication: ReplicationView | undefined
  /** The requested file systems that were created or found to exist, by volume UID. */
  readonly filesystems: ReadonlyMap<string, string>
  /** Ids of the transfers whose volume this agent has received and verified. */
  readonly received: ReadonlySet<string>
  /** An item's pool in the driver's format; undefined if it is not in the desired state. */
  pool(uid: string): PlanPool | undefined
}

/** The pool of an item. */
export interface PlanPool {
  readonly config: PoolConfig
  readonly view: PoolView | undefined
  /** The pool is being removed, so nothing new is created in it. */
  readonly isBeingRemoved: boolean
}

/** An item's pool, or what to report while the pool cannot be read. */
export type PoolLookup =
  | { readonly pool: PlanPool; readonly listing: PoolListing }
  | { readonly phase: ItemPhase; readonly message: string; readonly uncertain?: true }

/**
 * Returns the pool of a replica or snapshot, with the listing from its last scan. If there is no
 * usable listing, returns the phase and message to report for the item instead.
 */
export function lookUpPool(
  context: PlanContext,
  item: ItemKey,
  { poolUid, intent, provisioned: wasAlreadyCreated }: DesiredReplica | DesiredSnapshot,
): PoolLookup {
  const pool = context.pool(poolUid)
  const isItemBeingRemoved = intent === 'Absent'
  if (pool === undefined) {
    return { phase: 'Failed', message: `its pool ${poolUid} is not in the desired state` }
  }

  const waitMessage = `waiting for pool ${pool.config.name}`

  // `view` is the result of the pool's last scan: Listed if it succeeded, Unlisted if it did not.
  const view = pool.view
  if (view === undefined) return { phase: 'Pending', message: waitMessage }
  if (view.kind === 'Removed' && isItemBeingRemoved) return { phase: 'Absent', message: '' }

  if (view.kind !== 'Listed') {
    const problem = view.kind === 'Unlisted' ? view.problem : 'it was removed'
    // An encrypted pool that is locked, or a pool whose scan is slow, still has its data.
    const isIntact = view.kind === 'Unlisted' && (view.state === 'Locked' || view.state === 'Slow')
    const mayHaveLostData = wasAlreadyCreated && !isItemBeingRemoved && !isIntact
    const phase = mayHaveLostData ? 'Failed' : 'Pending'
    return { phase, message: `${waitMessage}: ${problem}` }
  }

  // A step on the item has failed since the last scan, so the item may or may not exist.
  if (view.listing.uncertain.has(item)) {
    return { phase: 'Pending', message: 'being checked again', uncertain: true }
  }

  return { pool, listing: view.listing }
}

/** The key of a replica among all items. */
export function replicaItemKey({ volumeUid }: DesiredReplica): ItemKey {
  return `replica/${volumeUid}`
}

/** A plan that reports only a phase and a message: no device, no size and no step. */
export function minimalReplicaPlan(
  replica: DesiredReplica,
  phase: ObservedReplica['phase'],
  message: string,
): StorageItemPlan<ObservedReplica> {
  return {
    item: replicaItemKey(replica),
    observed: {
      volumeUid: replica.volumeUid,
      phase,
      message,
      devicePath: '',
      kernelDevice: '',
      sizeBytes: 0,
      allocatedBytes: 0,
    },
  }
}
