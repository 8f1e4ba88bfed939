/**
 * Encodes a disk as a qcow2 stream, in this order: header, refcount table and blocks, L1 table, L2
 * tables, data.
 */
import { batchStoredClusters, type ClusterBatch, type ClusterMap } from './cluster-map.ts'
import {
  ENTRY_BYTES,
  encodeTableEntry,
  HEADER_BYTES,
  HEADER_OFFSETS,
  MAGIC,
  ZERO_ENTRY,
} from './format.ts'

/** The disk to read. Buffers are aligned for direct I/O. */
export interface ImageSource {
  read(buffer: Buffer, offsetBytes: number): Promise<void>
}

/** An image whose length is known before any data is read. */
export interface Qcow2Stream {
  readonly lengthBytes: number
  /** A chunk is valid only until the next one is requested. */
  readonly chunks: AsyncGenerator<Buffer>
}

/** Positions are cluster numbers in the file. The refcount table starts at 1. */
interface Layout {
  readonly l1Entries: number
  /** The L1 indexes that have an L2 table, in order. */
  readonly tables: readonly number[]
  readonly refcountBlocks: number
  readonly l1: number
  readonly l2: number
  readonly data: number
  readonly end: number
}

const REFCOUNT_ONE = Buffer.from([0, 1])
const REFCOUNT_BYTES = REFCOUNT_ONE.length
const HEADER_CLUSTERS = 1
const BACKING_FORMAT_EXTENSION = 0xe2_79_2a_ca
const BACKING_FILE_OFFSET = 128

/**
 * Encodes the clusters in `map` as a streamed qcow2 image, reading their data from `source`. In the
 * image, all other clusters come from the qcow2 `backingFile`, or are zeros if there is none.
 */
export function writeQcow2(
  map: ClusterMap,
  source: ImageSource,
  backingFile?: string,
): Qcow2Stream {
  const layout = layoutOf(map)

  async function* chunks(): AsyncGenerator<Buffer> {
    yield encodeHeader(map, layout, backingFile)
    yield* encodeRefcounts(map, layout)
    yield* encodeMappingTables(map, layout)
    for await (const { buffer } of readBatches(map, source)) yield buffer
  }

  return { lengthBytes: layout.end * map.clusterBytes, chunks: chunks() }
}

/**
 * Computes the cluster number at which each section of the qcow2 file starts. The order is: header,
 * refcount table, refcount blocks, L1 table, L2 tables, data.
 */
function layoutOf(map: ClusterMap): Layout {
  const { clusterBytes, data, sizeBytes } = map
  const entriesPerTable = clusterBytes / ENTRY_BYTES
  const l1Entries = Math.ceil(sizeBytes / clusterBytes / entriesPerTable)

  const l1Indexes = Array.from({ length: l1Entries }, (_, index) => index)
  const usedL1Indexes = l1Indexes.filter((l1Index) => needsL2Table(map, l1Index))

  let dataClusters = 0
  for (const [start, end] of data.runs()) dataClusters += end - start

  // The refcount blocks must cover every cluster of the file, including themselves. So try more and
  // more blocks until they are enough.
  for (let blockCount = 1; ; blockCount++) {
    const refcountBlocksStart = HEADER_CLUSTERS + Math.ceil(blockCount / entriesPerTable)
    const l1Start = refcountBlocksStart + blockCount
    const l2Start = l1Start + Math.ceil(l1Entries / entriesPerTable)
    const end = l2Start + usedL1Indexes.length + dataClusters
    const neededRefcountBytes = end * REFCOUNT_BYTES
    if (neededRefcountBytes <= blockCount * clusterBytes) {
      return {
        l1Entries,
        tables: usedL1Indexes,
        refcountBlocks: refcountBlocksStart,
        l1: l1Start,
        l2: l2Start,
        data: l2Start + usedL1Indexes.length,
        end,
      }
    }
  }
}

/** Whether the disk range that one L1 entry covers has any cluster marked as data or zeros. */
function needsL2Table({ clusterBytes, data, zero }: ClusterMap, l1Index: number): boolean {
  const entriesPerTable = clusterBytes / ENTRY_BYTES
  const firstCluster = l1Index * entriesPerTable

  return [data, zero].some((bitmap) => {
    const markedRuns = bitmap.runs(/* value */ true, firstCluster, firstCluster + entriesPerTable)
    return !markedRuns.next().done
  })
}

