/**
 * Persists the state of disk wipes and locate LED requests, one file each, so that a damaged file
 * does not affect the others.
 */
import { mkdir, readdir, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { syncDirectory, writeFileDurably } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import { ifExists, readJsonFile, wrapSystemErrors } from '../../storage/pools/index.ts'
import type { DiskTaskRecord, DiskTaskStore } from '../../storage/volumes/index.ts'

/** A task this far past its deadline is no longer in any desired state, and would be rejected. */
const KEPT_MS = 365 * 86_400_000
const SUFFIX = '.json'

/** Stores records in a directory, which is created on demand. */
export function createDiskTaskStore(directory: string, clock: Clock): DiskTaskStore {
  function pathOf(id: string): string {
    if (/^[\w-]+$/.test(id)) return join(directory, id + SUFFIX)
    throw new KeelsonError('INVALID_ARGUMENT', `${JSON.stringify(id)} is not a valid task ID`)
  }

  async function read(id: string): Promise<DiskTaskRecord | undefined> {
    try {
      return await readJsonFile<DiskTaskRecord>(pathOf(id))
    } catch (error) {
      // What is there and cannot be understood was begun, and that is what counts.
      if (isCode(error, 'DATA_LOSS')) return { id, until: 0, state: 'Begun', message: '' }
      throw error
    }
  }

  async function forget(id: string): Promise<void> {
    const path = pathOf(id)
    const gone = await wrapSystemErrors(`remove ${path}`, () =>
      ifExists(unlink(path).then(() => true)),
    )
    if (gone) await syncDirectory(directory)
  }

  return {
    read,
    forget,
    async write(note) {
      const path = pathOf(note.id)
      await wrapSystemErrors(`write ${path}`, async () => {
        await mkdir(directory, { recursive: true, mode: 0o700 })
        await writeFileDurably(path, `${JSON.stringify(note)}\n`)
      })
    },
    async list() {
      const names = await wrapSystemErrors(`list ${directory}`, () => ifExists(readdir(directory)))
      const found: DiskTaskRecord[] = []
      for (const name of names ?? []) {
        if (name.startsWith('.') || !name.endsWith(SUFFIX)) continue

        const note = await read(name.slice(0, -SUFFIX.length))
        if (note === undefined) continue

        const isOld = note.until > 0 && clock.now() - note.until > KEPT_MS
        if (isOld && note.led === undefined) await forget(note.id)
        else found.push(note)
      }

      return found
    },
  }
}
