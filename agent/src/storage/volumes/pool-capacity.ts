/** Computes the pool capacity that is reported to the coordinator. Pure. */
import type { ObservedPool } from '@keelson/shared/model'
import type { NodeStorageView, PoolListing } from './view.ts'

type Room = Omit<ObservedPool, 'uid' | 'phase' | 'message' | 'orphans'>

/** Of a pool that was not listed. */
export const NO_CAPACITY: Room = { totalBytes: 0, freeBytes: 0, reflink: false }

/**
 * The capacity of a listed pool. Shared backing storage counts once: each pool gets its usage plus
 * an equal share of the rest.
 */
export function computePoolCapacity(view: NodeStorageView, listing: PoolListing): Room {
  const { metadata, supportsReflink: reflink, unzeroed } = listing.state
  return {
    ...shareOf(sharing(view, listing), listing),
    reflink,
    ...(metadata && {
      metadataTotalBytes: metadata.totalBytes,
      metadataFreeBytes: metadata.freeBytes,
    }),
    ...(unzeroed && { unzeroed }),
  }
}

/** Listings of all pools that live on the same as this one, itself among them. */
function sharing(view: NodeStorageView, listing: PoolListing): readonly PoolListing[] {
  const { sharedSpace } = listing.state
  if (sharedSpace === undefined) return [listing]
  return [...view.values()].flatMap((pool) =>
    pool.kind === 'Listed' && pool.listing.state.sharedSpace === sharedSpace ? pool.listing : [],
  )
}

function shareOf(
  all: readonly PoolListing[],
  listing: PoolListing,
): Pick<Room, 'totalBytes' | 'freeBytes'> {
  const { totalBytes, freeBytes } = listing.state
  if (all.length < 2) return { totalBytes, freeBytes }

  const restBytes = totalBytes - all.reduce((sum, one) => sum + heldBytes(one), 0)
  const leastFreeBytes = Math.min(...all.map(({ state }) => state.freeBytes))
  return {
    totalBytes: heldBytes(listing) + Math.floor(Math.max(0, restBytes) / all.length),
    freeBytes: Math.floor(leastFreeBytes / all.length),
  }
}

/** Sizes of the volumes in a pool, and what its snapshots take. */
function heldBytes({ snapshots, volumes }: PoolListing): number {
  const sizes = [...volumes.values()].map(({ sizeBytes }) => sizeBytes)
  const taken = [...snapshots.values()].map(({ allocatedBytes }) => allocatedBytes)
  return [...sizes, ...taken].reduce((sum, bytes) => sum + bytes, 0)
}
