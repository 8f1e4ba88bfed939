/**
 * Uploaded image files in the data directory, named by their SHA-256. A file gets that name only
 * when it is complete and verified; until then the upload can be resumed. Each tenant has its own
 * directory, so knowing a checksum gives no access to another owner's file.
 */
import { createHash, type Hash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'

/** Part of a file. */
export interface Chunk {
  /** Of the whole file. */
  readonly sizeBytes: number
  readonly offsetBytes: number
  readonly data: Uint8Array
}

/** A chunk of a file whose checksum is known. */
export interface Piece extends Chunk {
  readonly sha256: string
}

/** The state of an upload. */
export interface UploadProgress {
  readonly receivedBytes: number
  /** Empty until the file is complete. */
  readonly sha256: string
}

/** A complete or partial file. */
export interface StoredFile {
  /** Its checksum or upload ID. */
  readonly id: string
  readonly sizeBytes: number
}

/** The files of one owner. Each call raises INVALID_ARGUMENT for a malformed checksum or ID. */
export interface Uploads {
  /**
   * Accepts a chunk if it is the next one, and returns the next offset. Raises DATA_LOSS for a
   * checksum mismatch, RESOURCE_EXHAUSTED if there is no space for the file.
   */
  write(piece: Piece): Promise<number>
  /** Like `write`, for a file whose checksum is not known in advance. */
  writeById(uploadId: string, chunk: Chunk): Promise<UploadProgress>
  /** The piece of a whole file that begins there; undefined if there is no such file. */
  read(sha256: string, offsetBytes: number): Promise<Piece | undefined>
  has(sha256: string): Promise<boolean>
  /** Undefined unless the file is complete. */
  sizeOf(sha256: string): Promise<number | undefined>
  list(): Promise<readonly StoredFile[]>
  /** Removes a complete or partial file by its checksum or upload ID. */
  remove(id: string): Promise<void>
  /** Removes what was not written since then, in epoch milliseconds, but for `kept`. */
  sweep(before: number, kept: ReadonlySet<string>): Promise<void>
}

/** The administrator's files, and access to those of tenants. */
export interface UploadStore extends Uploads {
  /** By tenant UID, because a new tenant can reuse a name. Empty for the administrator. */
  of(owner: string): Uploads
  /** Everyone who may have files. */
  owners(): Promise<readonly string[]>
}

/** How long a file is kept after its last write if no image refers to it. */
export const UNUSED_FILE_MS: number = 24 * 3_600_000

const PIECE_BYTES = 2 ** 20
/** Space reserved for the store, which may be on the same disk. */
const KEPT_BYTES = 2 ** 32
const PART = '.part'
const TENANTS = 'tenants'
const SUM_DIGITS = 64
const ID_DIGITS = 32

/** The files below a directory, which is created for the first one. */
export function openUploads(directory: string, keptBytes = KEPT_BYTES): UploadStore {
  const opened = new Map([['', openDirectory(directory, keptBytes)]])

  function of(owner: string): Uploads {
    if (!/^[\da-f-]*$/.test(owner)) {
      throw new KeelsonError('INVALID_ARGUMENT', 'owner: is not a UID')
    }

    const files = opened.get(owner) ?? openDirectory(join(directory, TENANTS, owner), keptBytes)
    opened.set(owner, files)
    return files
  }

  return { ...of(''), of, owners: async () => ['', ...(await namesIn(join(directory, TENANTS)))] }
}

function openDirectory(directory: string, keptBytes: number): Uploads {
  const queue = createKeyedQueue(Number.POSITIVE_INFINITY)
  /** Hashing a large file after its last chunk would outlast the deadline of that call. */
  const hashes = new Map<string, Hash>()

  function pathOf(id: string, digits = SUM_DIGITS): string {
    if (id.length === digits && /^[\da-f]+$/.test(id)) return join(directory, id)

    const field = digits === SUM_DIGITS ? 'sha256' : 'upload_id'
    const problem = `"${id.slice(0, 80)}" is not ${digits} hexadecimal digits in lower case`
    throw new KeelsonError('INVALID_ARGUMENT', `${field}: ${problem}`)
  }

  async function drop(path: string): Promise<void> {
    hashes.delete(path)
    await rm(path, { force: true })
  }

  async function append(path: string, chunk: Chunk, expected?: string): Promise<UploadProgress> {
    const { data, offsetBytes, sizeBytes } = chunk
    if (sizeBytes === 0 || offsetBytes + data.length > sizeBytes) {
      const end = `the chunk ends at ${offsetBytes + data.length}`
      throw new KeelsonError('INVALID_ARGUMENT', `size_bytes is ${sizeBytes}, and ${end}`)
    }

    if (expected && (await sizeOf(path)) !== undefined) {
      return { receivedBytes: sizeBytes, sha256: expected }
    }

    const part = path + PART
    await mkdir(directory, { recursive: true, mode: 0o700 })

    let receivedBytes = (await sizeOf(part)) ?? 0
    await requireRoom(directory, keptBytes, sizeBytes - receivedBytes)

    await using file = await open(part, 'a', 0o600)
    const hash = hashes.get(part) ?? (await hashOf(part))

    // After a failed write, the hash no longer matches the file.
    hashes.delete(part)

    if (offsetBytes === receivedBytes) {
      await file.appendFile(data)
      hash.update(data)
      receivedBytes += data.length
    }

    if (receivedBytes < sizeBytes) {
      hashes.set(part, hash)
      return { receivedBytes, sha256: '' }
    }

    await file.sync()

    const sha256 = hash.digest('hex')
    if (expected && sha256 !== expected) {
      await drop(part)
      throw new KeelsonError('DATA_LOSS', `checksum mismatch: the uploaded file has ${sha256}`, {
        details: [`expected ${expected}`, 'if the file changed during the upload, upload it again'],
      })
    }

    await rename(part, pathOf(sha256))

    await using parent = await open(directory)
    await parent.sync()
    return { receivedBytes: sizeBytes, sha256 }
  }

  return {
    async write({ sha256, ...chunk }) {
      return (await queue.run(sha256, () => append(pathOf(sha256), chunk, sha256))).receivedBytes
    },
    writeById: (id, chunk) => queue.run(id, async () => append(pathOf(id, ID_DIGITS), chunk)),
    async read(sha256, offsetBytes) {
      const sizeBytes = await sizeOf(pathOf(sha256))
      if (sizeBytes === undefined) return undefined

      await using file = await open(pathOf(sha256))
      const buffer = Buffer.allocUnsafe(PIECE_BYTES)
      const { bytesRead } = await file.read(buffer, 0, PIECE_BYTES, offsetBytes)
      return { sha256, sizeBytes, offsetBytes, data: buffer.subarray(0, bytesRead) }
    },
    has: async (sha256) => (await sizeOf(pathOf(sha256))) !== undefined,
    sizeOf: async (sha256) => sizeOf(pathOf(sha256)),
    list: () => filesIn(directory),
    remove: (id) =>
      queue.run(id, async () => {
        const path = pathOf(id, id.length === ID_DIGITS ? ID_DIGITS : SUM_DIGITS)
        await drop(path)
        await drop(path + PART)
      }),
    async sweep(before, kept) {
      for (const { id, path, writtenAt } of await filesIn(directory)) {
        if (!kept.has(id) && writtenAt < before) await queue.run(id, () => drop(path))
      }
    },
  }
}

interface Entry extends StoredFile {
  readonly path: string
  readonly writtenAt: number
}

async function filesIn(directory: string): Promise<readonly Entry[]> {
  const entries = (await namesIn(directory)).map(async (name) => {
    const path = join(directory, name)
    const found = await stat(path).catch(() => undefined)
    if (!found?.isFile()) return []
    return { id: name.replace(PART, ''), path, sizeBytes: found.size, writtenAt: found.mtimeMs }
  })

  return (await Promise.all(entries)).flat()
}

function namesIn(directory: string): Promise<readonly string[]> {
  return readdir(directory).catch(() => [])
}

async function sizeOf(path: string): Promise<number | undefined> {
  return (await stat(path).catch(() => undefined))?.size
}

async function hashOf(path: string): Promise<Hash> {
  const hash = createHash('sha256')
  for await (const part of createReadStream(path)) hash.update(part)
  return hash
}

async function requireRoom(path: string, keptBytes: number, neededBytes: number): Promise<void> {
  const { bavail, bsize } = await statfs(path)
  const roomBytes = Math.max(0, bavail * bsize - keptBytes)
  if (neededBytes <= roomBytes) return

  const room = `only ${formatSize(roomBytes)} free above its reserve of ${formatSize(keptBytes)}`
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `the upload needs another ${formatSize(neededBytes)}, but the coordinator has ${room}`,
    { details: ['an administrator can free space, or import the image from a web server'] },
  )
}
