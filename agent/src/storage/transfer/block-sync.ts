/**
 * Makes one device equal to another by sending only the blocks that differ.
 *
 *   source → target   the size of the data
 *   target → source   a segment's offset, and the SHA-256 of each of its blocks
 *   source → target   for each block: SAME, ZERO, or DATA and the block
 *
 * Neither side keeps state, so an interrupted copy resumes by comparing again. Equal pages are not
 * written: thin volumes stay thin, and consecutive snapshots share their common blocks.
 */
import { hash } from 'node:crypto'
import { KeelsonError } from '@keelson/shared/errors'
import type { CallOptions } from '../pools/index.ts'
import { alignedBuffer, type BlockDevice } from './block-device.ts'
import type { FrameStream } from './frames.ts'

const PAGE_BYTES = 4096
const BLOCK_BYTES = 64 * 1024
const SEGMENT_BYTES = 4 * 2 ** 20
const DIGEST_BYTES = 32
const NUMBER_BYTES = 8
/** Segments in flight, so that both disks and the network work at the same time. */
const WINDOW = 3

const SAME = 0
const ZERO = 1
const DATA = 2
const ZEROS = Buffer.alloc(SEGMENT_BYTES)

/** Answers the target's requests. Raises UNAVAILABLE when the target disconnects. */
export async function sendBlocks(
  frames: FrameStream,
  device: BlockDevice,
  sizeBytes: number,
): Promise<never> {
  const buffer = alignedBuffer(SEGMENT_BYTES)
  frames.send([encodeNumber(sizeBytes)])

  for (;;) {
    const request = await frames.receive()
    const offset = Number(request.readBigUInt64BE())
    if (offset >= sizeBytes) {
      throw new KeelsonError('OUT_OF_RANGE', `offset ${offset} is past the end, ${sizeBytes}`)
    }

    const segment = buffer.subarray(0, Math.min(SEGMENT_BYTES, sizeBytes - offset))
    await device.read(segment, offset)

    const digests = split(request.subarray(NUMBER_BYTES), DIGEST_BYTES)
    const reply = split(segment, BLOCK_BYTES).flatMap((block, index) => {
      if (digests[index]?.equals(digestOf(block))) return [Buffer.of(SAME)]
      return isZero(block) ? [Buffer.of(ZERO)] : [Buffer.of(DATA), block]
    })

    frames.send(reply)
  }
}

/** How the target fills its device. */
export interface ReceiveOptions extends CallOptions {
  /** Whether the source is writable, so that every segment must be verified again. */
  readonly isMutable: boolean
  readonly grow: (sizeBytes: number) => Promise<void>
  /** Frees a range if the device supports it. The range may hold anything afterwards. */
  readonly discard: (offsetBytes: number, lengthBytes: number) => Promise<void>
}

/** Copies, flushes, then reads back and compares. Raises DATA_LOSS if the devices still differ. */
export async function receiveBlocks(
  frames: FrameStream,
  device: BlockDevice,
  { discard, grow, isMutable, onProgress }: ReceiveOptions,
): Promise<void> {
  const totalBytes = Number((await frames.receive()).readBigUInt64BE())
  if ((await device.sizeBytes()) < totalBytes) await grow(totalBytes)

  const segmentCount = Math.ceil(totalBytes / SEGMENT_BYTES)
  const offsets = Array.from({ length: segmentCount }, (_, index) => index * SEGMENT_BYTES)
  const writtenOffsets: number[] = []
  const buffer = alignedBuffer(SEGMENT_BYTES)
  for await (const { local, offset, reply } of compareSegments(
    frames,
    device,
    offsets,
    totalBytes,
  )) {
    if (!isSame(reply, local)) {
      const sourceData = applyReply(reply, local, buffer)
      if (isZero(sourceData)) {
        await discard(offset, local.length)
        await device.read(local, offset)
      }

      await writeChangedPages(device, offset, local, sourceData)
      writtenOffsets.push(offset)
    }

    onProgress?.({ copiedBytes: offset + local.length, totalBytes })
  }

  await device.flush()

  const unverified = isMutable ? offsets : writtenOffsets
  for await (const { local, offset, reply } of compareSegments(
    frames,
    device,
    unverified,
    totalBytes,
  )) {
    if (!isSame(reply, local)) {
      throw new KeelsonError(
        'DATA_LOSS',
        `verification failed: the copy differs from its source after offset ${offset}`,
      )
    }

    const note = `verifying, ${Math.floor((100 * offset) / totalBytes)} %`
    onProgress?.({ copiedBytes: totalBytes, totalBytes, note })
  }
}

