/**
 * Finds the blobs of a repository by their ID. A terabyte has over a million, so they are kept in
 * buffers, at about 56 bytes each.
 */

/** The content of an index file. */
export interface IndexFile {
  readonly packs:
    | readonly {
        readonly id: string
        readonly blobs: readonly {
          readonly id: string
          readonly offset: number
          readonly length: number
          readonly uncompressed_length?: number
        }[]
      }[]
    | null
}

/** One copy of a blob. */
export interface BlobLocation {
  readonly id: Buffer
  readonly pack: string
  readonly offsetBytes: number
  /** As it is stored. */
  readonly lengthBytes: number
  /** 0 if it is not compressed. */
  readonly uncompressedBytes: number
}

/** Entries are numbered from 1. */
export interface BlobIndex {
  /** The entries of all copies of a blob. */
  find(id: Buffer): number[]
  at(entry: number): BlobLocation
}

/** Collects index files, and then builds the table. */
export interface BlobIndexBuilder {
  add(file: IndexFile): void
  build(): BlobIndex
}

const ID_BYTES = 32
/** The ID, and 32 bits each for the pack's number, the offset and the two lengths. */
const ENTRY_BYTES = ID_BYTES + 16
const ENTRIES_PER_CHUNK = 16_384

export function createIndexBuilder(): BlobIndexBuilder {
  const packs: string[] = []
  const chunks: Buffer[] = []
  let count = 0

  function recordOf(entry: number): Buffer {
    const chunk = Math.floor(entry / ENTRIES_PER_CHUNK)
    const start = (entry % ENTRIES_PER_CHUNK) * ENTRY_BYTES
    chunks[chunk] ??= Buffer.alloc(ENTRIES_PER_CHUNK * ENTRY_BYTES)
    return chunks[chunk].subarray(start, start + ENTRY_BYTES)
  }

  function at(entry: number): BlobLocation {
    const record = recordOf(entry)
    const field = (index: number): number => record.readUInt32LE(ID_BYTES + 4 * index)
    return {
      id: record.subarray(0, ID_BYTES),
      pack: packs[field(0)]!,
      offsetBytes: field(1),
      lengthBytes: field(2),
      uncompressedBytes: field(3),
    }
  }

  return {
    add(file) {
      for (const { blobs, id: pack } of file.packs ?? []) {
        packs.push(pack)

        for (const { id, length, offset, uncompressed_length: plain = 0 } of blobs) {
          const record = recordOf(++count)
          record.write(id, 'hex')

          for (const [index, value] of [packs.length - 1, offset, length, plain].entries()) {
            record.writeUInt32LE(value, ID_BYTES + 4 * index)
          }
        }
      }
    },
    build() {
      // IDs are hashes, so their first bytes spread evenly. A taken slot passes on to the next.
      const slots = new Uint32Array(2 * count + 1)
      const firstSlot = (id: Buffer): number => id.readUInt32LE() % slots.length
      const nextSlot = (slot: number): number => (slot + 1) % slots.length

      for (let entry = 1; entry <= count; entry++) {
        let slot = firstSlot(recordOf(entry))
        while (slots[slot] !== 0) slot = nextSlot(slot)
        slots[slot] = entry
      }

      function find(id: Buffer): number[] {
        const entries: number[] = []
        for (let slot = firstSlot(id); slots[slot] !== 0; slot = nextSlot(slot)) {
          if (id.compare(recordOf(slots[slot]!), 0, ID_BYTES) === 0) entries.push(slots[slot]!)
        }

        return entries
      }

      return { find, at }
    },
  }
}
