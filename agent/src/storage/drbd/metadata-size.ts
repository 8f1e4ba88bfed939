/**
 * Computes the size of DRBD's internal metadata: a superblock, the activity log, and one bitmap bit
 * per 4 KiB and peer. Pure.
 */
import { alignUp } from '@keelson/shared/model'
import { type ProfileKind, peerSlots } from './versions.ts'

const BLOCK_BYTES = 4096
const SUPERBLOCK_BYTES = BLOCK_BYTES
const ACTIVITY_LOG_BYTES = 32 * 1024
const BYTES_PER_BITMAP_BYTE = 8 * BLOCK_BYTES
const BITMAP_WORD_BYTES = 8

/** Bytes of metadata on a backing device of `grossBytes`. */
export function metadataBytes(kind: ProfileKind, grossBytes: number): number {
  const bitmapBytesPerPeer = alignUp(
    Math.ceil(grossBytes / BYTES_PER_BITMAP_BYTE),
    BITMAP_WORD_BYTES,
  )

  const bitmapBytes = alignUp(bitmapBytesPerPeer * peerSlots(kind), BLOCK_BYTES)
  return bitmapBytes + ACTIVITY_LOG_BYTES + SUPERBLOCK_BYTES
}

/** Bytes that a backing device of `grossBytes` leaves for data. */
export function dataBytes(kind: ProfileKind, grossBytes: number): number {
  const usable = grossBytes - (grossBytes % BLOCK_BYTES)
  return usable - metadataBytes(kind, grossBytes)
}

/** The smallest backing device that leaves `sizeBytes` for data. */
export function backingBytes(kind: ProfileKind, sizeBytes: number): number {
  const net = alignUp(sizeBytes, BLOCK_BYTES)
  let gross = net

  // The bitmap also covers the metadata itself, so iterate until the size converges.
  while (dataBytes(kind, gross) < net) gross = net + metadataBytes(kind, gross)
  return gross
}
