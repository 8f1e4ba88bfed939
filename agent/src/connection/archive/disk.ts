/** The files of a node's archive. */
import { constants, mkdir, open, readFile, rename, rm, statfs } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { ARCHIVE_LOG_FILE, ARCHIVE_NODE_FILE } from '@keelson/shared/archive'
import { KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import { formatSize } from '@keelson/shared/model'

/** A log, and the next one while it is being received. Calls do not overlap. */
export interface ArchiveDisk {
  /** Prepares the archive, and returns its log if it has one. */
  open(): Promise<Uint8Array | undefined>
  /** Resolves once the bytes are durable. A failure may leave a part of them. */
  append(bytes: Uint8Array): Promise<void>
  /** Appends to the next log, which offset 0 begins anew. */
  stage(bytes: Uint8Array, offsetBytes: number): Promise<void>
  /** Makes the next log the log, atomically and durably. */
  replace(): Promise<void>
  /** Deletes the next log, or both. */
  discard(what: 'next' | 'all'): Promise<void>
}

/** The archive leaves this much to the ledger and to etcd, which matter more. */
const RESERVE_BYTES = 64 * 2 ** 20
const BYTES_PER_SPACE_CHECK = 2 ** 20

/** The archive of `node` in a directory, which is created when needed. */
export function createArchiveDirectory(
  directory: string,
  node: string,
  reserveBytes = RESERVE_BYTES,
): ArchiveDisk {
  const logPath = join(directory, ARCHIVE_LOG_FILE)
  const nextPath = `${logPath}.next`
  let uncheckedBytes = 0

  async function prepare(): Promise<void> {
    const isNew = await mkdir(directory, { recursive: true, mode: 0o700 })
    if (isNew) await syncDirectory(dirname(directory))

    const nodePath = join(directory, ARCHIVE_NODE_FILE)
    const known = await readIfPresent(nodePath)
    if (known?.toString() !== `${node}\n`) await writeFileDurably(nodePath, `${node}\n`)
  }

  async function requireSpace(neededBytes: number): Promise<void> {
    const { bavail, bsize } = await statfs(directory)
    uncheckedBytes = 0
    if (bavail * bsize - neededBytes >= reserveBytes) return

    const reserve = formatSize(reserveBytes)
    const message = `the file system of ${directory} has less than ${reserve} to spare`
    throw new KeelsonError('RESOURCE_EXHAUSTED', message)
  }

  return {
    async open() {
      // A full disk must not hide an existing log. The next checkpoint tries again, and reports.
      await prepare().catch(() => undefined)
      return readIfPresent(logPath)
    },
    async append(bytes) {
      uncheckedBytes += bytes.length
      if (uncheckedBytes >= BYTES_PER_SPACE_CHECK) await requireSpace(bytes.length)

      // Without O_CREAT: a log that somebody has deleted needs a checkpoint.
      const { O_APPEND, O_DSYNC, O_WRONLY } = constants
      await using file = await open(logPath, O_WRONLY | O_APPEND | O_DSYNC)
      await file.appendFile(bytes)
    },
    async stage(bytes, offsetBytes) {
      if (offsetBytes === 0) await prepare()

      await requireSpace(bytes.length)

      const { O_APPEND, O_CREAT, O_DSYNC, O_TRUNC, O_WRONLY } = constants
      const start = offsetBytes === 0 ? O_CREAT | O_TRUNC : O_APPEND
      await using file = await open(nextPath, O_WRONLY | O_DSYNC | start, 0o600)
      await file.appendFile(bytes)
    },
    async replace() {
      await rename(nextPath, logPath)
      await syncDirectory(directory)
    },
    async discard(what) {
      await rm(nextPath, { force: true })
      if (what === 'all') await rm(logPath, { force: true })
    },
  }
}

function readIfPresent(path: string): Promise<Buffer | undefined> {
  return readFile(path).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined
    throw error
  })
}
