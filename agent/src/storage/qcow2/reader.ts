/**
 * Decodes a qcow2 stream in one pass, in the layout that `writer.ts` produces. It never opens a
 * backing file.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  BATCH_BYTES,
  batchStoredClusters,
  type ClusterMap,
  createClusterMap,
  type Extent,
} from './cluster-map.ts'
import {
  ENTRY_BYTES,
  encodeTableEntry,
  HEADER_BYTES,
  HEADER_OFFSETS,
  MAGIC,
  ZERO_ENTRY,
} from './format.ts'

/** Receives stored data. The next batch is decoded meanwhile, but calls do not overlap. */
export type ExtentSink = (extents: readonly Extent[]) => Promise<void>

interface ByteReader extends AsyncDisposable {
  position(): number
  fill(buffer: Buffer): Promise<Buffer>
  isAtEnd(): Promise<boolean>
}

/**
 * Decodes a streamed qcow2 image, passes its data to `sink`, and returns the map of its data and
 * zero clusters. Throws DATA_LOSS if the image is truncated or malformed.
 */
export async function readQcow2(
  chunks: AsyncIterable<Buffer>,
  maxSizeBytes: number,
  sink: ExtentSink,
): Promise<ClusterMap> {
  await using input = createByteReader(chunks)
  const map = await readMetadata(input, maxSizeBytes)

  let previousBatch: readonly Extent[] = []
  for (const { buffer, extents } of batchStoredClusters(map)) {
    // Fill this batch's buffer from the stream while the sink handles the previous batch. If either
    // fails, wait for the other before throwing, so that no I/O is left running.
    for (const result of await Promise.allSettled([sink(previousBatch), input.fill(buffer)])) {
      if (result.status === 'rejected') throw result.reason
    }

    previousBatch = extents
  }

  check(await input.isAtEnd(), 'it has trailing data')
  await sink(previousBatch)
  return map
}

/** Reads only the tables of an image. Its stored clusters follow them, in disk order. */
export async function readQcow2Map(
  chunks: AsyncIterable<Buffer>,
  maxSizeBytes: number,
): Promise<{ readonly map: ClusterMap; readonly dataOffsetBytes: number }> {
  await using input = createByteReader(chunks)
  const map = await readMetadata(input, maxSizeBytes)
  return { map, dataOffsetBytes: input.position() }
}

/** Parses a qcow2 header. Throws DATA_LOSS if the image is invalid, unsupported or too large. */
function parseHeader(
  header: Buffer,
  maxSizeBytes: number,
): { clusterBytes: number; sizeBytes: number; l1Offset: number } {
  check(header.readUInt32BE(HEADER_OFFSETS.magic) === MAGIC, 'it has no qcow2 header')
  check(header.readUInt32BE(HEADER_OFFSETS.version) === 3, 'its version is not 3')
  check(
    header.readBigUInt64BE(HEADER_OFFSETS.incompatibleFeatures) === 0n,
    'it has unknown features',
  )

  const clusterBytes = 2 ** header.readUInt32BE(HEADER_OFFSETS.clusterBits)
  const sizeBytes = Number(header.readBigUInt64BE(HEADER_OFFSETS.size))
  check(clusterBytes >= 4096 && clusterBytes <= BATCH_BYTES, 'its cluster size is unsupported')
  check(sizeBytes <= maxSizeBytes, 'it is larger than the disk')

  const l1Offset = Number(header.readBigUInt64BE(HEADER_OFFSETS.l1Offset))
  return { clusterBytes, sizeBytes, l1Offset }
}

/**
 * Reads a qcow2 stream up to its first data cluster, and returns the map of its data and zero
 * clusters. The stream cannot seek, so the L2 tables and then the data must follow the L1 table
 * without gaps and in disk order. Throws DATA_LOSS otherwise.
 */
async function readMetadata(input: ByteReader, maxSizeBytes: number): Promise<ClusterMap> {
  const header = await input.fill(Buffer.alloc(HEADER_BYTES))
  const { clusterBytes, sizeBytes, l1Offset } = parseHeader(header, maxSizeBytes)

  // Skip the rest of the header's cluster and the refcounts, which precede the L1 table.
  const cluster = Buffer.alloc(clusterBytes)
  await input.fill(cluster.subarray(HEADER_BYTES))
  while (input.position() < l1Offset) await input.fill(cluster)

  const entriesPerTable = clusterBytes / ENTRY_BYTES
  const l1Entries = Math.ceil(sizeBytes / clusterBytes / entriesPerTable)
  const l1Clusters = Math.ceil(l1Entries / entriesPerTable)
  const l1 = await input.fill(Buffer.alloc(l1Clusters * clusterBytes))

  let nextOffset = input.position()

  /**
   * Throws unless an L1 or L2 entry points at the next cluster of the file, and advances by one.
   */
  function checkPointsAtNextCluster(entry: bigint): void {
    check(entry === encodeTableEntry(nextOffset), 'its clusters are not in order')
    nextOffset += clusterBytes
  }

  const usedL1Entries = [...nonEmptyEntries(l1)]
  for (const [, entry] of usedL1Entries) checkPointsAtNextCluster(entry)

  // Each used L1 entry has one L2 table, whose entries each describe one cluster of the disk.
  const map = createClusterMap(sizeBytes, clusterBytes)
  for (const [l1Index] of usedL1Entries) {
    const l2Table = await input.fill(cluster)
    for (const [l2Index, entry] of nonEmptyEntries(l2Table)) {
      if (entry !== ZERO_ENTRY) checkPointsAtNextCluster(entry)

      const offsetBytes = (l1Index * entriesPerTable + l2Index) * clusterBytes
      map.mark(entry === ZERO_ENTRY ? 'Zero' : 'Data', offsetBytes, clusterBytes)
    }
  }

  return map
}

function* nonEmptyEntries(table: Buffer): Generator<readonly [index: number, entry: bigint]> {
  for (let offset = 0; offset < table.length; offset += ENTRY_BYTES) {
    const entry = table.readBigUInt64BE(offset)
    if (entry !== 0n) yield [offset / ENTRY_BYTES, entry]
  }
}

/** Wraps a stream of arbitrary chunks in a reader that fills buffers of an exact length. */
function createByteReader(chunks: AsyncIterable<Buffer>): ByteReader {
  const iterator = chunks[Symbol.asyncIterator]()
  let unread: Buffer = Buffer.alloc(0)
  let position = 0

  /** Whether the stream is exhausted. If not, `unread` holds at least one byte afterwards. */
  async function isAtEnd(): Promise<boolean> {
    while (unread.length === 0) {
      const next = await iterator.next()
      if (next.done) return true

      unread = next.value
    }

    return false
  }

  return {
    position: () => position,
    isAtEnd,
    async fill(buffer) {
      for (let filled = 0; filled < buffer.length;) {
        check(!(await isAtEnd()), 'it is truncated')
        const copied = unread.copy(buffer, filled)
        unread = unread.subarray(copied)
        filled += copied
      }

      position += buffer.length
      return buffer
    },
    async [Symbol.asyncDispose]() {
      await iterator.return?.()
    },
  }
}

function check(condition: boolean, problem: string): void {
  if (!condition) throw new KeelsonError('DATA_LOSS', `cannot read the qcow2 image: ${problem}`)
}
