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
import { sameData } from '@keelson/shared/model'

/** All that was observed. An item is replaced, never changed. */
export interface ObservedItemStore extends ObservedItems {
  /** Replaces everything; true when anything changed. */
  update(next: ObservedLists & { readonly appliedGeneration: number }): boolean
}

/** Longer messages are cut: a report must fit a message. */
const MESSAGE_CHARACTERS = 1_000
const ORPHANS_SHOWN = 50
/** Movements of free space below this part of the whole are no news. */
const FREE_PART = 0.01
/** Movements of allocated space below this and the part above are no news. */
const ALLOCATED_BYTES = 16 * 2 ** 20
/** Progress of a copy below this part of the whole is no news. */
const COPIED_PART = 0.02

/** Creates an empty store. */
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
      const moved = next.appliedGeneration !== appliedGeneration
      appliedGeneration = next.appliedGeneration
      const changes = [
        replaceAll(pools, next.pools.map(boundedPool), ({ uid }) => uid, steadyPool),
        replaceAll(replicas, next.replicas, ({ volumeUid }) => volumeUid, steadyReplica),
        replaceAll(snapshots, next.snapshots, ({ uid }) => uid, steadyAllocation),
        replaceAll(holds, next.holds ?? [], ({ uid }) => uid, anyNews),
        replaceAll(diskTasks, next.diskTasks ?? [], ({ id }) => id, anyNews),
        replaceAll(items, next.items ?? [], ({ uid }) => uid, anyNews),
      ]

      return moved || changes.includes(true)
    },
  }
}

/** What each item of a book was made of last: of thousands nearly all come again as they were. */
const sources = new WeakMap<object, object>()

function replaceAll<T extends { readonly message: string }>(
  map: Map<string, T>,
  items: readonly T[],
  uidOf: (item: T) => string,
  steady: (before: T, now: T) => T,
): boolean {
  let changed = false
  for (const item of items) {
    const uid = uidOf(item)
    const before = map.get(uid)
    if (before && sources.get(before) === item) continue

    const bounded = { ...item, message: cut(item.message) }
    const now = before === undefined ? bounded : steady(before, bounded)
    const isNews = !sameData(before, now)
    sources.set(isNews ? now : before!, item)
    if (!isNews) continue

    map.set(uid, now)
    changed = true
  }

  if (map.size === items.length) return changed

  const named = new Set(items.map(uidOf))
  for (const uid of map.keys()) {
    if (!named.has(uid)) {
      map.delete(uid)
      changed = true
    }
  }

  return changed
}

function anyNews<T>(_: T, now: T): T {
  return now
}

function cut(message: string): string {
  if (message.length <= MESSAGE_CHARACTERS) return message
  return `${message.slice(0, MESSAGE_CHARACTERS - 1).toWellFormed()}…`
}

function boundedPool(pool: ObservedPool): ObservedPool {
  const left = pool.orphans.length - ORPHANS_SHOWN
  if (left <= 0) return pool
  return { ...pool, orphans: [...pool.orphans.slice(0, ORPHANS_SHOWN), `and ${left} more`] }
}

function steadyPool(before: ObservedPool, now: ObservedPool): ObservedPool {
  const { freeBytes } = now
  const small = Math.abs(freeBytes - before.freeBytes) < now.totalBytes * FREE_PART
  const sameRoom = before.totalBytes === now.totalBytes && before.phase === now.phase && small
  return { ...now, freeBytes: sameRoom ? before.freeBytes : freeBytes }
}

function steadyReplica(before: ObservedReplica, now: ObservedReplica): ObservedReplica {
  const steady = steadyAllocation(before, now)
  const movedBytes = Math.abs(outOfSyncBytes(before) - outOfSyncBytes(now))
  const part = now.sizeBytes * COPIED_PART
  if (movedBytes === 0 || movedBytes >= part || outOfSyncBytes(now) === 0) return steady
  if (!sameData(statesOf(before), statesOf(now)) || before.phase !== now.phase) return steady

  const { message, replication } = before
  return { ...steady, message, ...(replication && { replication }) }
}

function outOfSyncBytes({ replication }: ObservedReplica): number {
  return (replication?.peers ?? []).reduce((sum, peer) => sum + peer.outOfSyncBytes, 0)
}

/** Everything about replication but the numbers. */
function statesOf({ replication }: ObservedReplica): object {
  const peers = replication?.peers.map((peer) => ({ ...peer, outOfSyncBytes: 0 }))
  return { ...replication, peers }
}

function steadyAllocation<
  T extends { readonly sizeBytes: number; readonly allocatedBytes: number },
>(before: T, now: T): T {
  const movedBytes = Math.abs(now.allocatedBytes - before.allocatedBytes)
  const news = movedBytes >= Math.max(ALLOCATED_BYTES, now.sizeBytes * FREE_PART)
  if (news || before.sizeBytes !== now.sizeBytes) return now
  return { ...now, allocatedBytes: before.allocatedBytes }
}
