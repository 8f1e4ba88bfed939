/**
 * Downloads and verifies images, and writes them to dedicated cache volumes. Clones of such a
 * volume wait until the node reports it complete.
 */

import { mkdir, open, realpath, rename, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { ImageVolume } from '@keelson/shared/node-items'
import type { Clock } from '@keelson/shared/runtime'
import {
  describeError,
  type NodeDriverDeps,
  type NodeStorage,
  type StepContext,
} from '../../reconcile/index.ts'
import { findHolders } from '../pools/index.ts'
import type { CachedImageRecord, ImageFileCache } from './cache.ts'
import { decompress } from './decompress.ts'
import { download } from './download.ts'
import {
  checkSize,
  detectCompression,
  HEAD_BYTES,
  type ImageFacts,
  inspectImage,
  type SizeLimit,
} from './inspect.ts'
import { convertImage, readVirtualSize, verifyImage } from './qemu-img.ts'

export interface ImageStepDeps
  extends Pick<NodeDriverDeps, 'deviceDirectory' | 'readUpload' | 'runner'> {
  readonly clock: Clock
  readonly cache: ImageFileCache
  readonly promisedBytesAt: NodeStorage['promisedBytesAt']
}

/** Where an image comes from. */
export interface ImageSource {
  /** Empty for a file that was uploaded to the coordinator. */
  readonly url: string
  /** SHA-256 or SHA-512 in hexadecimal. */
  readonly checksum: string
  readonly limit: SizeLimit
}

/** Errors that the same file would cause again. */
const PERMANENT = ['DATA_LOSS', 'INVALID_ARGUMENT'] as const

/**
 * Validates the download at `originalPath`, after decompressing it into `partPath` if needed.
 * Returns the path of the uncompressed image, and its format, size and original compression.
 */
async function decompressAndValidate(
  deps: ImageStepDeps,
  { originalPath, partPath }: { readonly originalPath: string; readonly partPath: string },
  limit: SizeLimit,
  context: StepContext,
) {
  const compression = detectCompression(await readHead(originalPath))
  if (compression) {
    const promisedBytes = await deps.promisedBytesAt(dirname(partPath))
    const job = { compression, from: originalPath, to: partPath, limit, promisedBytes }
    await decompress(job, context)
  }

  const uncompressedPath = compression ? partPath : originalPath
  const facts = { ...(await validateImage(deps, uncompressedPath, limit, context)), compression }
  return { uncompressedPath, facts }
}

/** Whether fetching the same image file again would fail in the same way. */
function isPermanentFailure(error: unknown, isDownloaded: boolean): boolean {
  // A timeout after the download means that the file takes too long to decompress or check.
  const isTooSlow = isDownloaded && isCode(error, 'DEADLINE_EXCEEDED')
  return isTooSlow || PERMANENT.some((code) => isCode(error, code))
}

/**
 * Downloads an image, decompresses it if needed, validates it and stores it in the cache. If the
 * file itself is unusable, a refusal is recorded instead. Errors that a retry may fix are thrown.
 */
export async function fetchImage(
  deps: ImageStepDeps,
  uid: string,
  source: ImageSource,
  context: StepContext,
): Promise<void> {
  const { clock, cache } = deps
  const { checksum } = source

  // ".part" is a file that is being written, and ".original" the complete download.
  const partPath = `${cache.pathOf(uid)}.part`
  const originalPath = `${cache.pathOf(uid)}.original`

  // Continue the existing record if it is for the same file, but drop an earlier refusal.
  const cached = (await cache.read()).get(uid)
  const baseRecord: CachedImageRecord =
    cached?.checksum === checksum ? cached : { checksum, written: [] }

  const { refusal: _earlierRefusal, ...record } = baseRecord

  await mkdir(dirname(partPath), { recursive: true, mode: 0o700 })

  // An earlier attempt may have left a complete download, whose checksum it has verified.
  let isDownloaded = await stat(originalPath).then(Boolean, () => false)
  try {
    if (!isDownloaded) {
      const onProgress = (percent: number): void =>
        context.onProgress(`being downloaded: ${percent} %`)

      await download({
        ...source,
        readUpload: deps.readUpload,
        path: partPath,
        promisedBytes: await deps.promisedBytesAt(dirname(partPath)),
        signal: context.signal,
        onProgress,
      })
      await rename(partPath, originalPath)
      isDownloaded = true
    }

    const paths = { originalPath, partPath }
    const { uncompressedPath, facts } = await decompressAndValidate(
      deps,
      paths,
      source.limit,
      context,
    )

    await rename(uncompressedPath, cache.pathOf(uid))
    await rm(originalPath, { force: true })
    await cache.write(uid, { ...record, facts })
  } catch (error) {
    await rm(partPath, { force: true })

    // After a temporary failure, such as a full disk, keep the download for the retry.
    if (!isPermanentFailure(error, isDownloaded)) throw error

    await rm(originalPath, { force: true })
    await cache.write(uid, {
      ...record,
      refusal: { message: describeError(error), at: clock.now() },
    })
  }
}

/** Throws DATA_LOSS or INVALID_ARGUMENT unless the uncompressed file is a usable image. */
async function validateImage(
  { runner }: ImageStepDeps,
  path: string,
  limit: SizeLimit,
  { onProgress, signal }: StepContext,
): Promise<ImageFacts> {
  onProgress('being checked')

  const header = inspectImage(await readHead(path), (await stat(path)).size)
  const { format } = header
  const input = { runner, path, format, signal }
  const sizeBytes = header.sizeBytes ?? (await readVirtualSize(input))

  checkSize(sizeBytes, limit)

  // A raw image has no structure that could be checked.
  if (format !== 'raw') await verifyImage(input, sizeBytes)
  return { format, sizeBytes }
}

async function readHead(path: string): Promise<Buffer> {
  await using file = await open(path)
  const { buffer, bytesRead } = await file.read(Buffer.alloc(HEAD_BYTES), 0, HEAD_BYTES, 0)
  return buffer.subarray(0, bytesRead)
}

/**
 * Writes a downloaded and verified image onto a volume, from which VM disks are later cloned, and
 * records that volume as written. Throws UNAVAILABLE if the volume is missing or in use.
 */
export async function writeImage(
  { deviceDirectory, runner, cache }: ImageStepDeps,
  uid: string,
  volume: ImageVolume,
  { onProgress, signal }: StepContext,
): Promise<void> {
  const record = (await cache.read()).get(uid)!
  const link = join(deviceDirectory, volume.name)
  const device = await realpath(link).catch(() => '')
  if (device === '') throw new KeelsonError('UNAVAILABLE', `waits for volume ${volume.name}`)

  if (!(await stat(device)).isBlockDevice()) {
    throw new KeelsonError('FAILED_PRECONDITION', `${link} is not a block device`)
  }

  const [holder] = await findHolders(device)
  if (holder !== undefined) {
    throw new KeelsonError('UNAVAILABLE', `volume ${volume.name} is in use: ${holder}`)
  }

  onProgress(`being written to ${volume.name}`)

  const { format, sizeBytes } = record.facts!
  await convertImage({ runner, path: cache.pathOf(uid), format, signal }, sizeBytes, device)
  await cache.write(uid, { ...record, written: [...record.written, volume.uid] })
}