/** Encodes the first cluster of a qcow2 version 3 file: the header and any backing file's name. */
function encodeHeader(
  { clusterBytes, sizeBytes }: ClusterMap,
  layout: Layout,
  backingFile?: string,
): Buffer {
  // The refcount table fills the clusters between the header and the refcount blocks.
  const { l1: l1StartCluster, refcountBlocks: refcountBlocksStartCluster } = layout
  const refcountTableOffset = clusterBytes
  const refcountTableClusters = refcountBlocksStartCluster - HEADER_CLUSTERS
  const bitsPerRefcount = 8 * REFCOUNT_BYTES

  const buffer = Buffer.alloc(clusterBytes)
  buffer.writeUInt32BE(MAGIC, HEADER_OFFSETS.magic)
  buffer.writeUInt32BE(3, HEADER_OFFSETS.version)
  buffer.writeUInt32BE(Math.log2(clusterBytes), HEADER_OFFSETS.clusterBits)
  buffer.writeBigUInt64BE(BigInt(sizeBytes), HEADER_OFFSETS.size)
  buffer.writeUInt32BE(layout.l1Entries, HEADER_OFFSETS.l1Entries)
  buffer.writeBigUInt64BE(BigInt(l1StartCluster * clusterBytes), HEADER_OFFSETS.l1Offset)
  buffer.writeBigUInt64BE(BigInt(refcountTableOffset), HEADER_OFFSETS.refcountTableOffset)
  buffer.writeUInt32BE(refcountTableClusters, HEADER_OFFSETS.refcountTableClusters)
  buffer.writeUInt32BE(Math.log2(bitsPerRefcount), HEADER_OFFSETS.refcountOrder)
  buffer.writeUInt32BE(HEADER_BYTES, HEADER_OFFSETS.headerLength)
  if (backingFile === undefined) return buffer

  // A header extension (type, length, data) declares the format of the backing file.
  const formatLength = buffer.write('qcow2', HEADER_BYTES + 8)
  buffer.writeUInt32BE(BACKING_FORMAT_EXTENSION, HEADER_BYTES)
  buffer.writeUInt32BE(formatLength, HEADER_BYTES + 4)

  const nameLength = buffer.write(backingFile, BACKING_FILE_OFFSET)
  buffer.writeBigUInt64BE(BigInt(BACKING_FILE_OFFSET), HEADER_OFFSETS.backingFileOffset)
  buffer.writeUInt32BE(nameLength, HEADER_OFFSETS.backingFileLength)
  return buffer
}

/**
 * Yields the qcow2 refcount table and then its refcount blocks, which give every cluster of the
 * file a refcount of 1. The layout's positions are cluster numbers in the file.
 */
function* encodeRefcounts(
  { clusterBytes }: ClusterMap,
  { end: totalClusters, l1: l1Start, refcountBlocks: refcountBlocksStart }: Layout,
): Generator<Buffer> {
  const blockCount = l1Start - refcountBlocksStart

  // The table lies between the header and the blocks, and points at each block.
  const table = Buffer.alloc((refcountBlocksStart - HEADER_CLUSTERS) * clusterBytes)
  for (let index = 0; index < blockCount; index++) {
    table.writeBigUInt64BE(
      BigInt((refcountBlocksStart + index) * clusterBytes),
      index * ENTRY_BYTES,
    )
  }

  yield table

  // All blocks are full of ones, except that entries beyond the end of the file are zero.
  const block = Buffer.alloc(clusterBytes, REFCOUNT_ONE)
  for (let index = 0; index < blockCount; index++) {
    const remainingBytes = totalClusters * REFCOUNT_BYTES - index * clusterBytes
    const unusedEntriesOffset = Math.min(clusterBytes, remainingBytes)
    yield block.fill(0, unusedEntriesOffset)
  }
}

/**
 * Yields the qcow2 L1 table, and then each L2 table that is in use. Data clusters get consecutive
 * positions in the file, in disk order.
 */
function* encodeMappingTables(
  { clusterBytes, data, zero }: ClusterMap,
  { data: dataStartCluster, l1: l1StartCluster, l2: l2StartCluster, tables: usedL1Indexes }: Layout,
): Generator<Buffer> {
  const l1 = Buffer.alloc((l2StartCluster - l1StartCluster) * clusterBytes)
  for (const [position, l1Index] of usedL1Indexes.entries()) {
    const l2TableOffset = (l2StartCluster + position) * clusterBytes
    l1.writeBigUInt64BE(encodeTableEntry(l2TableOffset), l1Index * ENTRY_BYTES)
  }

  yield l1

  const entriesPerTable = clusterBytes / ENTRY_BYTES
  const l2 = Buffer.alloc(clusterBytes)
  let nextDataCluster = dataStartCluster
  for (const l1Index of usedL1Indexes) {
    l2.fill(0)

    for (let index = 0; index < entriesPerTable; index++) {
      const cluster = l1Index * entriesPerTable + index
      if (data.has(cluster)) {
        l2.writeBigUInt64BE(encodeTableEntry(nextDataCluster++ * clusterBytes), index * ENTRY_BYTES)
      } else if (zero.has(cluster)) {
        l2.writeBigUInt64BE(ZERO_ENTRY, index * ENTRY_BYTES)
      }
    }

    yield l2
  }
}

/**
 * Reads the map's data clusters from `source`, and yields them in batches. It reads one batch ahead
 * while the caller consumes the previous one.
 */
export async function* readBatches(
  map: ClusterMap,
  source: ImageSource,
): AsyncGenerator<ClusterBatch> {
  let previousBatch: ClusterBatch | undefined
  for (const { buffer, extents } of batchStoredClusters(map)) {
    const reads = Promise.allSettled(
      extents.map(({ data, offsetBytes }) => source.read(data, offsetBytes)),
    )
    if (previousBatch) yield previousBatch

    for (const read of await reads) {
      if (read.status === 'rejected') throw read.reason
    }

    previousBatch = { buffer, extents }
  }

  if (previousBatch) yield previousBatch
}
