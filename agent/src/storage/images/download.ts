/** Downloads an image over HTTP or from the coordinator, and verifies its checksum. */

import { createHash } from 'node:crypto'
import { open, statfs } from 'node:fs/promises'
import { dirname } from 'node:path'
import { displayUrl, openUrl } from '@keelson/shared/download'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import type { NodeDriverDeps } from '../../reconcile/index.ts'

/** What is to be got. */
export interface Download {
  /** Empty for a file that the coordinator has. */
  readonly url: string
  readonly readUpload: NodeDriverDeps['readUpload']
  /** SHA-256 or SHA-512 in lower-case hexadecimal. */
  readonly checksum: string
  readonly path: string
  readonly signal: AbortSignal
  /** Part of the file that is there, in percent; called when it has grown by some. */
  readonly onProgress: (percent: number) => void
}

/** A server that sends nothing for so long is given up. */
const STALL_MS = 60_000
/** Digits of a SHA-256. */
const SHORT_SUM = 64
/** Free space reserved for other programs on the node. */
const KEPT_BYTES = 2 ** 30
/** Each step of progress is written down by the coordinator. */
const STEP_PERCENT = 10

/**
 * Downloads the file to a path. Throws the errors of `openUrl`, UNAVAILABLE for an interrupted
 * transfer, DATA_LOSS for a checksum mismatch, and RESOURCE_EXHAUSTED if space runs out.
 */
export async function download(wanted: Download): Promise<void> {
  const { checksum, onProgress, path, signal } = wanted
  const url = wanted.url ? displayUrl(wanted.url) : 'the uploaded file'
  const stall = new AbortController()
  const watch = setTimeout(() => stall.abort(), STALL_MS)
  const either = AbortSignal.any([signal, stall.signal])
  const room = await freeBytesAt(path)
  const hash = createHash(checksum.length > SHORT_SUM ? 'sha512' : 'sha256')
  let bytes = 0
  let told = 0
  try {
    const { parts, totalBytes: total } = await begin(wanted, either)
    requireFreeSpace(total, room)

    // Until the server answers, the error of the last attempt stays the image's message.
    onProgress(0)

    await using file = await open(path, 'w', 0o600)

    for await (const part of parts) {
      watch.refresh()
      hash.update(part)
      await file.writeFile(part)
      bytes += part.length
      requireFreeSpace(bytes, room)

      const percent = total > 0 ? Math.floor((100 * bytes) / total) : 0
      if (percent < told + STEP_PERCENT) continue

      told = percent
      onProgress(percent)
    }

    await file.sync()
  } catch (error) {
    signal.throwIfAborted()
    if (error instanceof KeelsonError) throw error

    const isStalled = stall.signal.aborted
    const why = isStalled ? `no data received for ${STALL_MS / 1_000} s` : (error as Error).message
    const got = bytes > 0 ? ` after ${formatSize(bytes)}` : ''
    throw new KeelsonError('UNAVAILABLE', `${url} cannot be read${got}: ${why}`)
  } finally {
    clearTimeout(watch)
  }

  const found = hash.digest('hex')
  if (found === checksum) return
  throw new KeelsonError('DATA_LOSS', `checksum mismatch: ${url} has ${found}`, {
    details: [`expected ${checksum}`, `${bytes} bytes were read`],
  })
}

/** The file's chunks in order; its size is 0 if unknown. */
async function begin(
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
    for (
      let { data } = first;
      data.length > 0;
      { data } = await readUpload(checksum, offsetBytes, signal)
    ) {
      offsetBytes += data.length
      yield data
    }
  }

  return { totalBytes: first.sizeBytes, parts: parts() }
}

/** Bytes that can be written next to a path. */
export async function freeBytesAt(path: string): Promise<number> {
  const { bavail, bsize } = await statfs(dirname(path))
  return bavail * bsize - KEPT_BYTES
}

/** Raises RESOURCE_EXHAUSTED if the bytes do not fit. */
export function requireFreeSpace(bytes: number, room: number): void {
  if (bytes <= room) return

  const left = `only ${formatSize(Math.max(0, room))} free above its reserve of ${formatSize(KEPT_BYTES)}`
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `the image needs at least ${formatSize(bytes)}, but the node has ${left}`,
  )
}
