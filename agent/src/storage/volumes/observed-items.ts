/**
 * Holds the status of the pools, replicas and snapshots that the node reports. An entry is replaced
 * only when it changes, and free or allocated space only counts as changed beyond a threshold, so
 * an idle node reports nothing.
 */
import type {
  ObservedDiskTask,
  ObservedHold,
  ObservedItem,
  ObservedItems,
  ObservedLists,
  ObservedPool,
  ObservedReplica,
  ObservedSnapshot,
} from '@keelson/shared/model'
import { sameData, shorten } from '@keelson/shared/model'

/** The observed status of all items. Entries are replaced, never mutated. */
export interface ObservedItemStore extends ObservedItems {
  /** Replaces everything; true when anything changed. */
  update(next: ObservedLists & { readonly appliedGeneration: number }): boolean
}

/** Longer messages are truncated, so that a report stays within the message size limit. */
const MAX_MESSAGE_LENGTH = 1_000
const MAX_ORPHANS = 50
/** A change in free space below this fraction of the total size is not reported. */
const MIN_SPACE_FRACTION = 0.01
/** A change in allocated space must reach both this and `MIN_SPACE_FRACTION` to be reported. */
const MIN_ALLOCATION_CHANGE_BYTES = 16 * 2 ** 20
/** Resync progress below this fraction of the volume size is not reported. */
const MIN_RESYNC_FRACTION = 0.02

/**
 * Creates an empty store for the item statuses that the node reports. Its `update` returns whether
 * anything changed enough to report; the `dampen…` functions hide small changes in space usage.
 */
export function createObservedItemStore(): ObservedItemStore {
  const pools = new Map<string, ObservedPool>()
  const replicas = new Map<string, ObservedReplica>()
  const snapshots = new Map<string, ObservedSnapshot>()
  const holds = new Map<string, ObservedHold>()
  const diskTasks = new Map<string, ObservedDiskTask>()
  const items = new Map<string, ObservedItem>()
  let appliedGeneration = 0

  return {
    get appliedGeneration() {
      return appliedGeneration
    },
    pools,
    replicas,
    snapshots,
    holds,
    diskTasks,
    items,
    update(next) {
      const isNewGeneration = next.appliedGeneration !== appliedGeneration
      appliedGeneration = next.appliedGeneration

      const changes = [
        replaceAll(pools, next.pools.map(truncateOrphans), ({ uid }) => uid, dampenPool),
        replaceAll(replicas, next.replicas, ({ volumeUid }) => volumeUid, dampenReplica),
        replaceAll(snapshots, next.snapshots, ({ uid }) => uid, dampenAllocation),
        replaceAll(holds, next.holds ?? [], ({ uid }) => uid, takeLatest),
        replaceAll(diskTasks, next.diskTasks ?? [], ({ id }) => id, takeLatest),
        replaceAll(items, next.items ?? [], ({ uid }) => uid, takeLatest),
      ]

      return isNewGeneration || changes.includes(true)
    },
  }
}

/** The input of each stored entry. Most inputs repeat unchanged, and then need no comparison. */
const inputByStoredStatus = new WeakMap<object, object>()

/**
 * Replaces the statuses in `storedByUid` with `items`, and returns whether any was added, changed
 * or removed. `dampen` merges a stored status with its update, and keeps the old value where a
 * change is too small to report, such as a slight change in free space.
 */
function replaceAll<T extends { readonly message: string }>(
  storedByUid: Map<string, T>,
  items: readonly T[],
  uidOf: (item: T) => string,
  dampen: (previous: T, current: T) => T,
): boolean {
  let changed = false
  for (const item of items) {
    const uid = uidOf(item)
    const previous = storedByUid.get(uid)

    // Fast path: skip the deep comparison if the stored status was built from this very object.
    const isSameInput = previous !== undefined && inputByStoredStatus.get(previous) === item
    if (isSameInput) continue

    const truncated = { ...item, message: shorten(item.message, MAX_MESSAGE_LENGTH) }
    const current = previous === undefined ? truncated : dampen(previous, truncated)
    const hasChanged = !sameData(previous, current)
    const storedStatus = hasChanged ? current : previous!
    inputByStoredStatus.set(storedStatus, item)
    if (!hasChanged) continue

    storedByUid.set(uid, current)
    changed = true
  }

  // The map now has every item, so it can only be larger if it has entries to remove.
  if (storedByUid.size === items.length) return changed

  const currentUids = new Set(items.map(uidOf))
  for (const uid of storedByUid.keys()) {
    if (!currentUids.has(uid)) {
      storedByUid.delete(uid)
      changed = true
    }
  }

  return changed
}

function takeLatest<T>(_: T, current: T): T {
  return current
}

function truncateOrphans(pool: ObservedPool): ObservedPool {
  const omittedCount = pool.orphans.length - MAX_ORPHANS
  if (omittedCount <= 0) return pool
  return { ...pool, orphans: [...pool.orphans.slice(0, MAX_ORPHANS), `and ${omittedCount} more`] }
}

/** Keeps the previous free space if it has changed too little to be worth a report. */
function dampenPool(previous: ObservedPool, current: ObservedPool): ObservedPool {
  const { freeBytes } = current
  const isSmallChange =
    Math.abs(freeBytes - previous.freeBytes) < current.totalBytes * MIN_SPACE_FRACTION

  const keepsPreviousValue =
    previous.totalBytes === current.totalBytes && previous.phase === current.phase && isSmallChange

  return { ...current, freeBytes: keepsPreviousValue ? previous.freeBytes : freeBytes }
}

/**
 * Returns the replica status to report: `current`, but with the previous allocated size and resync
 * progress if those have changed too little to be worth a report.
 */
function dampenReplica(previous: ObservedReplica, current: ObservedReplica): ObservedReplica {
  const dampened = dampenAllocation(previous, current)
  const deltaBytes = Math.abs(outOfSyncBytes(previous) - outOfSyncBytes(current))
  const thresholdBytes = current.sizeBytes * MIN_RESYNC_FRACTION
  const isResyncFinished = outOfSyncBytes(current) === 0
  const isMinorProgress = deltaBytes !== 0 && deltaBytes < thresholdBytes && !isResyncFinished
  if (!isMinorProgress) return dampened

  const hasStateChanged =
    !sameData(stateWithoutCounters(previous), stateWithoutCounters(current)) ||
    previous.phase !== current.phase
  if (hasStateChanged) return dampened

  // Only the resync counters moved. The message quotes them, so keep the previous message too.
  const { message, replication } = previous
  return { ...dampened, message, ...(replication && { replication }) }
}

function outOfSyncBytes({ replication }: ObservedReplica): number {
  return (replication?.peers ?? []).reduce((sum, peer) => sum + peer.outOfSyncBytes, 0)
}

/** The replication state without its out-of-sync counters. */
function stateWithoutCounters({ replication }: ObservedReplica): object {
  const peers = replication?.peers.map((peer) => ({ ...peer, outOfSyncBytes: 0 }))
  return { ...replication, peers }
}

/** Keeps the previous allocated size if it has changed too little to be worth a report. */
function dampenAllocation<
  T extends { readonly sizeBytes: number; readonly allocatedBytes: number },
>(previous: T, current: T): T {
  const deltaBytes = Math.abs(current.allocatedBytes - previous.allocatedBytes)
  const isSignificant =
    deltaBytes >= Math.max(MIN_ALLOCATION_CHANGE_BYTES, current.sizeBytes * MIN_SPACE_FRACTION)
  if (isSignificant || previous.sizeBytes !== current.sizeBytes) return current
  return { ...current, allocatedBytes: previous.allocatedBytes }
}
