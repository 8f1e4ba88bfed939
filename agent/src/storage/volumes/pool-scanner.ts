/**
 * Scans the node's pools and caches their contents. A pool is listed at first, after a failed step
 * and every few seconds; step results update the cache in between. A slow pool does not block the
 * others, and keeps its last listing until it counts as hung.
 */

import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import { describeError } from '../../reconcile/index.ts'
import type {
  PoolConfig,
  PoolInventory,
  SnapshotState,
  StorageDriver,
  VolumeState,
} from '../pools/driver.ts'
import type { StepOutcome } from './executor.ts'
import { isShortOfSpace } from './pool-capacity.ts'
import type { ItemKey, StorageStep } from './step.ts'
import { waitAtMost } from './timeout.ts'
import type { NodeStorageView, PoolListing, PoolView } from './view.ts'

/** Keeps the observed state of the pools current. */
export interface PoolScanner {
  /**
   * Scans the pools that are due, and resolves when each scan has finished or is overdue. Resolves
   * to false if there was no pool to scan or to forget.
   */
  refresh(pools: readonly PoolConfig[]): Promise<boolean>
  view(): NodeStorageView
  /** Applies a finished step's outcome to the cached listing. */
  settled(step: StorageStep, outcome: StepOutcome): void
  /** Whether any pool is so low on space that it must be rescanned after `LOW_SPACE_MAX_AGE_MS`. */
  hasLowSpacePool(): boolean
  /** Whether the pool needs a rescan, regardless of the age of its listing. */
  needsRescan(uid: string): boolean
  /** Whether a scan of the pool is overdue. */
  isSlow(uid: string): boolean
}

export interface PoolScannerOptions {
  readonly driver: StorageDriver
  readonly clock: Clock
  /** Whether steps are running. A scan would slow them down and see their partial results. */
  readonly isBusy?: () => boolean
  /** Called when an overdue scan ends. */
  readonly onLateScan: () => void
}

/** Older listings are refreshed. */
const MAXIMUM_AGE_MS = 10_000
/**
 * The maximum age of a nearly full pool's listing: its volumes depend on the free space, and new
 * ones are refused.
 */
export const LOW_SPACE_MAX_AGE_MS = 3_000
/** A pool is low on space when less than this fraction is free. */
const LOW_SPACE_FRACTION = 0.2
/** The maximum age of a listing while steps are running, whose results keep it up to date. */
const BUSY_MAX_AGE_MS = 60_000
/** A pass waits this long for a scan. A busy server can take longer with healthy disks. */
const SCAN_WAIT_MS = 10_000
/** A pool without a completed scan for this long is hung, and its replicas are Failed. */
const HUNG_MS = 120_000

interface MutableListing extends PoolListing {
  readonly volumes: Map<string, VolumeState>
  readonly snapshots: Map<string, SnapshotState>
  readonly missing: Set<string>
}

/** The scan state of one pool. */
interface PoolRecord {
  view: PoolView | undefined
  listing: MutableListing | undefined
  /** The listing may not reflect a recent change. */
  isStale: boolean
  listedAt: number
  /** Set from when a scan is overdue or times out, until one completes. */
  overdue: { readonly poolName: string; readonly startedAt: number } | undefined
  /** The running scan. `late` is set once `refresh` has stopped waiting for it. */
  runningScan:
    | { readonly startedAt: number; readonly answer: Promise<void>; late: boolean }
    | undefined
  /** Changes made since the running scan began, which its result may not include. */
  changesDuringScan: ((listing: MutableListing) => void)[]
  readonly everSeen: Set<string>
  readonly uncertain: Set<ItemKey>
}

function isLowOnSpace({ view }: PoolRecord): boolean {
  if (view?.kind !== 'Listed') return false

  const { freeBytes, totalBytes } = view.listing.state
  return freeBytes < LOW_SPACE_FRACTION * totalBytes || isShortOfSpace(view.listing)
}

/**
 * Returns a pool's state for the planner: `Listed` with its contents, `Unlisted` with a reason, or
 * `Removed`. Normally that is the result of the last scan. While a scan is overdue, the last
 * listing is kept with a warning. After `HUNG_MS`, the pool counts as hung (`Silent`).
 */
