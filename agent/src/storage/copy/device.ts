/** Copies one block device to another. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { alignedBuffer, openBlockDevice } from '../transfer/index.ts'

/** Options of `copyDevice`. */
export interface CopyOptions {
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Limits the writes. Default: 0, for no limit. */
  readonly bytesPerSecond?: number
  readonly onProgress?: (percent: number) => void
}

const CHUNK_BYTES = 2 ** 20

/** Raises FAILED_PRECONDITION if a copy would cut off data, or change the size of the disk. */
export function requireEqualSize(sourceBytes: number, targetBytes: number): void {
  if (sourceBytes === targetBytes) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the old device has ${sourceBytes} bytes and the new one ${targetBytes}; resize the volume to the larger size`,
  )
}

/**
 * Writes only the chunks that differ, so a thin target stays thin and a repeated copy resumes.
 * Neither device can be mounted meanwhile. The target is durable when this returns.
 */
export async function copyDevice(
  sourcePath: string,
  targetPath: string,
  { bytesPerSecond = 0, clock, onProgress, signal }: CopyOptions,
): Promise<void> {
  await using source = await openBlockDevice(sourcePath, 'exclusive')
  await using target = await openBlockDevice(targetPath, 'exclusive')
  const sizeBytes = await source.sizeBytes()
  requireEqualSize(sizeBytes, await target.sizeBytes())
  const [sourceBuffer, targetBuffer] = [alignedBuffer(CHUNK_BYTES), alignedBuffer(CHUNK_BYTES)]
  for (let offset = 0; offset < sizeBytes; offset += CHUNK_BYTES) {
    signal.throwIfAborted()
    onProgress?.(Math.floor((100 * offset) / sizeBytes))
    const wanted = sourceBuffer.subarray(0, sizeBytes - offset)
    const found = targetBuffer.subarray(0, sizeBytes - offset)
    await Promise.all([source.read(wanted, offset), target.read(found, offset)])
    if (wanted.equals(found)) continue
    const pause =
      bytesPerSecond > 0 && sleep(clock, (1_000 * wanted.length) / bytesPerSecond, signal)
    await Promise.all([target.write(wanted, offset), pause])
  }
  await target.flush()
}
