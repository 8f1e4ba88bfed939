/** Copies one block device to another. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { alignedBuffer, openBlockDevice } from '../transfer/index.ts'
import { createSparseWriter } from './sparse-writer.ts'

/** Options of `copyDevice`. */
export interface CopyOptions {
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Limits the writes. Default: 0, for no limit. */
  readonly bytesPerSecond?: number
  /** See `SparseWriterOptions`. */
  readonly limitBytes?: number | undefined
  readonly onProgress?: (percent: number) => void
}

const CHUNK_BYTES = 2 ** 20

/** Throws FAILED_PRECONDITION if a copy would truncate data, or change the size of the disk. */
export function requireEqualSize(sourceBytes: number, targetBytes: number): void {
  if (sourceBytes === targetBytes) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the old device has ${sourceBytes} bytes and the new one ${targetBytes}; resize the volume to the larger size`,
  )
}

/**
 * Copies a block device to another of the same size, and flushes the target. Only blocks that
 * differ are written, so a thin target stays thin and a repeated copy skips the finished part. Both
 * devices are opened exclusively, so neither can be mounted meanwhile.
 */
export async function copyDevice(
  sourcePath: string,
  targetPath: string,
  { bytesPerSecond = 0, clock, limitBytes, onProgress, signal }: CopyOptions,
): Promise<void> {
  await using source = await openBlockDevice(sourcePath, 'exclusive')
  await using target = await openBlockDevice(targetPath, 'exclusive')
  const sizeBytes = await source.sizeBytes()
  requireEqualSize(sizeBytes, await target.sizeBytes())

  const writer = createSparseWriter(target, { isBlank: false, limitBytes, sizeBytes })
  const buffer = alignedBuffer(CHUNK_BYTES)
  for (let offset = 0; offset < sizeBytes; offset += CHUNK_BYTES) {
    signal.throwIfAborted()
    onProgress?.(Math.floor((100 * offset) / sizeBytes))

    const startedAt = clock.now()
    const chunk = buffer.subarray(0, sizeBytes - offset)
    await source.read(chunk, offset)

    const writtenBytes = await writer.write(chunk, offset)

    // Pause to keep to the write rate limit. A rate of 0 means no limit.
    const minimumMs = bytesPerSecond > 0 ? (1_000 * writtenBytes) / bytesPerSecond : 0
    const pauseMs = minimumMs - Math.max(0, clock.now() - startedAt)
    if (pauseMs > 0) await sleep(clock, pauseMs, signal)
  }

  await target.flush()
}
