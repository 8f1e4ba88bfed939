/**
 * Writes a backed-up disk to a device, and reads every write back. Each block is written at most
 * once, and zeros are skipped so that a thin volume stays thin.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Bitmap, createBitmap, type Extent } from '../../qcow2/index.ts'
import { alignedBuffer, type BlockDevice } from '../../transfer/index.ts'
import type { BackupDisk, Layer, Piece } from './layers.ts'

/** Starts a phase, and returns the function that adds to its progress. */
export type StartPhase = (activity: string, totalBytes: number) => (bytes: number) => void

/** What one worker fetches, writes and checks at a time. */
interface Unit {
  readonly layer: Layer
  readonly pieces: readonly Piece[]
}

interface Buffers {
  readonly data: Buffer
  readonly readBack: Buffer
}

const UNIT_BYTES = 8 * 2 ** 20
/** Keeps enough requests in flight for a distant server, and bounds the memory. */
const WORKERS = 8
/** Shorter runs of zeros are written, because splitting the write would cost more. */
const HOLE_BYTES = 65_536
const ZEROS = Buffer.alloc(UNIT_BYTES)

/** Unless the device `isZeroed`, all that the backup does not write is erased afterward. */
export async function writeDisk(
  disk: BackupDisk,
  device: BlockDevice,
  isZeroed: boolean,
  startPhase: StartPhase,
): Promise<void> {
  const deviceBytes = await device.sizeBytes()
  if (deviceBytes < disk.sizeBytes) {
    throw new KeelsonError('OUT_OF_RANGE', `the new volume is smaller than disk "${disk.name}"`)
  }

  // Every piece begins and ends at a multiple of this: at a cluster, or at the end of a layer.
  const edges = disk.layers.flatMap(({ clusterBytes, sizeBytes }) => [clusterBytes, sizeBytes])
  let blockBytes = UNIT_BYTES
  while (edges.some((bytes) => bytes % blockBytes !== 0)) blockBytes /= 2

  const written = createBitmap(isZeroed ? 0 : Math.ceil(deviceBytes / blockBytes))
  const addProgress = startPhase('restoring', visibleBytes(disk))

  await inParallel(unitsOf(disk), async ({ layer, pieces }, buffers) => {
    const extents = packInto(buffers.data, pieces)
    await layer.read(extents)

    const parts = extents.flatMap((extent) =>
      withoutHoles(extent, Math.max(HOLE_BYTES, blockBytes)),
    )

    await writeAndCompare(disk, device, parts, buffers.readBack)

    for (const { data, offsetBytes } of parts) {
      written.add(offsetBytes / blockBytes, (offsetBytes + data.length) / blockBytes)
    }

    addProgress(sumOf(pieces))
  })

  // Only now, because a pool that does not zero new chunks exposes old data beside each write.
  if (!isZeroed) {
    await eraseUnwritten(disk, device, { written, blockBytes, deviceBytes }, startPhase)
  }
}

interface Writes {
  readonly written: Bitmap
  readonly blockBytes: number
  readonly deviceBytes: number
}

/** This goes beyond the backup's size: a device that has grown can have a partition table there. */
async function eraseUnwritten(
  disk: BackupDisk,
  device: BlockDevice,
  { blockBytes, deviceBytes, written }: Writes,
  startPhase: StartPhase,
): Promise<void> {
  function* gaps(): Generator<Piece> {
    for (const [start, end] of written.runs(false)) {
      const offsetBytes = start * blockBytes
      const lengthBytes = Math.min(deviceBytes, end * blockBytes) - offsetBytes
      yield { offsetBytes, lengthBytes, fileOffsetBytes: 0 }
    }
  }

  const addProgress = startPhase('erasing', sumOf(gaps()))

  await inParallel(inUnits(gaps()), async (pieces, buffers) => {
    const extents = packInto(buffers.data, pieces)
    await settle(extents.map(({ data, offsetBytes }) => device.read(data, offsetBytes)))

    const stale = extents.flatMap((extent) => withoutHoles(extent, HOLE_BYTES))
    for (const { data } of stale) data.fill(0)

    await writeAndCompare(disk, device, stale, buffers.readBack)
    addProgress(sumOf(pieces))
  })
}

