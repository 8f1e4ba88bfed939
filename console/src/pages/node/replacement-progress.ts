/** Derives the next step of a disk replacement from the node's current disks and pools. */
import type { Disk, PhysicalDisk, StoragePool } from '@keelson/shared/model'

/** What a replacement has to remember, because it removes the disk and its pool. */
export interface Replacement {
  readonly disk: PhysicalDisk
  readonly pool: StoragePool
}

/** In order. */
export const REPLACEMENT_STEPS = ['Drain', 'Delete', 'Swap', 'Recreate', 'Done'] as const

export type ReplacementStep = (typeof REPLACEMENT_STEPS)[number]

/** The step that is due. */
export function nextStep(
  old: Replacement,
  disks: readonly Disk[],
  pools: readonly StoragePool[],
): ReplacementStep {
  const pool = pools.find(({ meta }) => meta.name === old.pool.meta.name)
  if (!pool) return disks.some(({ disk }) => disk.uid === old.disk.uid) ? 'Swap' : 'Recreate'
  if (pool.meta.uid !== old.pool.meta.uid) return 'Done'

  return pool.spec.cordoned && pool.status.replicaCount === 0 ? 'Delete' : 'Drain'
}

/** The old pool's spec, with the new disk in place of the old one. It never wipes a disk. */
export function recreatedSpec({ disk, pool }: Replacement, newDisk: string): object {
  const devices = [disk, ...disk.paths].map(({ kernelName }) => `/dev/${kernelName}`)
  const oldNames = [...devices, ...disk.links, disk.uid, disk.serial, disk.wwid]
  const kept = (pool.spec.disks ?? []).filter((name) => !oldNames.includes(name))

  return { ...pool.spec, disks: [...kept, newDisk], wipe: false, cordoned: false }
}
