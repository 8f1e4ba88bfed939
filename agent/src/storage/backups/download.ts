/**
 * Downloads a backup's layers (full or incremental qcow2 images) from restic, and verifies them
 * against the checksums in its manifest.
 */
import { createHash } from 'node:crypto'
import { Readable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import type { ManifestDisk } from '@keelson/shared/backup-format'
import { BackupError, type Defect, isFailure, type Repository } from '@keelson/shared/restic'
import { readQcow2 } from '../qcow2/index.ts'
import { layerFile } from './catalog.ts'
import { type JobContext, startProgress } from './context.ts'
import { listSnapshots, readManifest, requireLayers } from './manifests.ts'

/** Chunks have about 64 KiB, so this holds several of restic's blobs. */
const READ_AHEAD_CHUNKS = 96

/** A layer's data is missing or corrupt. */
export class LayerError extends BackupError {
  /** The ID of its restic snapshot. */
  readonly layer: string
  readonly defect: Defect

  constructor(layer: string, defect: Defect, message: string, details: readonly string[] = []) {
    super('Damaged', message, { details })
    this.layer = layer
    this.defect = defect
  }
}

/** The length of all layers of the disks. */
function downloadBytes(disks: readonly ManifestDisk[]): number {
  return disks.flatMap(({ layers }) => layers).reduce((sum, layer) => sum + layer.lengthBytes, 0)
}

/**
 * Streams one layer (a qcow2 image) of a backed-up disk from restic. Throws a LayerError if restic
 * finds damage (Corrupt) or, after the last chunk, if the manifest has another checksum (Invalid).
 */
async function* downloadLayer(
  repository: Repository,
  disk: ManifestDisk,
  index: number,
  addProgress: (bytes: number) => void,
): AsyncGenerator<Buffer> {
  const { id, sha256 } = disk.layers[index]!
  const hash = createHash('sha256')
  try {
    for await (const chunk of readAhead(repository.read(id, layerFile(index)))) {
      hash.update(chunk)
      addProgress(chunk.length)
      yield chunk
    }
  } catch (error) {
    throw isFailure(error, 'Damaged')
      ? new LayerError(id, 'Corrupt', error.message, error.details)
      : error
  }

  if (hash.digest('hex') !== sha256) {
    throw new LayerError(
      id,
      'Invalid',
      `layer ${index} of disk "${disk.name}" has a wrong checksum`,
    )
  }
}

/**
 * Checks that a backup can be restored: downloads and decodes all of its qcow2 layers, and discards
 * the data. Throws if any is missing or damaged.
 */
export async function verifyBackup(
  repository: Repository,
  backup: string,
  context: JobContext,
): Promise<void> {
  const { disks } = await readManifest(repository, await listSnapshots(repository), backup)
  await requireLayers(repository, disks)

  const addProgress = startProgress(context, 'verifying', downloadBytes(disks))
  for (const disk of disks) {
    for (const index of disk.layers.keys()) await verifyLayer(repository, disk, index, addProgress)
  }
}

/** Downloads and decodes one layer, and discards the data. */
export async function verifyLayer(
  repository: Repository,
  disk: ManifestDisk,
  index: number,
  addProgress: (bytes: number) => void,
): Promise<void> {
  const chunks = downloadLayer(repository, disk, index, addProgress)
  await readQcow2(chunks, disk.sizeBytes, async () => undefined)
}

/**
 * Buffers restic's output. restic decrypts its next blob only when the previous one has been read,
 * so without a buffer it would take turns with the checksums instead of running beside them.
 */
async function* readAhead(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  for await (const chunk of Readable.from(chunks, { highWaterMark: READ_AHEAD_CHUNKS })) {
    yield chunk

    // The buffer is refilled only when the event loop runs.
    await setImmediate()
  }
}
