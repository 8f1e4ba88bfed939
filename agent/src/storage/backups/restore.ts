/**
 * Restores a backed-up disk to a volume. Its layers (a chain of qcow2 images) are applied
 * newest first, so each block is written at most once, and zeros are skipped so that a thin volume
 * stays thin.
 */
import { crc32 } from 'node:zlib'
import type { ManifestDisk } from '@keelson/shared/backup-format'
import { KeelsonError } from '@keelson/shared/errors'
import type { BackupTask } from '@keelson/shared/node-items'
import type { Repository } from '@keelson/shared/restic'
import {
  BATCH_BYTES,
  type Bitmap,
  type ClusterMap,
  createBitmap,
  createClusterMap,
  type Extent,
  readBatches,
  readQcow2,
} from '../qcow2/index.ts'
import { type BlockDevice, openBlockDevice } from '../transfer/index.ts'
import { type JobContext, startProgress } from './context.ts'
import { downloadBytes, downloadLayer } from './download.ts'
import { listSnapshots, readManifest, requireLayers } from './manifests.ts'

const BLOCK_BYTES = 4096
/** Shorter runs of zeros are written, because splitting the write would cost more. */
const HOLE_BYTES = 65_536
const ZEROS = Buffer.alloc(BATCH_BYTES)

/**
 * Restores one disk of a backup to a volume, and verifies it by reading it back. Zeros are not
 * written, so a volume with old data must be erased: up front if the task says so, or else after a
 * first attempt has failed to verify.
 */
export async function restoreDisk(
  repository: Repository,
  task: BackupTask<'Restore'>,
  context: JobContext,
): Promise<void> {
  const { disks } = await readManifest(repository, await listSnapshots(repository), task.backup)
  const disk = disks.find(({ name }) => name === task.disk)
  if (!disk) throw new KeelsonError('NOT_FOUND', `the backup has no disk "${task.disk}"`)

  await requireLayers(repository, [disk])

  const path = context.storage.writableDevice(task.volumeUid)
  if (!path) throw new KeelsonError('UNAVAILABLE', 'the new volume is no longer writable')

  await using device = await openBlockDevice(path, 'exclusive')

  if ((await device.sizeBytes()) < disk.sizeBytes) {
    throw new KeelsonError('OUT_OF_RANGE', `the new volume is smaller than disk "${disk.name}"`)
  }

  const allClusters = createClusterMap(disk.sizeBytes, BATCH_BYTES)
  allClusters.mark('Data', 0, disk.sizeBytes)

  if (!task.erasesFirst) {
    // If the volume is known to read as zeros, start with an empty map. `writeAndCompare` adds the
    // ranges that it writes, so only those are read back.
    const rangesToVerify = task.isZeroed ? createClusterMap(disk.sizeBytes) : allClusters
    if (await writeAndCompare(repository, disk, device, rangesToVerify, context)) return

    // A pool that does not zero new blocks leaves old data where nothing was written.
    context.log.warn(
      { path },
      'the restored volume differs from the backup; erasing it to try again',
    )
  }

  await erase(device, context)
  if (await writeAndCompare(repository, disk, device, allClusters, context)) return
  throw new KeelsonError(
    'DATA_LOSS',
    `disk "${disk.name}" does not read back as it was written; check the disks of the pool`,
  )
}

/**
 * Zeroes the whole device, even beyond the backup's size: a device that has grown since the backup
 * can have a newer partition table at its end.
 */
async function erase(device: BlockDevice, context: JobContext): Promise<void> {
  const sizeBytes = await device.sizeBytes()
  const allClusters = createClusterMap(sizeBytes, BATCH_BYTES)
  allClusters.mark('Data', 0, sizeBytes)

  // Overwrite only the parts that are not zero yet, so that a thin volume stays thin.
  for await (const extent of readDevice(device, allClusters, 'erasing', context)) {
    for (const { data, offsetBytes } of withoutHoles(extent)) {
      await device.write(data.fill(0), offsetBytes)
    }
  }
}

/**
 * Writes a backed-up disk to the device, reads it back, and returns whether the checksums match.
 * Every written range is added to `rangesToVerify`. Any other range that the caller has marked
 * there must read as zeros.
 */
async function writeAndCompare(
  repository: Repository,
  disk: ManifestDisk,
  device: BlockDevice,
  rangesToVerify: ClusterMap,
  context: JobContext,
): Promise<boolean> {
  const writtenChecksum = await writeLayers(repository, disk, device, rangesToVerify, context)
  await device.flush()

  let readChecksum = 0
  for await (const extent of readDevice(device, rangesToVerify, 'reading back', context)) {
    readChecksum = addChecksum(readChecksum, extent)
  }

  return readChecksum === writtenChecksum
}

/**
 * Writes a disk's chain of qcow2 layers to the device, newest first, so that each block is written
 * at most once. Marks the written ranges in `written`, and returns the checksum of their data.
 */
