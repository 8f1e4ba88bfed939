/** Presents a chain of qcow2 layers in a repository as one disk. */
import type { BackupLayer, ManifestDisk } from '@keelson/shared/backup-format'
import { isCode } from '@keelson/shared/errors'
import { isFailure, type RepositoryReader, type StoredFile } from '@keelson/shared/restic'
import { type ClusterMap, readQcow2Map } from '../../qcow2/index.ts'
import { LayerError } from '../download.ts'

/** A part of the disk that one layer stores, and that no newer layer hides. */
export interface Piece {
  readonly offsetBytes: number
  readonly lengthBytes: number
  readonly fileOffsetBytes: number
}

/** A piece with the buffer that receives it. */
export interface PieceRead extends Piece {
  readonly data: Buffer
}

/** One layer of a disk. The visible pieces of different layers do not overlap. */
export interface Layer {
  /** The size of the disk at that backup. */
  readonly sizeBytes: number
  readonly clusterBytes: number
  /** In disk order, which is also their order in the file. */
  visiblePieces(startBytes?: number, endBytes?: number): Generator<Piece>
  read(pieces: readonly PieceRead[]): Promise<void>
}

/** A backed-up disk. What no layer stores is zeros. */
export interface BackupDisk {
  readonly name: string
  readonly sizeBytes: number
  readonly layers: readonly Layer[]
}

interface OpenedLayer {
  readonly id: string
  readonly file: StoredFile
  readonly map: ClusterMap
  /** Where the file has a cluster that it stores. */
  readonly fileOffsetOf: (cluster: number) => number
}

type Span = readonly [startBytes: number, endBytes: number]

const CLUSTERS_PER_GROUP = 512
const FIRST_TABLE_READ_BYTES = 256 * 1024
const LARGEST_TABLE_READ_BYTES = 8 * 2 ** 20

/** Reads the tables of all layers. Throws a LayerError for one that is damaged. */
export async function openDisk(reader: RepositoryReader, disk: ManifestDisk): Promise<BackupDisk> {
  const opened = await Promise.all(disk.layers.map((one) => openLayer(reader, one, disk.sizeBytes)))
  const layers = opened.map((layer, index) => withNewerLayers(layer, opened.slice(index + 1)))
  return { name: disk.name, sizeBytes: disk.sizeBytes, layers }
}

/** Fills a buffer with a range of the disk. */
export async function readDisk(
  { layers }: BackupDisk,
  buffer: Buffer,
  start: number,
): Promise<void> {
  const withBuffer = (piece: Piece): PieceRead => ({
    ...piece,
    data: buffer.subarray(piece.offsetBytes - start, piece.offsetBytes - start + piece.lengthBytes),
  })

  buffer.fill(0)
  await Promise.all(
    layers.map((layer) =>
      layer.read(Array.from(layer.visiblePieces(start, start + buffer.length), withBuffer)),
    ),
  )
}

async function openLayer(
  reader: RepositoryReader,
  { id, lengthBytes }: BackupLayer,
  diskBytes: number,
): Promise<OpenedLayer> {
  try {
    const file = await reader.open(id)
    const { dataOffsetBytes, map } = await readQcow2Map(growingChunks(file), diskBytes)
    const { countBefore, total } = countStoredClusters(map)

    // The snapshot's ID fixes every blob by its hash, which leaves only the length to check.
    const expectedBytes = dataOffsetBytes + total * map.clusterBytes
    if (file.sizeBytes !== lengthBytes || file.sizeBytes !== expectedBytes) {
      throw new LayerError(id, 'Invalid', `a layer has ${file.sizeBytes} of ${lengthBytes} bytes`)
    }

    const fileOffsetOf = (cluster: number): number =>
      dataOffsetBytes + countBefore(cluster) * map.clusterBytes

    return { id, file, map, fileOffsetOf }
  } catch (error) {
    throw asLayerError(id, error)
  }
}

