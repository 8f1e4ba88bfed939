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
  /** Uids of volumes that have all of it. */
  readonly written: readonly string[]
  /** Absent until it was found to be one. */
  readonly facts?: ImageFacts
  /** Why the file that was got last is not the image, and when that was. */
  readonly refusal?: { readonly message: string; readonly at: number }
}

/** The directory of images. */
export interface ImageFileCache {
  /** Where its file is, or is to be. */
  pathOf(uid: string): string
  /** Whether the file is there. */
  hasFile(uid: string): Promise<boolean>
  read(): Promise<ReadonlyMap<string, CachedImageRecord>>
  write(uid: string, notes: CachedImageRecord): Promise<void>
  remove(uid: string): Promise<void>
  /** Frees space: removes the files of all images but `kept`. Their notes stay. */
  evict(kept: ReadonlySet<string>): Promise<void>
  /** Removes entries unused since that time, in epoch milliseconds, except those in `kept`. */
  sweep(before: number, kept: ReadonlySet<string>): Promise<void>
}

const NOTES = '.json'

/** Opens the cache in a directory, which is created with the first image. */
export function openImageFileCache(directory: string): ImageFileCache {
  const pathOf = (uid: string) => join(directory, uid)
  const names = () => readdir(directory).catch((): string[] => [])
  const drop = (path: string) =>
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
      const all = (await names()).filter((name) => name.endsWith(NOTES) && !name.startsWith('.'))
      const entries = all.map(async (name) => {
        const notes = JSON.parse(await readFile(join(directory, name), 'utf8')) as CachedImageRecord
        return [name.slice(0, -NOTES.length), notes] as const
      })

      return new Map(await Promise.all(entries))
    },
    async write(uid, notes) {
      await mkdir(directory, { recursive: true, mode: 0o700 })
      await writeFileDurably(pathOf(uid) + NOTES, JSON.stringify(notes))
    },
    async remove(uid) {
      // The notes last: they say that there is something to remove.
      for (const suffix of ['.part', '.original', '', NOTES]) await drop(pathOf(uid) + suffix)
    },
    async evict(kept) {
      for (const name of await names()) {
        if (!name.includes(NOTES) && !kept.has(name.split('.')[0]!)) {
          await drop(join(directory, name))
        }
      }
    },
    async sweep(before, kept) {
      for (const name of await names()) {
        const path = join(directory, name)
        if (kept.has(name.split('.')[0]!)) continue
        if ((await stat(path)).mtimeMs < before) await drop(path)
      }
    },
  }
}