function viewOf(
  { overdue: overdueScan, view: lastScanResult }: PoolRecord,
  now: number,
): PoolView | undefined {
  if (!overdueScan || lastScanResult?.kind === 'Removed') return lastScanResult

  if (now - overdueScan.startedAt >= HUNG_MS) {
    const problem = `pool ${overdueScan.poolName} has not answered for ${HUNG_MS / 1_000} s`
    return { kind: 'Unlisted', problem, state: 'Silent' }
  }

  const warning = `scanning the pool takes more than ${SCAN_WAIT_MS / 1_000} s`
  if (lastScanResult?.kind === 'Listed') return { ...lastScanResult, warning }

  // There is no listing. A known cause from the last scan takes precedence over "Slow".
  if (lastScanResult?.state === 'Lost' || lastScanResult?.state === 'Locked') return lastScanResult
  return { kind: 'Unlisted', problem: warning, state: 'Slow' }
}

/**
 * Creates a cache of the volumes and snapshots in each pool. `refresh` rescans the pools that are
 * due, and `settled` applies the result of a finished step between scans.
 */
export function createPoolScanner(options: PoolScannerOptions): PoolScanner {
  const { clock, driver, isBusy = () => false, onLateScan } = options
  const records = new Map<string, PoolRecord>()

  function recordOf(uid: string): PoolRecord {
    let record = records.get(uid)
    if (record === undefined) {
      record = newRecord()
      records.set(uid, record)
    }

    return record
  }

  function maxListingAgeMs(record: PoolRecord): number {
    // A running step may be the copy that fills the pool.
    if (isLowOnSpace(record)) return LOW_SPACE_MAX_AGE_MS
    return isBusy() ? BUSY_MAX_AGE_MS : MAXIMUM_AGE_MS
  }

  function needsScan(record: PoolRecord): boolean {
    if (record.view?.kind === 'Removed' || record.runningScan !== undefined) return false
    if (record.isStale) return true

    const maximumMs = maxListingAgeMs(record)
    return clock.now() - record.listedAt >= maximumMs
  }

  /** Lists a pool's contents, and stores the listing, or the reason for a failure, in `record`. */
  async function scanPool(pool: PoolConfig, record: PoolRecord): Promise<void> {
    const startedAt = clock.now()
    record.isStale = false
    record.changesDuringScan = []

    // An item is uncertain after its step has failed. This scan settles only the items whose step
    // failed before the scan began.
    const uncertainBefore = [...record.uncertain]
    try {
      const inventory = await driver.listPool(pool)
      for (const item of uncertainBefore) record.uncertain.delete(item)

      const listing = listingOf(inventory, record)
      // The scan may have missed the effects of steps that finished while it ran.
      for (const change of record.changesDuringScan) change(listing)
      for (const uid of listing.snapshots.keys()) record.everSeen.add(uid)

      record.listing = listing
      record.view = { kind: 'Listed', listing }
    } catch (error) {
      // A tool's timeout does not prove that the pool is gone, so treat it as an overdue scan.
      if (isCode(error, 'DEADLINE_EXCEEDED')) {
        record.overdue ??= { poolName: pool.name, startedAt }
        record.isStale = true
        return
      }

      // A pool that was never listed may only need preparing. One that was listed before is lost.
      const missingState = record.listing === undefined ? 'New' : 'Lost'
      const state = KeelsonError.from(error).reason === 'locked' ? 'Locked' : missingState
      record.view = { kind: 'Unlisted', problem: describeError(error), state }
    }

    record.overdue = undefined
    record.listedAt = clock.now()
  }

  /** Starts a scan if one is due, and waits until the running scan ends or becomes overdue. */
  async function awaitScan(pool: PoolConfig, record: PoolRecord): Promise<void> {
    if (needsScan(record)) {
      // Register the scan before starting it. `answer` is then replaced by the scan's real promise.
      // `late` is set once a wait for this scan has timed out, so that no later call waits again.
      const currentScan = { startedAt: clock.now(), late: false, answer: Promise.resolve() }
      record.runningScan = currentScan
      currentScan.answer = scanPool(pool, record).finally(() => {
        record.runningScan = undefined
        if (currentScan.late) onLateScan()
      })
    }

    const { runningScan: currentScan } = record
    if (currentScan === undefined || currentScan.late) return

    await waitAtMost(clock, currentScan.startedAt + SCAN_WAIT_MS - clock.now(), currentScan.answer)

    const hasScanEnded = record.runningScan !== currentScan
    if (hasScanEnded) return

    // The wait timed out. The scan continues in the background, and calls `onLateScan` at its end.
    currentScan.late = true
    record.overdue ??= { poolName: pool.name, startedAt: currentScan.startedAt }
  }

  return {
    async refresh(pools) {
      const desiredUids = new Set(pools.map(({ uid }) => uid))
      const removedUids = [...records.keys()].filter((uid) => !desiredUids.has(uid))
      for (const uid of removedUids) records.delete(uid)

      const hasRunningOrDueScan = [...desiredUids]
        .map(recordOf)
        .some((record) => record.runningScan || needsScan(record))

      await Promise.all(pools.map((pool) => awaitScan(pool, recordOf(pool.uid))))
      return hasRunningOrDueScan || removedUids.length > 0
    },
    view() {
      const entries = [...records].flatMap(([uid, record]) => {
        const view = viewOf(record, clock.now())
        return view ? [[uid, view] as const] : []
      })

      return new Map(entries)
    },
    hasLowSpacePool: () => [...records.values()].some(isLowOnSpace),
    settled(step, outcome) {
      const record = records.get(step.pool.uid)
      if (record === undefined) return

      if (!outcome.ok) {
        // A failed step may have had part of its effect, which only a new scan can show.
        record.uncertain.add(step.item)
        record.isStale = true
        return
      }

      if (step.type === 'RemovePool') record.view = { kind: 'Removed' }

      // These two change the pool as a whole, such as its free space, which only a scan updates.
      if (step.type === 'PreparePool' || step.type === 'Reclaim') record.isStale = true

      // Only a scan shows the new trash, which a pool that is low on space has to empty at once.
      const isRemoval = step.type === 'RemoveReplica' || step.type === 'RemoveSnapshot'
      if (isRemoval && isLowOnSpace(record)) record.isStale = true

      // Update the cached listing now, and later also the listing that a running scan returns.
      const change = (listing: MutableListing) => applyStepResult(listing, step, outcome.result)
      if (record.runningScan) record.changesDuringScan.push(change)
      if (record.listing) change(record.listing)

      const newSnapshot = outcome.result.snapshot
      if (newSnapshot) record.everSeen.add(newSnapshot.uid)
    },
    needsRescan: (uid) => records.get(uid)?.isStale ?? false,
    isSlow: (uid) => records.get(uid)?.overdue !== undefined,
  }
}

