/** Defines the item that lets a node write imported data to a volume, and the limits of a write. */
import * as v from 'valibot'

/** The limits of `ImportChunk`. */
export const IMPORT_CHUNK = {
  alignmentBytes: 4096,
  maxDataBytes: 2 ** 21,
  maxLengthBytes: 2 ** 26,
  /** A range is hashed in pieces of this size. */
  pieceBytes: 2 ** 20,
} as const

/** The item "volumeImport" has its volume's UID. It is Absent once the last write has ended. */
export const volumeImport = {
  noun: 'volume import',
  spec: v.object({ session: v.optional(v.string()) }),
  status: v.object({}),
} as const
