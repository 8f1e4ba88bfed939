/** Computes the pool capacity that is reported to the coordinator. Pure. */
import { type DesiredPool, isNearReserve, isThin, type ObservedPool } from '@keelson/shared/model'
import type { NodeStorageView, PoolListing, PoolView } from './view.ts'

type PoolCapacity = Omit<ObservedPool, 'uid' | 'phase' | 'message' | 'orphans'>

/** The capacity reported for a pool that could not be listed. */
export const NO_CAPACITY: PoolCapacity = { totalBytes: 0, freeBytes: 0, reflink: false }

/**
 * The capacity to report for a scanned pool. If several pools share their backing storage, its
 * space is divided among them, so that the coordinator does not count it twice.
 */
export function computePoolCapacity(view: NodeStorageView, listing: PoolListing): PoolCapacity {
  // The loop devices of file pools and the zvols of ZFS pools have 512-byte sectors on any disk.
  const { metadata, sectorBytes = 512, supportsReflink: reflink, unzeroed } = listing.state
  return {
    ...shareOf(poolsSharingSpace(view, listing), listing),
    reflink,
    sectorBytes,
    ...(metadata && {
      metadataTotalBytes: metadata.totalBytes,
      metadataFreeBytes: metadata.freeBytes,
    }),
    // Set for a thin pool that does not zero new blocks, and so can expose old data.
    ...(unzeroed && { unzeroed }),
  }
}

/** Whether the volumes could soon use up the pool's reserve. */
export function isShortOfSpace({ snapshots, state, volumes }: PoolListing): boolean {
  let sizeBytes = 0
  let unwrittenBytes = 0
  for (const volume of volumes.values()) {
    sizeBytes += volume.sizeBytes
    unwrittenBytes += Math.max(0, volume.sizeBytes - volume.allocatedBytes)
  }

  // Rewriting a block allocates a new one if a snapshot holds it, even from the trash.
  let sharedBytes = state.trashBytes
  for (const snapshot of snapshots.values()) sharedBytes += snapshot.allocatedBytes

  return isNearReserve(state, Math.min(sizeBytes, unwrittenBytes + sharedBytes))
}

/** Whether a thin pool's trash cannot wait: the coordinator has promised that space again. */
export function needsTrashSpace({ kind }: DesiredPool, view: PoolView | undefined): boolean {
  if (view?.kind !== 'Listed' || !isThin(kind)) return false
  return view.listing.state.trashBytes > 0 && isShortOfSpace(view.listing)
}

/** The listings of all pools on the same backing storage as this pool, including its own. */
function poolsSharingSpace(view: NodeStorageView, listing: PoolListing): readonly PoolListing[] {
  const { sharedSpace } = listing.state
  if (sharedSpace === undefined) return [listing]
  return [...view.values()].flatMap((pool) =>
    pool.kind === 'Listed' && pool.listing.state.sharedSpace === sharedSpace ? pool.listing : [],
  )
}

/**
 * Computes the capacity of one pool (`listing`) among `pools` that share their backing storage. Its
 * total is its own usage plus an equal part of the unused space. Free space is split equally.
 *
 * For example, two pools that use 30 and 10 GiB of 100 GiB get totals of 60 and 40 GiB.
 */
function shareOf(
  pools: readonly PoolListing[],
  listing: PoolListing,
): Pick<PoolCapacity, 'totalBytes' | 'freeBytes'> {
  const { totalBytes, freeBytes } = listing.state
  if (pools.length < 2) return { totalBytes, freeBytes }

  const unusedBytes = totalBytes - pools.reduce((sum, pool) => sum + usedBytes(pool), 0)

  // The pools can disagree on the free space, as when scanned at different times. Use the lowest.
  const leastFreeBytes = Math.min(...pools.map(({ state }) => state.freeBytes))
  return {
    totalBytes: usedBytes(listing) + Math.floor(Math.max(0, unusedBytes) / pools.length),
    freeBytes: Math.floor(leastFreeBytes / pools.length),
  }
}

/** The provisioned size of a pool's volumes plus the allocated size of its snapshots. */
function usedBytes({ snapshots, volumes }: PoolListing): number {
  const volumeSizes = [...volumes.values()].map(({ sizeBytes }) => sizeBytes)
  const snapshotSizes = [...snapshots.values()].map(({ allocatedBytes }) => allocatedBytes)
  return [...volumeSizes, ...snapshotSizes].reduce((sum, bytes) => sum + bytes, 0)
}
