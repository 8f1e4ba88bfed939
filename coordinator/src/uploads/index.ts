/**
 * Files of images that users have sent, in the data directory and called by their SHA-256. A file
 * has that name only when it is whole and checked; until then it can be continued.
 */
import { createHash } from 'node:crypto'
import { createReadStream } from 'node:fs'
import { mkdir, open, readdir, rename, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'

/** A piece of a file. */
export interface Piece {
  readonly sha256: string
  /** Of the whole file. */
  readonly sizeBytes: number
  readonly offsetBytes: number
  readonly data: Uint8Array
}

/** The files. Each call raises INVALID_ARGUMENT for what is no SHA-256. */
export interface Uploads {
  /**
   * Takes a piece if it is the next one, and says where the next begins. Raises DATA_LOSS for a
   * file with another checksum, RESOURCE_EXHAUSTED for one that there is no room for.
   */
  write(piece: Piece): Promise<number>
  /** The piece of a whole file that begins there; undefined if there is no such file. */
  read(sha256: string, offsetBytes: number): Promise<Piece | undefined>
  has(sha256: string): Promise<boolean>
  remove(sha256: string): Promise<void>
  /** Removes what was not written since then, in epoch milliseconds, but for `kept`. */
  sweep(before: number, kept: ReadonlySet<string>): Promise<void>
}

const PIECE_BYTES = 2 ** 20
/** Room that stays for the store, which may be on the same disk. */
const KEPT_BYTES = 2 ** 32
const PART = '.part'

/** The files in a directory, which is made for the first one. */
export function openUploads(directory: string, keptBytes = KEPT_BYTES): Uploads {
  const queue = createKeyedQueue(Number.POSITIVE_INFINITY)

  function pathOf(sha256: string): string {
    if (/^[\da-f]{64}$/.test(sha256)) return join(directory, sha256)
    const problem = `"${sha256.slice(0, 80)}" is not 64 hexadecimal digits in lower case`
    throw new KeelsonError('INVALID_ARGUMENT', `sha256: ${problem}`)
  }

  async function requireRoom(neededBytes: number): Promise<void> {
    const { bavail, bsize } = await statfs(directory)
    const roomBytes = Math.max(0, bavail * bsize - keptBytes)
    if (neededBytes <= roomBytes) return
    const room = `only ${formatSize(roomBytes)} free above its reserve of ${formatSize(keptBytes)}`
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `the upload needs another ${formatSize(neededBytes)}, but the coordinator has ${room}`,
      { details: ['serve the image from a web server instead: --from http://…'] },
    )
  }

  async function write({ data, offsetBytes, sha256, sizeBytes }: Piece): Promise<number> {
    const path = pathOf(sha256)
    if (sizeBytes === 0 || offsetBytes + data.length > sizeBytes) {
      const end = `the chunk ends at ${offsetBytes + data.length}`
      throw new KeelsonError('INVALID_ARGUMENT', `size_bytes is ${sizeBytes}, and ${end}`)
    }
    if ((await sizeOf(path)) !== undefined) return sizeBytes
    await mkdir(directory, { recursive: true, mode: 0o700 })
    await using file = await open(path + PART, 'a', 0o600)
    let { size: receivedBytes } = await file.stat()
    await requireRoom(sizeBytes - receivedBytes)
    if (offsetBytes === receivedBytes) {
      await file.appendFile(data)
      receivedBytes += data.length
    }
    if (receivedBytes < sizeBytes) return receivedBytes
    await file.sync()
    await requireSum(path + PART, sha256)
    await rename(path + PART, path)
    return sizeBytes
  }

  return {
    write: (piece) => queue.run(piece.sha256, () => write(piece)),
    async read(sha256, offsetBytes) {
      const sizeBytes = await sizeOf(pathOf(sha256))
      if (sizeBytes === undefined) return undefined
      await using file = await open(pathOf(sha256))
      const buffer = Buffer.allocUnsafe(PIECE_BYTES)
      const { bytesRead } = await file.read(buffer, 0, PIECE_BYTES, offsetBytes)
      return { sha256, sizeBytes, offsetBytes, data: buffer.subarray(0, bytesRead) }
    },
    has: async (sha256) => (await sizeOf(pathOf(sha256))) !== undefined,
    remove: (sha256) => rm(pathOf(sha256), { force: true }),
    async sweep(before, kept) {
      for (const name of await readdir(directory).catch((): string[] => [])) {
        const path = join(directory, name)
        const { mtimeMs = before } = (await stat(path).catch(() => undefined)) ?? {}
        if (!kept.has(name) && mtimeMs < before) await rm(path, { force: true })
      }
    },
  }
}

async function sizeOf(path: string): Promise<number | undefined> {
  return (await stat(path).catch(() => undefined))?.size
}

/** What is not the file is removed, so that it can be sent anew. */
async function requireSum(path: string, sha256: string): Promise<void> {
  const hash = createHash('sha256')
  for await (const part of createReadStream(path)) hash.update(part)
  const found = hash.digest('hex')
  if (found === sha256) return
  await rm(path)
  throw new KeelsonError('DATA_LOSS', `checksum mismatch: the uploaded file has ${found}`, {
    details: [`expected ${sha256}`, 'if the file changed during the upload, upload it again'],
  })
}
