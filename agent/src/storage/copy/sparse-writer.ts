/** Writes only the blocks that change, so that zeros take no space on a thin device. */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { alignedBuffer, type BlockDevice } from '../transfer/index.ts'

/** Calls may run concurrently if their ranges do not overlap. */
export interface SparseWriter {
  /** Returns the number of bytes that had to be written. */
  write(data: Buffer, offsetBytes: number): Promise<number>
  zero(offsetBytes: number, lengthBytes: number): Promise<void>
}

export interface SparseWriterOptions {
  readonly sizeBytes: number
  /** The device is known to read as zeros, which saves reading it. */
  readonly isBlank: boolean
  /** A write that would allocate more than this in total throws RESOURCE_EXHAUSTED. */
  readonly limitBytes?: number | undefined
}

interface Range {
  readonly start: number
  end: number
}

/** The smallest chunk of an LVM thin pool. */
const BLOCK_BYTES = 64 * 1024
/** The unit in which the writer remembers where the device may hold data. */
const REGION_BYTES = 2 ** 20

/**
 * Returns a function that counts the block at a device offset as allocated, and throws
 * RESOURCE_EXHAUSTED if the total would exceed `limitBytes`. A rewritten block counts only once.
 */
function createAllocationCounter(
  sizeBytes: number,
  limitBytes: number,
): (offsetBytes: number) => void {
  // One bit per block, set once the block has been counted toward `limitBytes`.
  const allocatedBlocks = new Uint8Array(Math.ceil(sizeBytes / BLOCK_BYTES / 8))
  let allocatedBytes = 0

  return (offsetBytes) => {
    const block = Math.floor(offsetBytes / BLOCK_BYTES)
    const index = Math.floor(block / 8)
    const bit = 1 << (block % 8)
    if (allocatedBlocks[index]! & bit) return

    if (allocatedBytes + BLOCK_BYTES > limitBytes) {
      throw new KeelsonError(
        'RESOURCE_EXHAUSTED',
        `the copy needs more than the ${formatSize(limitBytes)} of free space that the new pool can spare`,
      )
    }

    allocatedBlocks[index]! |= bit
    allocatedBytes += BLOCK_BYTES
  }
}

/**
 * Creates a writer that compares data with the device's content, and writes only the blocks that
 * differ, so that zeros take no space on a thin device. Nothing else may write to the device while
 * the writer is in use.
 */
export function createSparseWriter(
  device: Pick<BlockDevice, 'read' | 'write'>,
  { isBlank, limitBytes = Number.POSITIVE_INFINITY, sizeBytes }: SparseWriterOptions,
): SparseWriter {
  const zeros = Buffer.alloc(REGION_BYTES)

  // The device is read in large regions, and compared and written in smaller blocks. This has one
  // flag per region: 0 means that the region is known to be zeros, and need not be read.
  const mayHoldData = new Uint8Array(Math.ceil(sizeBytes / REGION_BYTES)).fill(isBlank ? 0 : 1)
  const countAllocation = createAllocationCounter(sizeBytes, limitBytes)
  const spareBuffers: Buffer[] = []

  /**
   * Compares `wanted` with `current`, the device's content at `offsetBytes`, block by block. Counts
   * the differing blocks toward the allocation limit, and returns their ranges within the buffers,
   * with adjacent blocks merged.
   */
  function allocateChanges(wanted: Buffer, current: Buffer, offsetBytes: number): readonly Range[] {
    const changes: Range[] = []
    for (const block of splitRange(offsetBytes, wanted.length, BLOCK_BYTES)) {
      const start = block.start - offsetBytes
      const end = block.end - offsetBytes
      if (wanted.compare(current, start, end, start, end) === 0) continue

      countAllocation(block.start)
      const last = changes.at(-1)
      if (last?.end === start) last.end = end
      else changes.push({ start, end })
    }

    return changes
  }

  /**
   * Writes the blocks of `wanted` that differ from the device's content, and returns the number of
   * bytes written. The data must lie within one region of `REGION_BYTES`.
   */
  async function writeInRegion(wanted: Buffer, offsetBytes: number): Promise<number> {
    const region = Math.floor(offsetBytes / REGION_BYTES)
    const buffer = spareBuffers.pop() ?? alignedBuffer(REGION_BYTES)

    // Read the current content, unless the region is known to be zeros. Simply skipping all zeros
    // would be wrong: a guest can zero a block whose old data has already been copied.
    let current: Buffer = zeros
    if (mayHoldData[region]) {
      current = buffer.subarray(0, wanted.length)
      await device.read(current, offsetBytes)
    }

    let writtenBytes = 0
    for (const { end, start } of allocateChanges(wanted, current, offsetBytes)) {
      // Flag the region before the write, because even a failed write may have changed the device.
      mayHoldData[region] = 1

      // Direct I/O needs aligned memory, so the data is written from `buffer`.
      writtenBytes += wanted.copy(buffer, start, start, end)
      await device.write(buffer.subarray(start, end), offsetBytes + start)
    }

    spareBuffers.push(buffer)
    return writtenBytes
  }

  return {
    async write(data, offsetBytes) {
      let writtenBytes = 0
      for (const { end, start } of splitRange(offsetBytes, data.length, REGION_BYTES)) {
        const part = data.subarray(start - offsetBytes, end - offsetBytes)
        writtenBytes += await writeInRegion(part, start)
      }

      return writtenBytes
    },

    async zero(offsetBytes, lengthBytes) {
      for (const { end, start } of splitRange(offsetBytes, lengthBytes, REGION_BYTES)) {
        const region = Math.floor(start / REGION_BYTES)
        if (!mayHoldData[region]) continue

        await writeInRegion(zeros.subarray(0, end - start), start)

        // Only a region that was zeroed in full is known to be blank.
        if (end - start === REGION_BYTES) mayHoldData[region] = 0
      }
    },
  }
}

/**
 * Splits a byte range at every multiple of `unitBytes`. For example, offset 3 and length 7 with a
 * unit of 4 yield [3, 4), [4, 8) and [8, 10).
 */
function* splitRange(
  offsetBytes: number,
  lengthBytes: number,
  unitBytes: number,
): Generator<Range> {
  const limit = offsetBytes + lengthBytes
  for (let start = offsetBytes; start < limit;) {
    const end = Math.min(limit, start - (start % unitBytes) + unitBytes)
    yield { start, end }
    start = end
  }
}
