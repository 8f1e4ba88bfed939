/** Gives random access to the file of a snapshot, which restic stores as a list of blobs. */
import { damagedData } from '../errors.ts'
import { type BlobStore, plainBytesOf } from './blobs.ts'

/** A part of a file, and the buffer that receives it. */
export interface FileRead {
  readonly fileOffsetBytes: number
  readonly data: Buffer
}

/** A stored file. */
export interface StoredFile {
  readonly sizeBytes: number
  /** Fills the buffers. It fetches each blob once, and holds them all meanwhile. */
  read(parts: readonly FileRead[]): Promise<void>
}

const CONTENT = '"content":['
/** An ID in hexadecimal, with its quotes and the comma. */
const LISTED_ID_BYTES = 67

/** Opens the only file in a tree. Throws a Damaged error if the index lacks one of its blobs. */
export async function openFile(store: BlobStore, tree: string): Promise<StoredFile> {
  const [json] = await store.load([entryOf(store, tree)])
  const entries = listedBlobs(store, json!)

  const starts = new Float64Array(entries.length + 1)
  for (const [position, entry] of entries.entries()) {
    starts[position + 1] = starts[position]! + plainBytesOf(store.index.at(entry))
  }

  const sizeBytes = starts.at(-1)!

  /** The positions of the blobs that a part overlaps. */
  function blobsOf({ data, fileOffsetBytes }: FileRead): number[] {
    const endBytes = fileOffsetBytes + data.length
    if (endBytes > sizeBytes) throw damagedData('a stored file is truncated')

    const positions: number[] = []
    for (let at = lastAtOrBefore(starts, fileOffsetBytes); starts[at]! < endBytes; at++) {
      positions.push(at)
    }

    return positions
  }

  return {
    sizeBytes,
    async read(parts) {
      const copies = parts.flatMap((part) => blobsOf(part).map((at) => ({ part, at })))
      const blobs = await store.load(copies.map(({ at }) => entries[at]!))

      for (const [index, { at, part }] of copies.entries()) {
        const shiftBytes = starts[at]! - part.fileOffsetBytes
        blobs[index]!.copy(part.data, Math.max(0, shiftBytes), Math.max(0, -shiftBytes))
      }
    },
  }
}

function entryOf({ index }: BlobStore, id: string): number {
  const [entry] = index.find(Buffer.from(id, 'hex'))
  if (entry === undefined) throw damagedData(`blob ${id.slice(0, 8)} is not in the index`)
  return entry
}

/** The tree of a large disk is longer than any string, so its list is read in place. */
function listedBlobs(store: BlobStore, json: Buffer): Uint32Array {
  const found = json.indexOf(CONTENT)
  if (found < 0) return new Uint32Array()

  const start = found + CONTENT.length
  const count = Math.ceil((json.indexOf(']', start) - start) / LISTED_ID_BYTES)
  return new Uint32Array(count).map((_, position) => {
    const at = start + position * LISTED_ID_BYTES + 1
    return entryOf(store, json.toString('latin1', at, at + 64))
  })
}

function lastAtOrBefore(sorted: Float64Array, value: number): number {
  let [low, high] = [0, sorted.length - 1]
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (sorted[middle]! <= value) low = middle
    else high = middle - 1
  }

  return low
}