interface Segment {
  readonly offset: number
  /** The target's data. The buffer is reused for a later segment. */
  readonly local: Buffer
}

/** Yields each segment with the source's reply to its digests. */
async function* compareSegments(
  frames: FrameStream,
  device: BlockDevice,
  offsets: readonly number[],
  totalBytes: number,
): AsyncGenerator<Segment & { readonly reply: Buffer }> {
  const buffers = split(alignedBuffer(WINDOW * SEGMENT_BYTES), SEGMENT_BYTES)
  const inFlight: Segment[] = []
  for (const [index, offset] of offsets.entries()) {
    const local = buffers[index % WINDOW]!.subarray(0, Math.min(SEGMENT_BYTES, totalBytes - offset))
    await device.read(local, offset)
    frames.send([encodeNumber(offset), ...split(local, BLOCK_BYTES).map(digestOf)])
    inFlight.push({ offset, local })
    if (inFlight.length === WINDOW) yield { ...inFlight.shift()!, reply: await frames.receive() }
  }

  for (const segment of inFlight) yield { ...segment, reply: await frames.receive() }
}

function isSame(reply: Buffer, local: Buffer): boolean {
  const blocks = Math.ceil(local.length / BLOCK_BYTES)
  return reply.length === blocks && reply.every((tag) => tag === SAME)
}

/** Builds the source's version of a segment in `buffer`. */
function applyReply(reply: Buffer, local: Buffer, buffer: Buffer): Buffer {
  const sourceData = buffer.subarray(0, local.copy(buffer))
  let position = 0
  for (const block of split(sourceData, BLOCK_BYTES)) {
    const tag = reply.readUInt8(position++)
    if (tag === ZERO) block.fill(0)
    if (tag === DATA) position += reply.copy(block, 0, position, position + block.length)
  }

  return sourceData
}

async function writeChangedPages(
  device: BlockDevice,
  offset: number,
  local: Buffer,
  sourceData: Buffer,
): Promise<void> {
  const differs = (at: number) =>
    at < local.length && local.compare(sourceData, at, at + PAGE_BYTES, at, at + PAGE_BYTES) !== 0

  for (let end = 0; end < local.length; end += PAGE_BYTES) {
    const start = end
    while (differs(end)) end += PAGE_BYTES
    if (end > start) await device.write(sourceData.subarray(start, end), offset + start)
  }
}

/** Most blocks of a thin volume are zeros, which are much faster to detect than to hash. */
function digestOf(block: Buffer): Buffer {
  return isZero(block) ? ZEROS.subarray(0, DIGEST_BYTES) : hash('sha256', block, 'buffer')
}

function isZero(data: Buffer): boolean {
  return data.equals(ZEROS.subarray(0, data.length))
}

function split(data: Buffer, partBytes: number): Buffer[] {
  return Array.from({ length: Math.ceil(data.length / partBytes) }, (_, index) =>
    data.subarray(index * partBytes, (index + 1) * partBytes),
  )
}

function encodeNumber(value: number): Buffer {
  const buffer = Buffer.alloc(NUMBER_BYTES)
  buffer.writeBigUInt64BE(BigInt(value))
  return buffer
}
