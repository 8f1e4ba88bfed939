/**
 * Fetches blobs, with one request for neighbors in a pack, and verifies each by its MAC and its
 * SHA-256. Decompression and hashing run on the I/O threads, and therefore on several cores.
 */
import { subtle } from 'node:crypto'
import { promisify } from 'node:util'
import { constants, zstdDecompress } from 'node:zlib'
import { type BackupError, damagedData, isFailure } from '../errors.ts'
import type { Backend } from './backend.ts'
import type { BlobIndex, BlobLocation } from './blob-index.ts'
import { decrypt, type Key, OVERHEAD_BYTES } from './crypto.ts'

/** The blobs of a repository, by their entries in its index. */
export interface BlobStore {
  readonly index: BlobIndex
  /** The plaintexts, in the order of the entries. They are shared, and must not be changed. */
  load(entries: readonly number[]): Promise<Buffer[]>
}

/** A second request costs about as much as this many bytes that nobody needs. */
const MAX_GAP_BYTES = 256 * 1024
/** Holds the blobs that consecutive reads share, and the one that all runs of zeros become. */
const CACHE_BYTES = 32 * 2 ** 20

/** Decompresses on an I/O thread. */
export const decompress: (data: Buffer, options?: object) => Promise<Buffer> =
  promisify(zstdDecompress)

/** The length of a blob's plaintext. */
export function plainBytesOf({ lengthBytes, uncompressedBytes }: BlobLocation): number {
  return uncompressedBytes || lengthBytes - OVERHEAD_BYTES
}

export function createBlobStore(backend: Backend, key: Key, index: BlobIndex): BlobStore {
  /** The least recently used comes first. */
  const cache = new Map<number, Promise<Buffer>>()
  let cachedBytes = 0

  /** Starts one request for blobs that follow each other in a pack. */
  function fetchRun(run: readonly BlobLocation[]): Promise<Buffer>[] {
    const { offsetBytes, pack } = run[0]!
    const lengthBytes = Math.max(...run.map(endOf)) - offsetBytes
    const fetched = backend.read(`data/${pack.slice(0, 2)}/${pack}`, { offsetBytes, lengthBytes })

    return run.map(async (blob) => {
      const data = await fetched
      if (!data) throw damagedBlob(blob, 'its pack does not exist')

      return decode(
        key,
        blob,
        data.subarray(blob.offsetBytes - offsetBytes, endOf(blob) - offsetBytes),
      )
    })
  }

  /** A repair can leave a blob in two packs, of which the index still lists the damaged one. */
  async function fromOtherCopy(entry: number, error: unknown): Promise<Buffer> {
    if (!isFailure(error, 'Damaged')) throw error

    for (const other of index.find(index.at(entry).id).filter((one) => one !== entry)) {
      const data = await fetchRun([index.at(other)])[0]!.catch(() => undefined)
      if (data) return data
    }

    throw error
  }

  function remember(entry: number, blob: Promise<Buffer>): void {
    forget(entry)
    cache.set(entry, blob)
    cachedBytes += plainBytesOf(index.at(entry))

    for (const oldest of cache.keys()) {
      if (cachedBytes <= CACHE_BYTES) break

      forget(oldest)
    }
  }

  function forget(entry: number): void {
    if (cache.delete(entry)) cachedBytes -= plainBytesOf(index.at(entry))
  }

  return {
    index,
    load(entries) {
      const blobs = new Map(entries.map((entry) => [entry, cache.get(entry)]))
      const missing = [...blobs.keys()]
        .filter((entry) => !blobs.get(entry))
        .map((entry) => ({ ...index.at(entry), entry }))

      for (const run of groupByRequest(missing)) {
        for (const [position, fetched] of fetchRun(run).entries()) {
          const { entry } = run[position]!
          const blob = fetched.catch((error) => fromOtherCopy(entry, error))
          blob.catch(() => forget(entry))
          blobs.set(entry, blob)
        }
      }

      for (const [entry, blob] of blobs) remember(entry, blob!)
      return Promise.all(entries.map((entry) => blobs.get(entry)!))
    },
  }
}

function endOf({ lengthBytes, offsetBytes }: BlobLocation): number {
  return offsetBytes + lengthBytes
}

function groupByRequest<Blob extends BlobLocation>(blobs: readonly Blob[]): Blob[][] {
  const runs: Blob[][] = []
  for (const inPack of Map.groupBy(blobs, ({ pack }) => pack).values()) {
    let endBytes = -Infinity
    for (const blob of inPack.sort((a, b) => a.offsetBytes - b.offsetBytes)) {
      if (blob.offsetBytes - endBytes > MAX_GAP_BYTES) runs.push([])

      runs.at(-1)!.push(blob)
      endBytes = endOf(blob)
    }
  }

  return runs
}

async function decode(key: Key, blob: BlobLocation, sealed: Buffer): Promise<Buffer> {
  if (sealed.length < blob.lengthBytes) throw damagedBlob(blob, 'its pack is too short')

  const stored = decrypt(key, sealed)
  if (!stored) throw damagedBlob(blob, 'its MAC is wrong')

  // An output buffer with room to spare takes one pass on the thread.
  const { uncompressedBytes } = blob
  const chunkSize = uncompressedBytes + constants.Z_MIN_CHUNK
  const plain = uncompressedBytes
    ? await decompress(stored, { chunkSize, maxOutputLength: uncompressedBytes }).catch(() => {
        throw damagedBlob(blob, 'it cannot be decompressed')
      })
    : stored

  const sha256 = Buffer.from(await subtle.digest('SHA-256', plain as Buffer<ArrayBuffer>))
  if (!sha256.equals(blob.id) || plain.length !== plainBytesOf(blob)) {
    throw damagedBlob(blob, 'its checksum is wrong')
  }

  return plain
}

function damagedBlob({ id, pack }: BlobLocation, problem: string): BackupError {
  return damagedData(`blob ${id.toString('hex', 0, 4)} in pack ${pack.slice(0, 8)}: ${problem}`)
}
