/** What the planners of pools, replicas and snapshots share. */
import type {
  DesiredReplica,
  DesiredSnapshot,
  DesiredState,
  ItemPhase,
  ObservedReplica,
} from '@keelson/shared/model'
import type { MadeItem } from '../../ledger/index.ts'
import type { ReplicationDriver } from '../drbd/index.ts'
import type { PoolConfig } from '../pools/driver.ts'
import type { ItemKey, Step } from './step.ts'
import type { HostView, PoolListing, PoolView } from './view.ts'

/** What the host can do. */
export interface Abilities {
  readonly poolKinds: ReadonlySet<string>
  /** What the host lacks for other kinds, as words that follow "this host". */
  readonly missing?: ReadonlyMap<string, string>
  /** Whether replicas are kept equal with those on other hosts. */
  readonly replication: boolean
}

/** What planning asks of replication: what there is, and what it lacks. */
export type ReplicationView = Pick<ReplicationDriver, 'list' | 'lacks' | 'backingBytes'>

/** What comes of one item: what to report as long as nothing else is known, and what to do. */
export interface Planned<T> {
  readonly item: ItemKey
  readonly observed: T
  readonly step?: Step
  /** The view cannot tell; what was reported last still stands. */
  readonly uncertain?: true
  /** It is there, and the document does not say so: to be recorded before anybody is told. */
  readonly made?: MadeItem
}

/** What the parts of a plan are made from. */
export interface PlanContext {
  readonly desired: DesiredState
  readonly view: HostView
  readonly abilities: Abilities
  /** Undefined where the agent drives no DRBD. */
  readonly replication: ReplicationView | undefined
  /** File systems made or found on volumes that were to get one, by uid of the volume. */
  readonly filesystems: ReadonlyMap<string, string>
  /** Ids of the transfers whose volume this agent has received and verified. */
  readonly received: ReadonlySet<string>
  /** The pool of an item as the driver wants it; undefined if no document names it. */
  pool(uid: string): PlanPool | undefined
}

/** The pool of an item. */
export interface PlanPool {
  readonly config: PoolConfig
  readonly view: PoolView | undefined
  /** It is to go: nothing new is made in it. */
  readonly leaving: boolean
}

/** Where an item is to be looked for, or what to report as long as nobody can look. */
export type Place =
  | { readonly pool: PlanPool; readonly listing: PoolListing }
  | { readonly phase: ItemPhase; readonly message: string; readonly uncertain?: true }

/** Looks for the place of a replica or snapshot. */
export function placeOf(
  context: PlanContext,
  item: ItemKey,
  { poolUid, intent, provisioned }: DesiredReplica | DesiredSnapshot,
): Place {
  const pool = context.pool(poolUid)
  const removing = intent === 'Absent'
  if (pool === undefined)
    return { phase: 'Failed', message: `its pool ${poolUid} is not in the desired state` }
  const waiting = `waiting for pool ${pool.config.name}`
  const seen = pool.view
  if (seen === undefined) return { phase: 'Pending', message: waiting }
  if (seen.kind === 'Removed' && removing) return { phase: 'Absent', message: '' }
  if (seen.kind !== 'Listed') {
    const problem = seen.kind === 'Unlisted' ? seen.problem : 'it was removed'
    const isLocked = seen.kind === 'Unlisted' && seen.state === 'Locked'
    const phase = provisioned && !removing && !isLocked ? 'Failed' : 'Pending'
    return { phase, message: `${waiting}: ${problem}` }
  }
  if (seen.listing.uncertain.has(item))
    return { phase: 'Pending', message: 'being checked again', uncertain: true }
  return { pool, listing: seen.listing }
}

/** The key of a replica among all items. */
export function keyOf({ volumeUid }: DesiredReplica): ItemKey {
  return `replica/${volumeUid}`
}

/** A replica of which nothing is known but this. */
export function only(
  wanted: DesiredReplica,
  phase: ObservedReplica['phase'],
  message: string,
): Planned<ObservedReplica> {
  return {
    item: keyOf(wanted),
    observed: {
      volumeUid: wanted.volumeUid,
      phase,
      message,
      devicePath: '',
      kernelDevice: '',
      sizeBytes: 0,
      allocatedBytes: 0,
    },
  }
}
