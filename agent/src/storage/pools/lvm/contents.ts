/** Classifies a volume group's logical volumes as a pool's volumes, snapshots and trash. Pure. */
import type { PoolConfig } from '../driver.ts'
import { type ItemKind, parseItemName, parsePoolLocation } from './names.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'
import { type LvmTags, parseLvmTags } from './tags.ts'

/** A complete volume or snapshot that has not been deleted. */
export interface StoredItem {
  readonly uid: string
  readonly marks: LvmTags
  readonly volume: LogicalVolume
}

/** A deleted volume or snapshot. */
export interface TrashItem {
  readonly removedAt: number
  readonly takenBytes: number
  readonly volume: LogicalVolume
}

/** The contents of a pool's location, whether or not the pool exists. */
export interface LvmPoolContents {
  readonly group: VolumeGroup
  /** The thin pool LV of an LVM_THIN pool, if it exists. */
  readonly thinPool: LogicalVolume | undefined
  /** The pool's ownership tags: those of the volume group, or of the thin pool for LVM_THIN. */
  readonly marks: LvmTags
  readonly volumes: readonly StoredItem[]
  readonly snapshots: readonly StoredItem[]
  readonly trash: readonly TrashItem[]
  /** Temporary LVs of running or crashed calls. */
  readonly unfinished: readonly LogicalVolume[]
  /** Names of unmanaged LVs. */
  readonly orphans: readonly string[]
}

/**
 * Sorts the LVs of a pool's volume group (or only of its thin pool) into volumes, snapshots, trash,
 * `unfinished` temporary LVs, and `orphans`, which Keelson does not manage.
 */
export function readContents(pool: PoolConfig, group: VolumeGroup): LvmPoolContents {
  const thinPoolName = parsePoolLocation(pool)?.thinPool
  const thinPool = group.volumes.find((volume) => volume.isThinPool && volume.name === thinPoolName)
  const isInPool = (volume: LogicalVolume) =>
    thinPoolName === undefined || volume.poolName === thinPoolName

  const items: Record<ItemKind, StoredItem[]> = { volume: [], snap: [] }
  const trash: TrashItem[] = []
  const unfinished: LogicalVolume[] = []
  const orphans: string[] = []
  for (const volume of group.volumes.filter(isInPool)) {
    // An LV is managed only if its tags (`marks`) name this pool. Its name then gives its role.
    const marks = parseLvmTags(volume.tags)
    const parsedName = marks.pool === pool.uid ? parseItemName(volume.name) : undefined
    if (parsedName === undefined) orphans.push(volume.name)
    else if (parsedName.role === 'trash') trash.push({ ...parsedName, volume })
    else if (parsedName.role === 'unfinished') unfinished.push(volume)
    else items[parsedName.role].push({ uid: parsedName.uid, marks, volume })
  }

  // A thick pool's ownership tags are on the volume group, and a thin pool's on its thin pool LV.
  const ownershipTags = thinPoolName === undefined ? group.tags : thinPool?.tags
  return {
    group,
    thinPool,
    marks: parseLvmTags(ownershipTags ?? []),
    volumes: items.volume,
    snapshots: items.snap,
    trash,
    unfinished,
    orphans: orphans.sort(),
  }
}
