/** Stores metrics history files in a directory, within their retention limits. */
import { constants } from 'node:fs'
import { chmod, mkdir, open, readdir, rm, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import {
  filesToEvict,
  type MetricsFile,
  parseMetricsFileName,
  type RetentionLevel,
} from './retention.ts'

export interface MetricsFileStore {
  files(): Promise<readonly MetricsFile[]>
  pathOf(name: string): string
  /** Raises RESOURCE_EXHAUSTED while the disk is nearly full. */
  checkDisk(): Promise<void>
  /**
   * Appends to a file, all or nothing; false if it does not end at `offset`. Deletes the oldest
   * data to free space, and raises RESOURCE_EXHAUSTED if there is none. One call at a time.
   */
  append(
    level: RetentionLevel,
    name: string,
    offset: number,
    data: Uint8Array,
    now: number,
  ): Promise<boolean>
  /** At most `COPY_CHUNK_BYTES` from `offset` on; empty at the end. Raises NOT_FOUND. */
  piece(name: string, offset: number): Promise<Uint8Array>
}

/** Most bytes that are copied at once. */
export const COPY_CHUNK_BYTES = 256 * 1024
/** Disk space reserved for the store: this much, or a tenth of a smaller disk. */
const SPARED_BYTES = 2 ** 30
const SPARED_PART = 0.1

/** Reads the directory on first use, so that startup does not depend on it. */
export function createMetricsFileStore(directory: string): MetricsFileStore {
  let known: Promise<Map<string, number>> | undefined
  const pathOf = (name: string) => join(directory, name)

  const sizes = () => {
    known ??= sizesIn(directory).catch((error) => {
      known = undefined
      throw error
    })

    return known
  }

  const files = async () => [...(await sizes())].map(([name, sizeBytes]) => ({ name, sizeBytes }))

  async function makeRoom(level: RetentionLevel, now: number, moreBytes: number): Promise<void> {
    const all = await sizes()
    await checkDisk(directory)

    for (const { name } of filesToEvict(await files(), level, now, moreBytes)) {
      await rm(pathOf(name), { force: true })
      all.delete(name)
    }

    const own = (await files()).filter(
      ({ name }) => parseMetricsFileName(name)?.level === level.name,
    )

    const sizeBytes = own.reduce((sum, file) => sum + file.sizeBytes, moreBytes)
    if (sizeBytes <= level.mostBytes) return
    throw new KeelsonError(
      'RESOURCE_EXHAUSTED',
      `per-${level.name} metrics history would take ${formatSize(sizeBytes)}, but the limit is ` +
        formatSize(level.mostBytes),
    )
  }

  return {
    files,
    pathOf,
    async checkDisk() {
      // Makes the directory.
      await sizes()
      await checkDisk(directory)
    },
    async append(level, name, offset, data, now) {
      await makeRoom(level, now, data.length)
      const all = await sizes()
      if ((all.get(name) ?? 0) !== offset) return false

      await appendAt(pathOf(name), offset, data).catch((error) => {
        // Files may have been deleted externally: the next call rereads the directory.
        known = undefined
        throw error
      })
      all.set(name, offset + data.length)
      return true
    },
    async piece(name, offset) {
      const sizeBytes = (await sizes()).get(name)
      if (sizeBytes === undefined) {
        throw new KeelsonError('NOT_FOUND', `metrics history file "${name}" does not exist`)
      }

      const length = Math.min(COPY_CHUNK_BYTES, Math.max(0, sizeBytes - offset))
      await using file = await open(pathOf(name))
      const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, offset)
      return buffer.subarray(0, bytesRead)
    },
  }
}

/** Adds to a file that has `offset` bytes, all or nothing. */
async function appendAt(path: string, offset: number, data: Uint8Array): Promise<void> {
  // What is added to a file says little without what was there.
  const flags = offset > 0 ? constants.O_WRONLY | constants.O_APPEND : 'a'
  await using file = await open(path, flags, 0o600)
  const { size } = await file.stat()
  if (size !== offset) {
    throw new KeelsonError('ABORTED', `${path} shrank to ${size} bytes from ${offset}`)
  }

  try {
    await file.appendFile(data)
  } catch (error) {
    // A partial page would waste space on a full disk.
    await (offset > 0 ? file.truncate(offset) : rm(path)).catch(() => undefined)
    throw error
  }
}

async function sizesIn(directory: string): Promise<Map<string, number>> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  await chmod(directory, 0o700)
  const sizes = new Map<string, number>()
  for (const name of await readdir(directory)) {
    if (parseMetricsFileName(name)) sizes.set(name, (await stat(join(directory, name))).size)
  }

  return sizes
}

/** The store needs the last free space more than the metrics do. */
async function checkDisk(directory: string): Promise<void> {
  const { bavail, blocks, bsize } = await statfs(directory)
  const needed = Math.min(SPARED_BYTES, blocks * bsize * SPARED_PART)
  if (bavail * bsize >= needed) return
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `metrics history is not being written: ${directory} has ${formatSize(bavail * bsize)} ` +
      `free, and the last ${formatSize(needed)} are reserved for the store`,
  )
}
