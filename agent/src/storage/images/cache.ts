/**
 * Caches downloaded VM images on the node, with a file and its metadata per image UID. A volume
 * that is recorded as written is never written again.
 */
import { mkdir, readdir, readFile, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { writeFileDurably } from '@keelson/shared/exec'
import type { ImageFacts } from './inspect.ts'

/** The record of an inspected image. */
export interface CachedImageRecord {
  readonly checksum: string
  /** The UIDs of the volumes to which the image has been completely written. */
  readonly written: readonly string[]
  /** Absent until the file has been verified as a valid image. */
  readonly facts?: ImageFacts
  /** Why and when the last downloaded file was rejected. */
  readonly refusal?: { readonly message: string; readonly at: number }
}

/** A node's cached image files and their records, by image UID. */
export interface ImageFileCache {
  /** The path of the image's file, which may not exist yet. */
  pathOf(uid: string): string
  hasFile(uid: string): Promise<boolean>
  read(): Promise<ReadonlyMap<string, CachedImageRecord>>
  write(uid: string, record: CachedImageRecord): Promise<void>
  remove(uid: string): Promise<void>
  /** Frees space by removing the files of all images except `keepUids`. Their records stay. */
  evict(keepUids: ReadonlySet<string>): Promise<void>
  /** Removes files last modified before `cutoff` (epoch milliseconds), except for `keepUids`. */
  sweep(cutoff: number, keepUids: ReadonlySet<string>): Promise<void>
}

const RECORD_SUFFIX = '.json'

/**
 * Opens the image cache in a directory, which is created with the first image. An image has up to
 * four files: `UID` (the verified image), `UID.json` (its record), `UID.part` (being written) and
 * `UID.original` (downloaded, but not yet verified).
 */
export function openImageFileCache(directory: string): ImageFileCache {
  const pathOf = (uid: string) => join(directory, uid)
  const uidOf = (fileName: string) => fileName.split('.')[0]!
  const listFiles = () => readdir(directory).catch((): string[] => [])
  const removeIfExists = (path: string) =>
    unlink(path).catch((error) => {
      if (error.code !== 'ENOENT') throw error
    })

  return {
    pathOf,
    hasFile: (uid) =>
      stat(pathOf(uid)).then(
        () => true,
        () => false,
      ),
    async read() {
      // A name with a leading dot is the temporary file of an unfinished write.
      const recordFiles = (await listFiles()).filter(
        (name) => name.endsWith(RECORD_SUFFIX) && !name.startsWith('.'),
      )

      const entries = recordFiles.map(async (name) => {
        const record = JSON.parse(
          await readFile(join(directory, name), 'utf8'),
        ) as CachedImageRecord

        return [name.slice(0, -RECORD_SUFFIX.length), record] as const
      })

      return new Map(await Promise.all(entries))
    },
    async write(uid, record) {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      await writeFileDurably(pathOf(uid) + RECORD_SUFFIX, JSON.stringify(record))
    },
    async remove(uid) {
      // The record is removed last, so that an interrupted removal is retried.
      for (const suffix of ['.part', '.original', '', RECORD_SUFFIX]) {
        await removeIfExists(pathOf(uid) + suffix)
      }
    },
    async evict(keepUids) {
      for (const name of await listFiles()) {
        // This also matches the temporary file of a record that is being written.
        const isRecord = name.includes(RECORD_SUFFIX)
        if (!isRecord && !keepUids.has(uidOf(name))) await removeIfExists(join(directory, name))
      }
    },
    async sweep(cutoff, keepUids) {
      for (const name of await listFiles()) {
        const path = join(directory, name)
        if (keepUids.has(uidOf(name))) continue
        if ((await stat(path)).mtimeMs < cutoff) await removeIfExists(path)
      }
    },
  }
}
