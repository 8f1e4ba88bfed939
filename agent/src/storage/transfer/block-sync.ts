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

/**
 * Runs the source side of a device copy. Each request from the target has a segment's offset and a
 * digest of each of its blocks. The reply tags each block as SAME, ZERO, or DATA followed by the
 * content. Never returns: it throws UNAVAILABLE when the target disconnects.
 */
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
  /** Awaited after each segment, with the bytes that it took on the network. */
  readonly pace?: ((receivedBytes: number) => Promise<void>) | undefined
}

/**
 * Runs the target side of a device copy: writes the segments that differ from the source, flushes,
 * then reads back and compares. Throws DATA_LOSS if the devices still differ.
 */
export async function receiveBlocks(
  frames: FrameStream,
  device: BlockDevice,
  { discard, grow, isMutable, onProgress, pace }: ReceiveOptions,
): Promise<void> {
  const totalBytes = Number((await frames.receive()).readBigUInt64BE())
  if ((await device.sizeBytes()) < totalBytes) await grow(totalBytes)

  const segmentCount = Math.ceil(totalBytes / SEGMENT_BYTES)
  const offsets = Array.from({ length: segmentCount }, (_, index) => index * SEGMENT_BYTES)
  const writtenOffsets: number[] = []
  const buffer = alignedBuffer(SEGMENT_BYTES)

  // First pass: copy. `local` is this device's data, and `reply` says how the source's differs.
  const segmentsToCopy = compareSegments(frames, device, offsets, totalBytes)
  for await (const { local, offset, reply } of segmentsToCopy) {
    if (!isSame(reply, local)) {
      const sourceData = applyReply(reply, local, buffer)
      if (isZero(sourceData)) {
        // A discard need not leave zeros, so reread the range. Any other data is overwritten below.
        await discard(offset, local.length)
        await device.read(local, offset)
      }

      await writeChangedPages(device, offset, local, sourceData)
      writtenOffsets.push(offset)
    }

    onProgress?.({ copiedBytes: offset + local.length, totalBytes })
    await pace?.(reply.length)
  }

  await device.flush()

  // Second pass: verify the written segments, or all segments if the source could have changed.
  const offsetsToVerify = isMutable ? offsets : writtenOffsets
  const segmentsToVerify = compareSegments(frames, device, offsetsToVerify, totalBytes)
  for await (const { local, offset, reply } of segmentsToVerify) {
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

/**
 * Reads the local segment at each offset, sends its block digests to the source, and yields the
 * segment with the source's reply. Up to `WINDOW` requests are in flight, each with a reused
 * buffer.
 */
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

    // Replies arrive in request order, so the next reply belongs to the oldest request.
    if (inFlight.length === WINDOW) {
      const oldestSegment = inFlight.shift()!
      yield { ...oldestSegment, reply: await frames.receive() }
    }
  }

  for (const segment of inFlight) yield { ...segment, reply: await frames.receive() }
}

/** Whether the source's reply tags every block of the local segment as SAME. */
function isSame(reply: Buffer, local: Buffer): boolean {
  const blocks = Math.ceil(local.length / BLOCK_BYTES)
  return reply.length === blocks && reply.every((tag) => tag === SAME)
}

/**
 * Rebuilds the source's version of a segment in `buffer`, starting from a copy of the local data.
 * The reply has one tag per block: SAME, ZERO, or DATA followed by the block's content.
 */
function applyReply(reply: Buffer, local: Buffer, buffer: Buffer): Buffer {
  const segmentBytes = local.copy(buffer)
  const sourceData = buffer.subarray(0, segmentBytes)

  let replyOffset = 0
  for (const block of split(sourceData, BLOCK_BYTES)) {
    const tag = reply.readUInt8(replyOffset++)
    if (tag === ZERO) block.fill(0)

    if (tag === DATA) {
      const copiedBytes = reply.copy(block, 0, replyOffset, replyOffset + block.length)
      replyOffset += copiedBytes
    }
  }

  return sourceData
}

/**
 * Writes the pages of `sourceData` that differ from `local`, the device's current data at `offset`.
 * Each run of adjacent changed pages takes one write.
 */
async function writeChangedPages(
  device: BlockDevice,
  offset: number,
  local: Buffer,
  sourceData: Buffer,
): Promise<void> {
  const pageDiffersAt = (at: number) =>
    at < local.length && local.compare(sourceData, at, at + PAGE_BYTES, at, at + PAGE_BYTES) !== 0

  let runStart = 0
  while (runStart < local.length) {
    let runEnd = runStart
    while (pageDiffersAt(runEnd)) runEnd += PAGE_BYTES

    if (runEnd > runStart) {
      await device.write(sourceData.subarray(runStart, runEnd), offset + runStart)
    }

    // The page that ended the run is unchanged, so continue after it.
    runStart = runEnd + PAGE_BYTES
  }
}

/**
 * The SHA-256 of a block, or an all-zero digest for a block of zeros. Most blocks of a thin volume
 * are zeros, which are much faster to detect than to hash.
 */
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