async function writeLayers(
  repository: Repository,
  disk: ManifestDisk,
  device: BlockDevice,
  written: ClusterMap,
  context: JobContext,
): Promise<number> {
  const addProgress = startProgress(context, 'restoring', downloadBytes([disk]))
  const coveredByNewerLayers = createBitmap(disk.sizeBytes / BLOCK_BYTES)
  let checksum = 0

  /**
   * Writes the parts of a layer's extents that are neither zeros nor replaced by a newer layer, and
   * adds them to the checksum.
   */
  async function write(extents: readonly Extent[]): Promise<void> {
    const visible = extents
      .flatMap((extent) => uncoveredParts(extent, coveredByNewerLayers))
      .flatMap(withoutHoles)

    const writes = visible.map(({ data, offsetBytes }) => device.write(data, offsetBytes))
    for (const { data, offsetBytes } of visible) written.mark('Data', offsetBytes, data.length)
    checksum = visible.reduce(addChecksum, checksum)
    await Promise.all(writes)
  }

  for (let index = disk.layers.length - 1; index >= 0; index--) {
    const chunks = downloadLayer(repository, disk, index, addProgress)
    const { clusterBytes, data, zero } = await readQcow2(chunks, disk.sizeBytes, write)

    // Layer 0 is the oldest, so there is nothing left for it to hide.
    if (index === 0) break

    // Whatever this layer stores or zeroes hides the same blocks of the older layers.
    const blocksPerCluster = clusterBytes / BLOCK_BYTES
    for (const clusters of [data, zero]) {
      for (const [start, end] of clusters.runs()) {
        coveredByNewerLayers.add(start * blocksPerCluster, end * blocksPerCluster)
      }
    }
  }

  return checksum
}

/** Yields the device's content for the data clusters of `map`, and reports the job's progress. */
async function* readDevice(
  device: BlockDevice,
  map: ClusterMap,
  activity: string,
  context: JobContext,
): AsyncGenerator<Extent> {
  let clusters = 0
  for (const [start, end] of map.data.runs()) clusters += end - start

  const totalBytes = Math.min(map.sizeBytes, clusters * map.clusterBytes)
  const addProgress = startProgress(context, activity, totalBytes)
  for await (const { extents } of readBatches(map, device)) {
    context.signal.throwIfAborted()

    for (const extent of extents) {
      yield extent
      addProgress(extent.data.length)
    }
  }
}

/**
 * The parts of a backup layer's extent that no newer layer has replaced. `covered` has a bit set
 * for each replaced block.
 */
function uncoveredParts(extent: Extent, covered: Bitmap): Extent[] {
  const firstBlock = extent.offsetBytes / BLOCK_BYTES
  const endBlock = firstBlock + extent.data.length / BLOCK_BYTES
  const clearBit = false
  const uncoveredRuns = covered.runs(clearBit, firstBlock, endBlock)
  return Array.from(uncoveredRuns, ([start, end]) =>
    slice(extent, (start - firstBlock) * BLOCK_BYTES, (end - firstBlock) * BLOCK_BYTES),
  )
}

/**
 * Splits an extent into its parts with data, leaving out each all-zero piece of `HOLE_BYTES`. For
 * example, the pieces [A, B, zeros, C] give the two extents [A, B] and [C].
 */
function withoutHoles(extent: Extent): Extent[] {
  const parts: Extent[] = []
  let partStart = 0

  // Each hole ends the part before it. The empty piece past the end of the data counts as a hole
  // too, which ends the last part and the loop.
  for (let offset = 0; partStart < extent.data.length; offset += HOLE_BYTES) {
    if (!isZero(extent.data.subarray(offset, offset + HOLE_BYTES))) continue
    if (offset > partStart) parts.push(slice(extent, partStart, offset))

    partStart = offset + HOLE_BYTES
  }

  return parts
}

/**
 * Adds an extent to a running checksum of a disk. The checksum is the sum of the CRCs of all
 * non-zero blocks, each seeded with its block number, so extents can be added in any order.
 */
function addChecksum(checksum: number, { data, offsetBytes }: Extent): number {
  if (isZero(data)) return checksum

  let sum = checksum
  for (let offset = 0; offset < data.length; offset += BLOCK_BYTES) {
    const block = data.subarray(offset, offset + BLOCK_BYTES)
    if (!isZero(block)) sum += crc32(block, ((offsetBytes + offset) / BLOCK_BYTES) >>> 0)
  }

  // Keep the sum small enough to stay an exact integer in a JavaScript number.
  return sum % 2 ** 48
}

function slice({ data, offsetBytes }: Extent, start: number, end: number): Extent {
  return { offsetBytes: offsetBytes + start, data: data.subarray(start, end) }
}

function isZero(data: Buffer): boolean {
  // The first byte rules out most data without a full comparison.
  return !data[0] && data.compare(ZEROS, 0, data.length) === 0
}
