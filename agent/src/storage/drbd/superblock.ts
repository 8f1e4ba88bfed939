/**
 * Parses the superblock of DRBD's internal metadata. drbdmeta cannot do that while the device is
 * attached, and needs to be told the format. Pure.
 */
import type { DataGeneration } from '@keelson/shared/model'
import { dataBytes } from './metadata-size.ts'

/** The superblock fills the last whole block of this size. */
export const SUPERBLOCK_BYTES = 4096

/** What the metadata says about the data before it. */
export interface Superblock {
  readonly dataBytes: number
  readonly generation: DataGeneration
}

/** Offsets in `struct meta_data_on_disk`, which are the same in DRBD 8.4 and 9. */
const AT = { sectors: 0, current: 8, flags: 56, magic: 60 } as const
/** The second value marks an activity log that is not clean. */
const MAGICS_8: readonly number[] = [0x8374026b, 0x8374026c]
const MAGIC_9 = 0x8374026d
const FLAGS = { consistent: 1, primary: 2, wasUpToDate: 16, crashedPrimary: 64 } as const

/** DRBD 8.4 has one bitmap UUID and two history UUIDs. */
const ANCESTORS_8: readonly number[] = [16, 24, 32]
/** DRBD 9 has 32 peers of 32 bytes, each beginning with its bitmap UUID, and 32 history UUIDs. */
const PEERS_9 = Array.from({ length: 32 }, (_, index) => 112 + 32 * index)
const HISTORY_9 = Array.from({ length: 32 }, (_, index) => 1136 + 8 * index)
/** Within a peer. It is -1 for a node ID that has no replica. */
const BITMAP_INDEX = 20

/** Undefined if `block`, from the end of a device of `deviceBytes`, is no superblock. */
export function parseSuperblock(block: Buffer, deviceBytes: number): Superblock | undefined {
  const magic = block.readUInt32BE(AT.magic)
  const isVersion9 = magic === MAGIC_9
  if (!isVersion9 && !MAGICS_8.includes(magic)) return undefined

  // The lowest bit is the role in which the UUID was written.
  const uuidAt = (offset: number): bigint => block.readBigUInt64BE(offset) & ~1n
  const format = (uuid: bigint): string => uuid.toString(16).toUpperCase().padStart(16, '0')
  const current = uuidAt(AT.current)
  const ancestors = (isVersion9 ? [...PEERS_9, ...HISTORY_9] : ANCESTORS_8).map(uuidAt)
  const peers = PEERS_9.filter((offset) => block.readInt32BE(offset + BITMAP_INDEX) >= 0)
  const has = (flag: number): boolean => (block.readUInt32BE(AT.flags) & flag) !== 0

  // The size is recorded when the device is first attached, and may be less than would fit.
  const usableBytes = dataBytes(isVersion9 ? 'Full' : 'TwoReplicas', deviceBytes)
  const recordedBytes = Number(block.readBigUInt64BE(AT.sectors)) * 512
  return {
    dataBytes: Math.min(recordedBytes || usableBytes, usableBytes),
    generation: {
      current: format(current),
      ancestors: [...new Set(ancestors)]
        .filter((uuid) => uuid !== 0n && uuid !== current)
        .map(format),
      consistent: has(FLAGS.consistent),
      outdated: has(FLAGS.consistent) && !has(FLAGS.wasUpToDate),
      wasPrimary: has(FLAGS.primary | FLAGS.crashedPrimary),
      replicas: isVersion9 ? peers.length + 1 : 2,
    },
  }
}