async function writeAndCompare(
  { name }: BackupDisk,
  device: BlockDevice,
  extents: readonly Extent[],
  readBack: Buffer,
): Promise<void> {
  if (extents.length === 0) return

  await settle(extents.map(({ data, offsetBytes }) => device.write(data, offsetBytes)))
  await device.flush()

  const copies = packInto(
    readBack,
    extents.map(({ data, offsetBytes }) => ({ offsetBytes, lengthBytes: data.length })),
  )

  await settle(copies.map(({ data, offsetBytes }) => device.read(data, offsetBytes)))
  if (copies.every(({ data }, index) => data.equals(extents[index]!.data))) return

  throw new KeelsonError(
    'DATA_LOSS',
    `disk "${name}" does not read back as it was written; check the disks of the pool`,
  )
}

function visibleBytes({ layers }: BackupDisk): number {
  return layers.reduce((sum, layer) => sum + sumOf(layer.visiblePieces()), 0)
}

function sumOf(pieces: Iterable<Piece>): number {
  return Iterator.from(pieces).reduce((sum, { lengthBytes }) => sum + lengthBytes, 0)
}

function* unitsOf({ layers }: BackupDisk): Generator<Unit> {
  for (const layer of layers) {
    for (const pieces of inUnits(layer.visiblePieces())) yield { layer, pieces }
  }
}

/** Groups and cuts pieces, so that a unit fits a buffer and needs only as much of its file. */
function* inUnits(pieces: Iterable<Piece>): Generator<Piece[]> {
  let unit: Piece[] = []
  let usedBytes = 0

  for (const { fileOffsetBytes, lengthBytes, offsetBytes } of pieces) {
    for (let done = 0; done < lengthBytes;) {
      const isFar = fileOffsetBytes + done - (unit[0]?.fileOffsetBytes ?? Infinity) >= UNIT_BYTES
      if (usedBytes === UNIT_BYTES || isFar) {
        yield unit
        unit = []
        usedBytes = 0
      }

      const partBytes = Math.min(lengthBytes - done, UNIT_BYTES - usedBytes)
      unit.push({
        offsetBytes: offsetBytes + done,
        lengthBytes: partBytes,
        fileOffsetBytes: fileOffsetBytes + done,
      })
      usedBytes += partBytes
      done += partBytes
    }
  }

  if (unit.length > 0) yield unit
}

/** Gives each range its own part of the buffer. */
function packInto<Range extends { readonly lengthBytes: number }>(
  buffer: Buffer,
  ranges: readonly Range[],
): (Range & { readonly data: Buffer })[] {
  let end = 0
  return ranges.map((range) => {
    end += range.lengthBytes
    return { ...range, data: buffer.subarray(end - range.lengthBytes, end) }
  })
}

/** Splits an extent into its parts with data, leaving out each run of `holeBytes` zeros. */
function withoutHoles({ data, offsetBytes }: Extent, holeBytes: number): Extent[] {
  const parts: Extent[] = []
  let start = 0

  // The empty run past the end counts as a hole too, which ends the last part and the loop.
  for (let at = 0; start < data.length; at += holeBytes) {
    if (!isZero(data.subarray(at, at + holeBytes))) continue
    if (at > start) parts.push({ offsetBytes: offsetBytes + start, data: data.subarray(start, at) })

    start = at + holeBytes
  }

  return parts
}

function isZero(data: Buffer): boolean {
  // The first byte rules out most data without a full comparison.
  return !data[0] && data.compare(ZEROS, 0, data.length) === 0
}

/** A worker that fails closes the generator, so the others stop after their current item. */
function inParallel<T>(
  items: Generator<T>,
  work: (item: T, buffers: Buffers) => Promise<void>,
): Promise<void> {
  async function runWorker(): Promise<void> {
    const buffers = { data: alignedBuffer(UNIT_BYTES), readBack: alignedBuffer(UNIT_BYTES) }
    for (const item of items) await work(item, buffers)
  }

  return settle(Array.from({ length: WORKERS }, runWorker))
}

/** Waits for all, so that no I/O is left running, and then throws the first failure. */
async function settle(promises: readonly Promise<void>[]): Promise<void> {
  for (const result of await Promise.allSettled(promises)) {
    if (result.status === 'rejected') throw result.reason
  }
}
