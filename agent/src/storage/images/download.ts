/** Downloads an image over HTTP or from the coordinator, and verifies its checksum. */

import { createHash } from 'node:crypto'
import { open, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { displayUrl, openUrl } from '@keelson/shared/download'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import type { NodeDriverDeps } from '../../reconcile/index.ts'

/** An image file to download. */
export interface Download {
  /** Empty for a file that was uploaded to the coordinator. */
  readonly url: string
  readonly readUpload: NodeDriverDeps['readUpload']
  /** SHA-256 or SHA-512 in lower-case hexadecimal. */
  readonly checksum: string
  readonly path: string
  /** The free space that pools on the same file system need. */
  readonly promisedBytes: number
  readonly signal: AbortSignal
  /** Called at the start, and then at most once per `STEP_PERCENT` downloaded. */
  readonly onProgress: (percent: number) => void
}

/** The download fails if the server sends nothing for this long. */
const STALL_MS = 60_000
const SHA256_HEX_LENGTH = 64
/** Free space reserved for other programs on the node. */
const RESERVE_BYTES = 2 ** 30
/** Progress is coarse, because the coordinator stores each report. */
const STEP_PERCENT = 10

/**
 * Downloads the file to a path. Throws the errors of `openUrl`, UNAVAILABLE for an interrupted
 * transfer, DATA_LOSS for a checksum mismatch, and RESOURCE_EXHAUSTED if space runs out.
 */
export async function download(request: Download): Promise<void> {
  const { checksum, onProgress, path, signal } = request
  const sourceName = request.url ? displayUrl(request.url) : 'the uploaded file'

  // Abort the transfer if no data arrives for `STALL_MS`. Each received chunk restarts the timer.
  const stall = new AbortController()
  const stallTimer = setTimeout(() => stall.abort(), STALL_MS)
  const abortOrStall = AbortSignal.any([signal, stall.signal])

  const space = await spareSpaceAt(path, request.promisedBytes)
  const hash = createHash(checksum.length > SHA256_HEX_LENGTH ? 'sha512' : 'sha256')
  let receivedBytes = 0
  let reportedPercent = 0

  try {
    const { parts: chunks, totalBytes } = await openSource(request, abortOrStall)
    requireFreeSpace(totalBytes, space)

    // Report progress only now, so that the image's status keeps showing the previous attempt's
    // error until the server answers.
    onProgress(0)

    await using file = await open(path, 'w', 0o600)

    for await (const chunk of chunks) {
      stallTimer.refresh()
      hash.update(chunk)
      await file.writeFile(chunk)
      receivedBytes += chunk.length
      requireFreeSpace(receivedBytes, space)

      // `totalBytes` is 0 if the server has not given a size.
      const percent = totalBytes > 0 ? Math.floor((100 * receivedBytes) / totalBytes) : 0
      if (percent < reportedPercent + STEP_PERCENT) continue

      reportedPercent = percent
      onProgress(percent)
    }

    await file.sync()
  } catch (error) {
    signal.throwIfAborted()
    if (error instanceof KeelsonError) throw error

    const isStalled = stall.signal.aborted
    const why = isStalled ? `no data received for ${STALL_MS / 1_000} s` : (error as Error).message
    const progress = receivedBytes > 0 ? ` after ${formatSize(receivedBytes)}` : ''
    throw new KeelsonError('UNAVAILABLE', `${sourceName} cannot be read${progress}: ${why}`)
  } finally {
    clearTimeout(stallTimer)
  }

  const actualChecksum = hash.digest('hex')
  if (actualChecksum === checksum) return
  throw new KeelsonError('DATA_LOSS', `checksum mismatch: ${sourceName} has ${actualChecksum}`, {
    details: [`expected ${checksum}`, `${receivedBytes} bytes were read`],
  })
}

/**
 * Opens an image at its URL or, if the URL is empty, the file that was uploaded to the coordinator.
 * Returns its chunks in order, and its size, which is 0 if unknown.
 */
async function openSource(
  { checksum, readUpload, url }: Download,
  signal: AbortSignal,
): Promise<{ readonly totalBytes: number; readonly parts: AsyncIterable<Uint8Array> }> {
  if (url !== '') {
    const response = await openUrl(new URL(url), signal)
    return { totalBytes: Number(response.headers['content-length'] ?? 0), parts: response }
  }

  const first = await readUpload(checksum, 0, signal)

  async function* parts() {
    let offsetBytes = 0
    let { data } = first
    while (data.length > 0) {
      offsetBytes += data.length
      yield data

      data = (await readUpload(checksum, offsetBytes, signal)).data
    }
  }

  return { totalBytes: first.sizeBytes, parts: parts() }
}

/** What an image may take of a file system, and what must stay free there. */
interface SpareSpace {
  readonly spareBytes: number
  readonly reserveBytes: number
}

/** The spare space on the file system of a path, of which pools need `promisedBytes`. */
export async function spareSpaceAt(path: string, promisedBytes: number): Promise<SpareSpace> {
  const { bavail, bsize } = await statfs(dirname(path))
  const reserveBytes = Math.max(RESERVE_BYTES, promisedBytes)
  return { spareBytes: bavail * bsize - reserveBytes, reserveBytes }
}

/** Throws RESOURCE_EXHAUSTED if the bytes do not fit. */
export function requireFreeSpace(bytes: number, { reserveBytes, spareBytes }: SpareSpace): void {
  if (bytes <= spareBytes) return

  const available = `only ${formatSize(Math.max(0, spareBytes))} free above its reserve of ${formatSize(reserveBytes)}`
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `the image needs at least ${formatSize(bytes)}, but the node has ${available}`,
  )
}
