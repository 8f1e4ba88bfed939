/** The parts of the qcow2 specification that the writer and reader share. */

/** "QFI\xfb". */
export const MAGIC = 0x51_46_49_fb

/** Length of a version 3 header without extensions. */
export const HEADER_BYTES = 104

/** Byte offsets of header fields. */
export const HEADER_OFFSETS = {
  magic: 0,
  version: 4,
  backingFileOffset: 8,
  backingFileLength: 16,
  clusterBits: 20,
  size: 24,
  l1Entries: 36,
  l1Offset: 40,
  refcountTableOffset: 48,
  refcountTableClusters: 56,
  incompatibleFeatures: 72,
  refcountOrder: 96,
  headerLength: 100,
} as const

/** Length of an entry in the L1, L2 and refcount tables. */
export const ENTRY_BYTES = 8

/** The L2 entry of a cluster that reads as zeros. */
export const ZERO_ENTRY = 1n

/** The L1 or L2 entry of an uncompressed cluster with a refcount of 1. */
export function encodeTableEntry(fileOffset: number): bigint {
  return (1n << 63n) | BigInt(fileOffset)
}
