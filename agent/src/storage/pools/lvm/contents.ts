/** Classifies a volume group's logical volumes as a pool's volumes, snapshots and trash. Pure. */
import type { PoolConfig } from '../driver.ts'
import { type ItemKind, parseItemName, parsePoolLocation } from './names.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'
import { type LvmTags, parseLvmTags } from './tags.ts'

/** A volume or snapshot in its place. */
export interface StoredItem {
  readonly uid: string
  readonly marks: LvmTags
  readonly volume: LogicalVolume
}

/** Something removed. */
export interface TrashItem {
  readonly removedAt: number
  readonly takenBytes: number
  readonly volume: LogicalVolume
}

/** The contents of a pool's location, whether or not the pool exists. */
export interface LvmPoolContents {
  readonly group: VolumeGroup
  /** For thin pools, once it is there. */
  readonly thinPool: LogicalVolume | undefined
  /** Tags of what carries the pool's mark: the group, or the thin pool in it. */
  readonly marks: LvmTags
  readonly volumes: readonly StoredItem[]
  readonly snapshots: readonly StoredItem[]
  readonly trash: readonly TrashItem[]
  /** What calls under way are making, or left when they crashed. */
  readonly unfinished: readonly LogicalVolume[]
  /** Names of what is foreign. */
  readonly orphans: readonly string[]
}

/** Sorts what is in a volume group. */
export function readContents(pool: PoolConfig, group: VolumeGroup): LvmPoolContents {
  const thinPoolName = parsePoolLocation(pool)?.thinPool
  const thinPool = group.volumes.find((one) => one.isThinPool && one.name === thinPoolName)
  const isInside = (one: LogicalVolume) =>
    thinPoolName === undefined || one.poolName === thinPoolName

  const items: Record<ItemKind, StoredItem[]> = { volume: [], snap: [] }
  const trash: TrashItem[] = []
  const unfinished: LogicalVolume[] = []
  const orphans: string[] = []
  for (const volume of group.volumes.filter(isInside)) {
    const marks = parseLvmTags(volume.tags)
    const item = marks.pool === pool.uid ? parseItemName(volume.name) : undefined
    if (item === undefined) orphans.push(volume.name)
    else if (item.role === 'trash') trash.push({ ...item, volume })
    else if (item.role === 'unfinished') unfinished.push(volume)
    else items[item.role].push({ uid: item.uid, marks, volume })
  }

  return {
    group,
    thinPool,
    marks: parseLvmTags((thinPoolName === undefined ? group.tags : thinPool?.tags) ?? []),
    volumes: items.volume,
    snapshots: items.snap,
    trash,
    unfinished,
    orphans: orphans.sort(),
  }
}
