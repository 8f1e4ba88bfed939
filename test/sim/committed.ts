/** Reads records from the store's disk, where they are durable even while no coordinator runs. */
import type { MemoryDisk } from '@keelson/coordinator/store'
import { contentUidOf, type Volume } from '@keelson/shared/model'

/** The store replaces an entry on each change, so one entry always has the same value. */
const parsed = new WeakMap<object, unknown>()

/** The record with a key such as "volume/data". */
export function readCommitted<T>({ records }: MemoryDisk, key: string): T | undefined {
  const entry = records.get(key)
  if (!entry) return undefined

  if (!parsed.has(entry)) parsed.set(entry, JSON.parse(entry.value).r)
  return parsed.get(entry) as T
}

/** The volume whose present content has this UID. */
export function committedVolume(disk: MemoryDisk, uid: string): Volume | undefined {
  for (const key of disk.records.keys()) {
    const volume = key.startsWith('volume/') ? readCommitted<Volume>(disk, key) : undefined
    if (volume && contentUidOf(volume) === uid) return volume
  }

  return undefined
}
