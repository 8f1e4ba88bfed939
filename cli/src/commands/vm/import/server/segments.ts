/** Disks are read, checksummed and resumed in segments of 64 MiB. */
import { createHash, hash } from 'node:crypto'
import type { ImportChunk } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { IMPORT_CHUNK } from '@keelson/shared/node-items'

/** The last segment of a disk can be shorter. */
export const SEGMENT_BYTES = IMPORT_CHUNK.maxLengthBytes
/** The unit in which a copy is compared with its source. */
export const PIECE_BYTES = IMPORT_CHUNK.pieceBytes
/** The unit in which zeros are skipped. */
export const CLUSTER_BYTES = 2 ** 16

/** A range of a disk, in whole clusters. */
export interface Segment {
  readonly offsetBytes: number
  readonly lengthBytes: number
}

/** A segment's content, with undefined for each cluster of zeros. */
export type Clusters = readonly (Buffer | undefined)[]

/** The data of one disk. */
export interface DiskReader {
  readonly sizeBytes: number
  /** About how much a full copy transfers. It can be asked while the VM runs. */
  transferBytes(): Promise<number>
  read(segment: Segment): Promise<Clusters>
  /** What `hashPieces` would return, without transferring the data. vSphere cannot do that. */
  readonly hash?: (segment: Segment) => Promise<readonly string[]>
  /** Changes with every write to the disk. Undefined if the source has no such evidence. */
  version(): Promise<string | undefined>
}

const ZEROS = Buffer.alloc(CLUSTER_BYTES)
const ZERO_PIECE_HASH = hash('sha256', Buffer.alloc(PIECE_BYTES))
const QCOW2 = { magic: 'QFI\xfb', l1Pointer: 40, offsetMask: 0xff_ffff_ffff_fe00n } as const

/** The segments between two offsets. */
export function* segmentsOf(startBytes: number, endBytes: number): Generator<Segment> {
  for (let offsetBytes = startBytes; offsetBytes < endBytes; offsetBytes += SEGMENT_BYTES) {
    yield { offsetBytes, lengthBytes: Math.min(SEGMENT_BYTES, endBytes - offsetBytes) }
  }
}

/** Collects a segment's clusters by their index. */
export function clustersOf(
  { lengthBytes }: Segment,
  clusterAt: (index: number) => Buffer | undefined,
): Clusters {
  return Array.from({ length: lengthBytes / CLUSTER_BYTES }, (_, index) => {
    const cluster = clusterAt(index)
    return cluster?.equals(ZEROS) ? undefined : cluster
  })
}

/** Decodes a segment that qemu-img has just converted to qcow2. It has at most one L2 table. */
export function decodeQcow2(file: Buffer, segment: Segment): Clusters {
  function damaged(): never {
    throw new KeelsonError('DATA_LOSS', 'the source has sent a damaged part of a disk')
  }

  const pointerAt = (position: number): number =>
    position + 8 > file.length
      ? damaged()
      : Number(file.readBigUInt64BE(position) & QCOW2.offsetMask)
  if (file.toString('latin1', 0, 4) !== QCOW2.magic) damaged()

  const l2Table = pointerAt(pointerAt(QCOW2.l1Pointer))
  return clustersOf(segment, (index) => {
    const start = l2Table && pointerAt(l2Table + 8 * index)
    if (start + CLUSTER_BYTES > file.length) damaged()
    return start === 0 ? undefined : file.subarray(start, start + CLUSTER_BYTES)
  })
}

/** The content in one buffer. */
export function joinClusters(clusters: Clusters): Buffer {
  return Buffer.concat(clusters.map((cluster) => cluster ?? ZEROS))
}

/** The SHA-256 of each piece. */
export function hashPieces(clusters: Clusters): string[] {
  const perPiece = PIECE_BYTES / CLUSTER_BYTES
  return Array.from({ length: Math.ceil(clusters.length / perPiece) }, (_, index) => {
    const piece = clusters.slice(index * perPiece, (index + 1) * perPiece)
    if (piece.length === perPiece && !piece.some(Boolean)) return ZERO_PIECE_HASH

    const sha256 = createHash('sha256')
    for (const cluster of piece) sha256.update(cluster ?? ZEROS)
    return sha256.digest('hex')
  })
}

/** A segment of zeros. */
export function emptyClusters(segment: Segment): Clusters {
  return clustersOf(segment, () => undefined)
}

/** The clusters of a segment's content. */
export function clustersIn(content: Buffer): Clusters {
  return clustersOf({ offsetBytes: 0, lengthBytes: content.length }, (index) =>
    content.subarray(index * CLUSTER_BYTES, (index + 1) * CLUSTER_BYTES),
  )
}

/** The checksum of a disk up to the end of the next segment. */
export function extendChecksum(checksum: string, pieceHashes: readonly string[]): string {
  return hash('sha256', `${checksum} ${pieceHashes}`)
}

/** Splits a segment into chunks that cover it, with adjacent clusters in one extent. */
export function* chunksOf(segment: Segment, clusters: Clusters): Generator<ImportChunk> {
  const offsetOf = (index: number): bigint => BigInt(segment.offsetBytes + index * CLUSTER_BYTES)
  for (let index = 0; index < clusters.length;) {
    const start = offsetOf(index)
    const runs: { readonly offsetBytes: bigint; readonly parts: Buffer[] }[] = []
    for (let room = IMPORT_CHUNK.maxDataBytes; room > 0 && index < clusters.length; index++) {
      const cluster = clusters[index]
      if (!cluster) continue
      if (runs.length > 0 && clusters[index - 1]) runs.at(-1)!.parts.push(cluster)
      else runs.push({ offsetBytes: offsetOf(index), parts: [cluster] })

      room -= CLUSTER_BYTES
    }

    yield {
      offsetBytes: start,
      lengthBytes: offsetOf(index) - start,
      extents: runs.map(({ offsetBytes, parts }) => ({ offsetBytes, data: Buffer.concat(parts) })),
    }
  }
}

/** A disk that starts with `content`, and has zeros after it. */
export function bufferReader(content: Buffer, sizeBytes: number): DiskReader {
  const disk = Buffer.concat([content], sizeBytes)
  const read = async ({ lengthBytes, offsetBytes }: Segment): Promise<Clusters> =>
    clustersIn(disk.subarray(offsetBytes, offsetBytes + lengthBytes))

  return {
    sizeBytes,
    transferBytes: async () => content.length,
    read,
    hash: (segment) => read(segment).then(hashPieces),
    version: async () => hash('sha256', disk),
  }
}