/** The scanner's initial state for a pool. It is stale, so the first scan is due at once. */
function newRecord(): PoolRecord {
  return {
    view: undefined,
    listing: undefined,
    isStale: true,
    listedAt: 0,
    overdue: undefined,
    runningScan: undefined,
    changesDuringScan: [],
    everSeen: new Set(),
    uncertain: new Set(),
  }
}

/**
 * Indexes the result of a pool scan by UID. Two sets outlive a scan and come from `record`: the
 * snapshots that have ever existed (`everSeen`), and items whose step has failed (`uncertain`).
 */
function listingOf(inventory: PoolInventory, record: PoolRecord): MutableListing {
  return {
    state: inventory.state,
    volumes: new Map(inventory.volumes.map((volume) => [volume.uid, volume])),
    snapshots: new Map(inventory.snapshots.map((snapshot) => [snapshot.uid, snapshot])),
    missing: new Set(inventory.missingVolumes),
    orphans: inventory.orphans,
    everSeen: record.everSeen,
    uncertain: record.uncertain,
  }
}

/** Updates a cached pool listing with what a successful step created, changed or removed. */
function applyStepResult(
  listing: MutableListing,
  step: StorageStep,
  { volume, snapshot }: { readonly volume?: VolumeState; readonly snapshot?: SnapshotState },
): void {
  if (volume) {
    listing.volumes.set(volume.uid, volume)
    listing.missing.delete(volume.uid)
  }

  if (snapshot) listing.snapshots.set(snapshot.uid, snapshot)

  if (step.type === 'RemoveReplica') {
    listing.volumes.delete(step.volumeUid)
    listing.missing.delete(step.volumeUid)
  }

  if (step.type === 'RemoveSnapshot') listing.snapshots.delete(step.snapshotUid)
}
