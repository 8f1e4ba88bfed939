/**
 * Chooses the expendable snapshots that a thin pool gives up for its volumes. They reserve no
 * capacity, so rewrites of the blocks that they hold can use space that is promised to others.
 */
import {
  isBackupBase,
  isExpendable,
  isNearReserve,
  POOL_REACTION_BYTES,
  poolReserveBytes,
  type Snapshot,
} from '@keelson/shared/model'
import { type PoolCandidate, type StateView, snapshotDataBytes } from '../../../state/index.ts'
import { isBackupSnapshot } from './base.ts'

/** An expendable snapshot with a copy in the pool. */
interface Holder {
  readonly snapshot: Snapshot
  readonly dataBytes: number
  readonly isLeaving: boolean
}

/**
 * Whether the pool must give up the expendable snapshots that exceed `unpromisedBytes`. An
 * overcommitted pool promises nothing, so it keeps them until it is at its reserve.
 */
export function isShortOfSpace(pool: PoolCandidate): boolean {
  if (!pool.thin || pool.pool.status.phase !== 'Ready') return false
  return isNearReserve(pool, pool.overcommitPercent > 100 ? 0 : pool.promisedBytes)
}

/**
 * The data that expendable snapshots can hold even if every volume is rewritten in full. It does
 * not follow the free space, whose reports lag behind deletions. A pool below its reserve has none.
 */
export function unpromisedBytes({ freeBytes, promisedBytes, totalBytes }: PoolCandidate): number {
  const reserveBytes = poolReserveBytes(totalBytes)
  return freeBytes < reserveBytes ? 0 : Math.max(0, totalBytes - reserveBytes - promisedBytes)
}

/** The snapshots whose copies in the pool are to be deleted now. */
export function snapshotsToEvict(state: StateView, pool: PoolCandidate): readonly Snapshot[] {
  if (!isShortOfSpace(pool) || pool.node?.status.phase !== 'Online') return []

  const holders = holdersIn(state, pool)
  const staying = holders.filter(({ isLeaving }) => !isLeaving)
  const backedUp = new Set(
    staying
      .map(({ snapshot }) => snapshot)
      .filter((snapshot) => isBackupSnapshot(snapshot) && !isBackupBase(snapshot))
      .map(({ spec }) => spec.volume),
  )

  const isRead = ({ snapshot }: Holder): boolean =>
    isBackupSnapshot(snapshot) && backedUp.has(snapshot.spec.volume)

  // A running backup goes last, and only from a pool that is about to break its promises.
  const reserveBytes = poolReserveBytes(pool.totalBytes)
  const stopsBackups = pool.overcommitPercent <= 100 && pool.freeBytes < reserveBytes / 2
  const idle = staying.filter((one) => !isRead(one))
  const ranked = [...inEvictionOrder(idle), ...(stopsBackups ? staying.filter(isRead) : [])]

  let excessBytes = idle.reduce((sum, one) => sum + one.dataBytes, 0) - unpromisedBytes(pool)
  const excess = ranked.filter((one) => {
    const isExcess = isRead(one) || excessBytes > 0
    excessBytes -= one.dataBytes
    return isExcess
  })

  // Snapshots share blocks, so what one deletion frees is only known afterwards. The less space is
  // left, the more of them go at once.
  const marginBytes = reserveBytes + (pool.overcommitPercent > 100 ? 0 : POOL_REACTION_BYTES)
  const leavingCount = holders.length - staying.length
  const count = Math.ceil((excess.length + leavingCount) * (1 - pool.freeBytes / marginBytes))
  return excess.slice(0, Math.max(0, count - leavingCount)).map(({ snapshot }) => snapshot)
}

function holdersIn(state: StateView, { pool: { meta, spec } }: PoolCandidate): readonly Holder[] {
  return [...state.nodeIndex.snapshotsOn(spec.node)].flatMap((name) => {
    const snapshot = state.snapshots.get(name)!
    const copy = snapshot.status.replicas.find(
      ({ node, pool }) => node === spec.node && pool === meta.name,
    )

    const dataBytes = snapshotDataBytes(snapshot)
    if (!copy || !isExpendable(snapshot) || dataBytes === 0) return []
    return { snapshot, dataBytes, isLeaving: copy.phase === 'Deleting' }
  })
}

/**
 * Backup bases come first, because losing one only makes the next backup a full one. Then come the
 * oldest snapshots of the volume that holds the most, so that a small volume keeps its history.
 */
function inEvictionOrder(holders: readonly Holder[]): readonly Holder[] {
  const heldByVolume = new Map<string, number>()
  const weighed = holders
    .toSorted((a, b) => b.snapshot.meta.createdAt - a.snapshot.meta.createdAt)
    .map((holder) => {
      const { volume } = holder.snapshot.spec
      const heldBytes = (heldByVolume.get(volume) ?? 0) + holder.dataBytes
      heldByVolume.set(volume, heldBytes)
      return { holder, heldBytes, isBase: isBackupBase(holder.snapshot) }
    })

  return weighed
    .sort((a, b) => Number(b.isBase) - Number(a.isBase) || b.heldBytes - a.heldBytes)
    .map(({ holder }) => holder)
}
