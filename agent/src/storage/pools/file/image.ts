/**
 * Creates, grows and copies the backing files of volumes and snapshots. A new file is built in
 * `incoming` and renamed once durable, so files in `volumes` and `snapshots` are always complete.
 */
import { chmod, constants, copyFile, open, rename, stat, truncate, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, syncDirectory } from '@keelson/shared/exec'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import type { FileContext } from './context.ts'
import type { PoolDirectory } from './pool-directory.ts'

const DAY_MS = 86_400_000

/** A file's apparent size, allocated space and modification time. */
export interface ImageStats {
  readonly sizeBytes: number
  readonly allocatedBytes: number
  readonly modifiedAt: number
}

/** Stats an image file; undefined if it does not exist. */
export async function readImage(path: string): Promise<ImageStats | undefined> {
  const stats = await wrapSystemErrors(`read ${path}`, () => ifExists(stat(path)))
  if (stats === undefined) return undefined

  const modifiedAt = Math.round(stats.mtimeMs)
  return { sizeBytes: stats.size, allocatedBytes: stats.blocks * 512, modifiedAt }
}

/**
 * Grows an image to `sizeBytes`, fully preallocated in a FILE pool. The added part reads as zeros.
 * The size changes last, so a crash or a full disk leaves the old size.
 */
export async function growImage(
  context: FileContext,
  pool: PoolConfig,
  path: string,
  sizeBytes: number,
  options: CallOptions,
): Promise<void> {
  if (pool.kind === 'FILE') await preallocate(context, path, sizeBytes, options)

  options.signal?.throwIfAborted()
  await wrapSystemErrors(`grow ${path} to ${sizeBytes} bytes`, () => truncate(path, sizeBytes))
  await syncFile(path)
}

/** Allocates disk blocks for a file's first `sizeBytes`, without changing its apparent size. */
async function preallocate(
  context: FileContext,
  path: string,
  sizeBytes: number,
  options: CallOptions,
): Promise<void> {
  try {
    await context.runner.run({
      file: 'fallocate',
      args: ['--keep-size', '--length', String(sizeBytes), '--', path],
      timeoutMs: DAY_MS,
      stallMs: 120_000,
      failureCode: 'FAILED_PRECONDITION',
      signal: options.signal,
    })
  } catch (error) {
    // A failed fallocate can leave blocks allocated beyond the end of the file.
    await freeBlocksPastEnd(path)
    throw translateAllocationError(error, path)
  }
}

/**
 * Frees blocks that a failed fallocate left beyond the end of a file, by truncating the file to its
 * current size.
 */
async function freeBlocksPastEnd(path: string): Promise<void> {
  try {
    await truncate(path, (await stat(path)).size)
  } catch {
    // Best effort: the caller reports the fallocate error, which is more informative.
  }
}

/**
 * Turns a failure of `fallocate` or `cp` into a specific error if the command's output shows a full
 * disk or an unsupported operation. Returns other errors unchanged.
 */
function translateAllocationError(error: unknown, path: string): unknown {
  const text = error instanceof KeelsonError ? error.details.join('\n') : ''
  if (text.includes('No space left') || text.includes('quota exceeded')) {
    return new KeelsonError('RESOURCE_EXHAUSTED', `no space for ${path}`, { cause: error })
  }

  if (text.includes('not supported')) {
    const problem = `the file system of ${path} cannot preallocate; use a FILE_THIN pool`
    return new KeelsonError('FAILED_PRECONDITION', problem, { cause: error })
  }

  return error
}

/** Creates an empty file with mode 0600, replacing any leftover at that path. */
export async function createEmpty(path: string): Promise<void> {
  await wrapSystemErrors(`create ${path}`, async () => {
    await ifExists(unlink(path))
    await (await open(path, 'wx', 0o600)).close()
  })
}

/**
 * Clones `source` to `path` with shared blocks. The clone is atomic, because the kernel locks the
 * source. If a `runner` is given, it runs `cp` instead of the direct system call, so that the
 * caller can pass a runner that freezes the volume's file systems during the command.
 */
export async function reflink(source: string, path: string, runner?: CommandRunner): Promise<void> {
  await wrapSystemErrors(`reflink ${source} to ${path}`, async () => {
    await ifExists(unlink(path))

    if (runner) {
      const args = ['--reflink=always', '--', source, path]
      await runner.run({ file: 'cp', args, timeoutMs: 60_000, failureCode: 'INTERNAL' })
    } else {
      await copyFile(source, path, constants.COPYFILE_FICLONE_FORCE)
    }

    // A clone inherits its source's mode, which is read-only for a snapshot.
    await chmod(path, 0o600)
  })
}

/** Copies `source` to `path` without sharing blocks. Runs of zeros become holes. */
export async function copySparsely(
  context: FileContext,
  source: string,
  path: string,
  options: CallOptions,
): Promise<void> {
  await createEmpty(path)
  const sourceImage = await readImage(source)
  const stopReporting = reportProgress(context, path, sourceImage?.allocatedBytes ?? 0, options)
  try {
    await context.runner.run({
      file: 'cp',
      args: ['--sparse=always', '--reflink=never', '--', source, path],
      timeoutMs: 7 * DAY_MS,
      stallMs: 120_000,
      failureCode: 'INTERNAL',
      signal: options.signal,
    })
  } catch (error) {
    throw translateAllocationError(error, path)
  } finally {
    stopReporting()
  }
}

/**
 * Reports the progress of a copy every second, measured by the space allocated to the target file
 * at `path`. Returns a function that stops the reports.
 */
function reportProgress(
  context: FileContext,
  path: string,
  totalBytes: number,
  options: CallOptions,
): () => void {
  const { onProgress } = options
  if (onProgress === undefined) return () => undefined

  let stopped = false

  const report = async () => {
    // Progress is best effort. The copy itself reports any problem with the file.
    const image = await readImage(path).catch(() => undefined)
    if (stopped) return

    onProgress({ copiedBytes: Math.min(image?.allocatedBytes ?? 0, totalBytes), totalBytes })
    timer = context.clock.after(1_000, () => void report())
  }

  let timer = context.clock.after(0, () => void report())

  return () => {
    stopped = true
    timer.cancel()
  }
}

/** Path of a file while it is being made. */
export function incomingPath(directory: PoolDirectory, fileName: string): string {
  return join(directory.incoming, fileName)
}

/**
 * Creates a volume or snapshot file atomically: `build` writes it in the pool's staging directory
 * (`incoming`), and it is then synced and renamed into `subdirectory`. Meanwhile the file is listed
 * in `context.busy`, so that the pool's cleanup does not delete it as abandoned.
 */
export async function makeImage(
  context: FileContext,
  directory: PoolDirectory,
  subdirectory: 'volumes' | 'snapshots',
  fileName: string,
  build: (path: string) => Promise<void>,
): Promise<void> {
  const path = incomingPath(directory, fileName)
  context.busy.add(path)

  try {
    await build(path)
    await syncFile(path)
    context.step('image complete')

    await wrapSystemErrors(`move ${path} to ${subdirectory}`, () =>
      rename(path, join(directory[subdirectory], fileName)),
    )
    await syncDirectory(directory[subdirectory])
    await syncDirectory(directory.incoming)
    context.step('image in place')
  } catch (error) {
    await unlink(path).catch(() => undefined)
    throw error
  } finally {
    context.busy.delete(path)
  }
}

async function syncFile(path: string): Promise<void> {
  await wrapSystemErrors(`write ${path} to the disk`, async () => {
    await using file = await open(path, 'r')
    await file.sync()
  })
}
