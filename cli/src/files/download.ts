/** Saves a download under a name that the user has chosen, whole or not at all. */
import { createHash, randomUUID } from 'node:crypto'
import { lstat, open, rename, rm } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../errors/index.ts'

/** Where to save. `name` is relative to `directory`. */
export interface DownloadTarget {
  readonly directory: string
  readonly name: string
  /** An existing file is replaced. */
  readonly force: boolean
}

/** A saved file. */
export interface Downloaded {
  readonly path: string
  readonly sizeBytes: number
  readonly sha256: string
}

/** Writes a file that only the user can read. `chunks` must throw if the data is incomplete. */
export async function saveDownload(
  target: DownloadTarget,
  chunks: AsyncIterable<Uint8Array>,
): Promise<Downloaded> {
  const path = resolve(target.directory, target.name)
  await checkTarget(target, path)

  const partial = `${path}.${randomUUID().slice(0, 8)}.part`
  try {
    const written = await writeAll(partial, chunks)
    await checkTarget(target, path)
    await rename(partial, path)
    await using directory = await open(dirname(path))
    await directory.sync()
    return { path, ...written }
  } catch (cause) {
    await rm(partial, { force: true })
    if (cause instanceof KeelsonError) throw cause
    throw new KeelsonError('UNKNOWN', `cannot write ${target.name}`, { cause })
  }
}

async function checkTarget({ force, name }: DownloadTarget, path: string): Promise<void> {
  const existing = await lstat(path).catch(() => undefined)
  if (name === '-' || existing?.isFile() === false) {
    throw usageError(`--output-file ${name} is not a regular file`)
  }

  if (existing && !force) {
    throw new KeelsonError('ALREADY_EXISTS', `${name} already exists`, {
      details: ['choose another file with --output-file, or overwrite it with --force'],
    })
  }
}

async function writeAll(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
): Promise<Omit<Downloaded, 'path'>> {
  await using file = await open(path, 'wx', 0o600)
  const hash = createHash('sha256')
  let sizeBytes = 0
  for await (const data of chunks) {
    await file.writeFile(data)
    hash.update(data)
    sizeBytes += data.length
  }

  await file.sync()
  return { sizeBytes, sha256: hash.digest('hex') }
}
