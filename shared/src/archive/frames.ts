/**
 * Splits an archive's log into frames. A frame has a plain header, which tells a keeper where its
 * log ends, and an encrypted body. The checksum only finds torn writes; the body's authentication
 * tag also covers the header.
 */
import { crc32 } from 'node:zlib'
import type { SealedPosition } from '../model/index.ts'

/** A state in the log. */
export interface LogMark extends SealedPosition {
  /** Of the store. A restore keeps the position, but may edit records, and changes the revision. */
  readonly revision: number
}

/** What every release puts in a header. */
export interface FrameHeader {
  readonly version: number
  /** The state after this frame. All parts of a checkpoint have the same. */
  readonly end: LogMark
  /** The state before the frame's transactions; absent in a checkpoint. */
  readonly after?: LogMark
}

/** A frame whose checksum holds. */
export interface Frame {
  readonly offsetBytes: number
  /** JSON of a `FrameHeader`. */
  readonly header: Buffer
  readonly body: Buffer
}

/** The frames at the start of a log. */
export interface FrameScan {
  readonly frames: readonly Frame[]
  /** Their length. Anything after it is torn or damaged. */
  readonly soundBytes: number
}

const MAGIC = Buffer.from('KLOG')
const [CHECKSUM_AT, HEADER_LENGTH_AT, BODY_LENGTH_AT, PREFIX_BYTES] = [4, 8, 12, 16]

/** The bytes of a frame. */
export function encodeFrame(header: Buffer, body: Buffer): Buffer {
  const frame = Buffer.concat([MAGIC, Buffer.alloc(PREFIX_BYTES - MAGIC.length), header, body])
  frame.writeUInt32BE(header.length, HEADER_LENGTH_AT)
  frame.writeUInt32BE(body.length, BODY_LENGTH_AT)
  frame.writeUInt32BE(crc32(frame.subarray(HEADER_LENGTH_AT)), CHECKSUM_AT)
  return frame
}

/** Reads frames up to the first that is incomplete or fails its checksum. */
export function scanFrames(log: Uint8Array): FrameScan {
  const bytes = asBuffer(log)
  const frames: Frame[] = []
  let soundBytes = 0
  for (let frame = frameAt(bytes, 0); frame; frame = frameAt(bytes, soundBytes)) {
    frames.push(frame)
    soundBytes += PREFIX_BYTES + frame.header.length + frame.body.length
  }

  return { frames, soundBytes }
}

/** Whether a sound frame follows an offset. A power cut tears only the last one. */
export function hasFrameAfter(log: Uint8Array, offsetBytes: number): boolean {
  const bytes = asBuffer(log)
  for (let at = bytes.indexOf(MAGIC, offsetBytes); at >= 0; at = bytes.indexOf(MAGIC, at + 1)) {
    if (frameAt(bytes, at)) return true
  }

  return false
}

/** The header, which nothing has authenticated yet; undefined if it is not one. */
export function parseFrameHeader(frame: Frame): FrameHeader | undefined {
  try {
    const header: FrameHeader = JSON.parse(frame.header.toString())
    const { revision, seal, sequence, term } = header.end
    const hasNumbers = [header.version, revision, sequence].every(isCount)
    return hasNumbers && typeof term === 'string' && typeof seal === 'string' ? header : undefined
  } catch {
    return undefined
  }
}

/** Whether a frame's transactions continue a log that ends at `end`, without a gap. */
export function continuesLog({ after, end: next }: FrameHeader, end: LogMark): boolean {
  if (!after || next.revision <= end.revision) return false

  if (after.revision === end.revision) {
    return after.term === end.term && after.sequence === end.sequence
  }

  // A checkpoint can lie within a frame of its term. Writing a record again does no harm.
  return after.revision < end.revision && next.term === end.term
}

function frameAt(bytes: Buffer, offsetBytes: number): Frame | undefined {
  const headerAt = offsetBytes + PREFIX_BYTES
  if (headerAt > bytes.length) return undefined
  if (bytes.readUInt32BE(offsetBytes) !== MAGIC.readUInt32BE()) return undefined

  const bodyAt = headerAt + bytes.readUInt32BE(offsetBytes + HEADER_LENGTH_AT)
  const endAt = bodyAt + bytes.readUInt32BE(offsetBytes + BODY_LENGTH_AT)
  if (endAt > bytes.length) return undefined

  const checksum = crc32(bytes.subarray(offsetBytes + HEADER_LENGTH_AT, endAt))
  if (checksum !== bytes.readUInt32BE(offsetBytes + CHECKSUM_AT)) return undefined

  const [header, body] = [bytes.subarray(headerAt, bodyAt), bytes.subarray(bodyAt, endAt)]
  return { offsetBytes, header, body }
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0
}