function asLayerError(id: string, error: unknown): unknown {
  if (error instanceof LayerError || !isCode(error, 'DATA_LOSS')) return error

  const defect = isFailure(error, 'Damaged') ? 'Corrupt' : 'Invalid'
  return new LayerError(id, defect, error.message, error.details)
}

/** The length of the tables is unknown until they are read, and most are short. */
async function* growingChunks(file: StoredFile): AsyncGenerator<Buffer> {
  let chunkBytes = FIRST_TABLE_READ_BYTES
  for (let fileOffsetBytes = 0; fileOffsetBytes < file.sizeBytes;) {
    const data = Buffer.alloc(Math.min(chunkBytes, file.sizeBytes - fileOffsetBytes))
    await file.read([{ fileOffsetBytes, data }])
    yield data

    fileOffsetBytes += data.length
    chunkBytes = Math.min(2 * chunkBytes, LARGEST_TABLE_READ_BYTES)
  }
}

function countStoredClusters({ clusterBytes, data, sizeBytes }: ClusterMap): {
  readonly countBefore: (cluster: number) => number
  readonly total: number
} {
  function countIn(start: number, end: number): number {
    let count = 0
    for (const [first, after] of data.runs(true, start, end)) count += after - first
    return count
  }

  const groupCount = Math.ceil(sizeBytes / clusterBytes / CLUSTERS_PER_GROUP)
  const before = new Float64Array(groupCount + 1)
  for (let group = 0; group < groupCount; group++) {
    const start = group * CLUSTERS_PER_GROUP
    before[group + 1] = before[group]! + countIn(start, start + CLUSTERS_PER_GROUP)
  }

  function countBefore(cluster: number): number {
    const group = Math.floor(cluster / CLUSTERS_PER_GROUP)
    return before[group]! + countIn(group * CLUSTERS_PER_GROUP, cluster)
  }

  return { countBefore, total: before[groupCount]! }
}

function withNewerLayers(
  { file, fileOffsetOf, id, map }: OpenedLayer,
  newer: readonly OpenedLayer[],
): Layer {
  const { clusterBytes, sizeBytes } = map

  return {
    sizeBytes,
    clusterBytes,
    *visiblePieces(startBytes = 0, endBytes = sizeBytes) {
      const range: Span = [startBytes, Math.min(endBytes, sizeBytes)]
      for (const stored of spansOf(map, 'data', true, range)) {
        const cluster = Math.floor(stored[0] / clusterBytes)
        const shiftBytes = fileOffsetOf(cluster) - cluster * clusterBytes

        for (const [start, end] of notHiddenBy(newer, stored)) {
          yield {
            offsetBytes: start,
            lengthBytes: end - start,
            fileOffsetBytes: start + shiftBytes,
          }
        }
      }
    },
    read: (pieces) => file.read(pieces).catch((error) => Promise.reject(asLayerError(id, error))),
  }
}

/** The parts of a span that none of the layers stores or zeroes. */
function* notHiddenBy([layer, ...others]: readonly OpenedLayer[], span: Span): Generator<Span> {
  if (!layer) {
    yield span
    return
  }

  for (const unstored of spansOf(layer.map, 'data', false, span)) {
    for (const untouched of spansOf(layer.map, 'zero', false, unstored)) {
      yield* notHiddenBy(others, untouched)
    }
  }
}

/** The parts of a span whose clusters have, or lack, a mark. */
function* spansOf(
  map: ClusterMap,
  mark: 'data' | 'zero',
  isSet: boolean,
  [startBytes, endBytes]: Span,
): Generator<Span> {
  if (startBytes >= endBytes) return

  const { clusterBytes } = map
  const [first, after] = [Math.floor(startBytes / clusterBytes), Math.ceil(endBytes / clusterBytes)]
  for (const [start, end] of map[mark].runs(isSet, first, after)) {
    yield [Math.max(startBytes, start * clusterBytes), Math.min(endBytes, end * clusterBytes)]
  }
}
