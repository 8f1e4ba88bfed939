/** The observed state of a node's pools, as input to the storage planner. */
import type { PoolState, SnapshotState, VolumeState } from '../pools/driver.ts'
import type { ItemKey } from './step.ts'

/** Everything in a pool. */
export interface PoolListing {
  readonly state: PoolState
  /** By uid. */
  readonly volumes: ReadonlyMap<string, VolumeState>
  /** By uid. */
  readonly snapshots: ReadonlyMap<string, SnapshotState>
  /** Uids of volumes that were created here and whose data is gone. */
  readonly missing: ReadonlySet<string>
  /** Descriptions of pool contents that Keelson does not manage. */
  readonly orphans: readonly string[]
  /** Uids of snapshots that were here at any time since the agent started. */
  readonly everSeen: ReadonlySet<string>
  /** Items with a failed step since the last scan. Only the next scan shows whether they exist. */
  readonly uncertain: ReadonlySet<ItemKey>
}

export type PoolView =
  | {
      readonly kind: 'Listed'
      readonly listing: PoolListing
      /** Set while a newer scan is overdue. */
      readonly warning?: string
    }
  | {
      readonly kind: 'Unlisted'
      readonly problem: string
      /**
       * New: it was never listed, so it may have to be prepared. Lost: it was listed before.
       * Slow: its scan is overdue, and there is no listing to use meanwhile.
       * Silent: its scan hangs, so any other operation on it would hang too.
       * Locked: its encrypted disks are present, but not open.
       */
      readonly state: 'New' | 'Lost' | 'Slow' | 'Silent' | 'Locked'
    }
  | { readonly kind: 'Removed' }

/** Pools by UID. A missing pool has not been scanned yet. */
export type NodeStorageView = ReadonlyMap<string, PoolView>
