/** Decodes a stream-optimized VMDK as it arrives. */
import { inflateSync } from 'node:zlib'
import { KeelsonError } from '@keelson/shared/errors'

/** A part of the disk. All that no grain covers is zeros. */
export interface Grain {
  readonly offsetBytes: number
  readonly data: Buffer
}

const SECTOR_BYTES = 512
const MAX_GRAIN_BYTES = 2 ** 20
const COMPRESSED_WITH_MARKERS = 0x3_00_00
/** The offset of the grain directory in a file that ends with a footer and an end marker. */
const AT_END = -1n
const END_OF_STREAM = 0
const GRAIN_HEADER_BYTES = 12

/** Yields the grains in ascending order. DATA_LOSS for a stream that is damaged or cut short. */
export async function* decodeStreamVmdk(
  chunks: AsyncIterable<Buffer>,
  capacityBytes: number,
): AsyncGenerator<Grain> {
  const take = createTake(chunks[Symbol.asyncIterator]())

  async function need(lengthBytes: number): Promise<Buffer> {
    const data = await take(lengthBytes)
    return data.length === lengthBytes ? data : damaged('ends early')
  }

  async function skip(sectors: number): Promise<void> {
    for (let left = sectors * SECTOR_BYTES; left > 0; left -= MAX_GRAIN_BYTES) {
      await need(Math.min(left, MAX_GRAIN_BYTES))
    }
  }

  const header = await need(SECTOR_BYTES)
  const bytesAt = (position: number): number =>
    Number(header.readBigUInt64LE(position)) * SECTOR_BYTES

  const flags = header.readUInt32LE(8) & COMPRESSED_WITH_MARKERS
  const grainBytes = bytesAt(20)
  if (header.toString('latin1', 0, 4) !== 'KDMV' || flags !== COMPRESSED_WITH_MARKERS) {
    damaged('is no stream-optimized VMDK')
  }

  if (bytesAt(12) !== capacityBytes) damaged(`has ${bytesAt(12)} bytes, not ${capacityBytes}`)
  if (grainBytes === 0 || grainBytes > MAX_GRAIN_BYTES) damaged('has an invalid grain size')

  await skip(bytesAt(64) / SECTOR_BYTES - 1)

  for (let endBytes = 0; ;) {
    const first = await take(SECTOR_BYTES)
    if (first.length === 0 && header.readBigInt64LE(56) !== AT_END) return
    if (first.length < SECTOR_BYTES) damaged('ends early')

    const sector = Number(first.readBigUInt64LE())
    const storedBytes = first.readUInt32LE(8)
    if (storedBytes === 0) {
      if (first.readUInt32LE(12) === END_OF_STREAM) return

      // The marker of a table, which is not needed: each grain names its own place.
      await skip(sector)
      continue
    }

    // The caller has taken what it passed for zeros.
    const offsetBytes = sector * SECTOR_BYTES
    if (offsetBytes < endBytes || offsetBytes >= capacityBytes) damaged('has a grain out of order')
    if (storedBytes > 2 * grainBytes) damaged('has a grain that is too long')

    const sectors = Math.ceil((GRAIN_HEADER_BYTES + storedBytes) / SECTOR_BYTES)
    const stored = Buffer.concat([first, await need((sectors - 1) * SECTOR_BYTES)])
    const data = inflate(stored.subarray(GRAIN_HEADER_BYTES), grainBytes)
    endBytes = Math.min(offsetBytes + grainBytes, capacityBytes)
    if (data.length < endBytes - offsetBytes) damaged('has a grain that is too short')

    yield { offsetBytes, data: data.subarray(0, endBytes - offsetBytes) }
  }
}

function inflate(stored: Buffer, grainBytes: number): Buffer {
  try {
    return inflateSync(stored, { chunkSize: grainBytes + 64, maxOutputLength: grainBytes })
  } catch {
    return damaged('has a corrupt grain')
  }
}

function damaged(problem: string): never {
  throw new KeelsonError('DATA_LOSS', `the disk that vSphere has exported ${problem}`)
}

/** The result is shorter only at the end of the stream. */
function createTake(chunks: AsyncIterator<Buffer>): (lengthBytes: number) => Promise<Buffer> {
  let unread: Buffer = Buffer.alloc(0)

  return async (lengthBytes) => {
    const parts = [unread]
    for (let total = unread.length; total < lengthBytes;) {
      const { done, value } = await chunks.next()
      if (done) break

      parts.push(value)
      total += value.length
    }

    const joined = parts.length === 1 ? unread : Buffer.concat(parts)
    unread = joined.subarray(lengthBytes)
    return joined.subarray(0, lengthBytes)
  }
}
