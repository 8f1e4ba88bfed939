/**
 * Tracks which clusters of a disk a qcow2 image stores, zeroes or leaves to its backing file, and
 * batches the stored ones for I/O.
 */
import { alignedBuffer } from '../transfer/index.ts'
import { type Bitmap, createBitmap } from './bitmap.ts'

/** The clusters that an image stores as data or marks as zero. If both apply, data wins. */
export interface ClusterMap {
  readonly sizeBytes: number
  readonly clusterBytes: number
  readonly data: Bitmap
  readonly zero: Bitmap
  /** Adds a byte range, in any order. A partly zeroed cluster is stored. */
  mark(kind: 'Data' | 'Zero', offsetBytes: number, lengthBytes: number): void
}

/** Consecutive bytes of a disk. */
export interface Extent {
  readonly offsetBytes: number
  readonly data: Buffer
}

/** The largest cluster of qcow2, and the size of the buffers that data moves in. */
export const BATCH_BYTES = 2 * 2 ** 20

/** Keeps each bitmap within 4 MiB for disks of up to 64 TiB. */
const MAX_CLUSTERS = 2 ** 25

/** The cluster size for a disk: `preferredBytes`, or more if the disk is large. */
export function clusterSizeFor(sizeBytes: number, preferredBytes: number): number {
  const neededBytes = 2 ** Math.ceil(Math.log2(sizeBytes / MAX_CLUSTERS))
  return Math.min(BATCH_BYTES, Math.max(preferredBytes, neededBytes))
}

/**
 * Creates an empty map of the clusters that a qcow2 image stores as data or marks as zeros.
 * `clusterBytes` is a power of two from 4 KiB to 2 MiB.
 */
export function createClusterMap(
  sizeBytes: number,
  clusterBytes: number = clusterSizeFor(sizeBytes, 65_536),
): ClusterMap {
  const clusterCount = Math.ceil(sizeBytes / clusterBytes)
  const data = createBitmap(clusterCount)
  const zero = createBitmap(clusterCount)
  return {
    sizeBytes,
    clusterBytes,
    data,
    zero,
    mark(kind, offsetBytes, lengthBytes) {
      if (offsetBytes >= sizeBytes || lengthBytes <= 0) return

      // `start` and `end` are in clusters, and fractional if the range is not aligned.
      const start = offsetBytes / clusterBytes
      const endBytes = offsetBytes + lengthBytes

      // A range that reaches the end of the disk covers all of the last cluster, even a short one.
      const end = endBytes >= sizeBytes ? clusterCount : endBytes / clusterBytes
      if (kind === 'Data') return data.add(Math.floor(start), Math.ceil(end))

      // Only whole clusters can be marked as zeros. A partly covered cluster at either edge is
      // stored as data.
      zero.add(Math.ceil(start), Math.floor(end))

      // Each of these ranges is empty if its edge is on a cluster boundary.
      data.add(Math.floor(start), Math.ceil(start))
      data.add(Math.floor(end), Math.ceil(end))
    },
  }
}

/** Stored clusters that are adjacent in the file. */
export interface ClusterBatch {
  /** Whole clusters. */
  readonly buffer: Buffer
  /** Views of `buffer`, without the padding after the end of the disk. */
  readonly extents: readonly Extent[]
}

/**
 * Packs the map's data clusters into batches of up to `BATCH_BYTES`, in disk order. Each batch has
 * a buffer for the caller to fill, and extents that map parts of that buffer to disk offsets. Two
 * buffers alternate, so one batch can be filled while the previous one is still in use.
 */
export function* batchStoredClusters({
  clusterBytes,
  data,
  sizeBytes,
}: ClusterMap): Generator<ClusterBatch> {
  const buffers = [alignedBuffer(BATCH_BYTES), alignedBuffer(BATCH_BYTES)]
  let extents: Extent[] = []
  let usedBytes = 0
  for (const [startCluster, endCluster] of data.runs()) {
    const runEndBytes = endCluster * clusterBytes
    let offsetBytes = startCluster * clusterBytes
    while (offsetBytes < runEndBytes) {
      const buffer = buffers[0]!

      // Take as much of this run of clusters as fits into the batch.
      const lengthBytes = Math.min(runEndBytes - offsetBytes, BATCH_BYTES - usedBytes)
      const bytesWithinDisk = Math.min(lengthBytes, sizeBytes - offsetBytes)
      const dataEnd = usedBytes + bytesWithinDisk
      extents.push({ offsetBytes, data: buffer.subarray(usedBytes, dataEnd) })
      offsetBytes += lengthBytes
      usedBytes += lengthBytes

      // If the disk ends within its last cluster, pad that cluster with zeros.
      buffer.fill(0, dataEnd, usedBytes)
      if (usedBytes < BATCH_BYTES) continue

      yield { buffer, extents }

      // Start the next batch in the other buffer.
      buffers.reverse()
      extents = []
      usedBytes = 0
    }
  }

  if (usedBytes > 0) yield { buffer: buffers[0]!.subarray(0, usedBytes), extents }
}
