/** Computes the volume sizes and free space of an LVM pool. Pure. */
import { alignUp } from '@keelson/shared/model'
import type { PoolConfig, PoolState } from '../driver.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import { filterWarnings, type HostFilter } from './filter.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

/** Usage at which a thin pool gets a warning, because writes fail once it is full. */
const DATA_WARNING_THRESHOLD = 0.8
const METADATA_WARNING_THRESHOLD = 0.75

/**
 * The size that was requested for a volume. LVM rounds sizes up to whole extents, so the exact size
 * is stored in a tag. Falls back on the LV's size if the tag is missing or predates the last
 * resize.
 */
export function requestedSizeOf(group: VolumeGroup, { marks, volume }: StoredItem): number {
  const requestedBytes = Number(marks.size)
  const isTagCurrent = alignUp(requestedBytes, group.extentBytes) === volume.sizeBytes
  return isTagCurrent ? requestedBytes : volume.sizeBytes
}

/**
 * The value of the LV tag that stores a volume's exact requested size. Returns undefined for a
 * whole number of extents, because the LV's own size is then exact.
 */
export function sizeTagOf(group: VolumeGroup, sizeBytes: number): string | undefined {
  return sizeBytes % group.extentBytes === 0 ? undefined : String(sizeBytes)
}

/** The space that a volume or snapshot takes in its pool. */
export function allocatedBytesOf({ marks, volume }: Pick<StoredItem, 'marks' | 'volume'>): number {
  const isThick = volume.poolName === undefined
  if (isThick) return volume.sizeBytes

  // The kernel reports a thin LV's used fraction (`dataShare`) only while the LV is active. Thin
  // snapshots are normally inactive and never change, so their usage is stored in the `taken` tag.
  if (marks.taken !== undefined) return Number(marks.taken)
  return Math.round((volume.dataShare ?? 0) * volume.sizeBytes)
}

/** The space still taken by the pool's deleted volumes and snapshots. */
export function trashBytes(contents: LvmPoolContents): number {
  return contents.trash.reduce((sum, item) => sum + item.takenBytes, 0)
}

/** Free space, excluding the trash. Zero for a thin pool whose usage is unknown. */
export function freeBytes({ group, thinPool }: LvmPoolContents): number {
  if (thinPool === undefined) return group.freeBytes

  const usedFraction = thinPool.dataShare ?? 1
  return Math.floor(thinPool.sizeBytes * (1 - usedFraction))
}

/** Builds a pool's state: capacity, features and warnings. */
export function describePool(
  pool: PoolConfig,
  contents: LvmPoolContents,
  hostFilter: HostFilter,
): PoolState {
  const { group, thinPool } = contents
  const metadataBytes = thinPool?.metadataBytes ?? 0

  // `metadataShare` is the used fraction. Unknown usage, as in an inactive pool, counts as full.
  const metadataFree = Math.floor(metadataBytes * (1 - (thinPool?.metadataShare ?? 1)))
  const exposesOldData = thinPool && !thinPool.zeroes

  // Activation is needed only to learn the data usage (`dataShare`), which gives the free space.
  const needsActivation = thinPool && !thinPool.isActive && thinPool.dataShare === undefined

  return {
    totalBytes: thinPool?.sizeBytes ?? group.sizeBytes,
    freeBytes: freeBytes(contents),
    trashBytes: trashBytes(contents),
    filesystem: '', // LVs are not stored on a file system.
    supportsReflink: pool.kind === 'LVM_THIN', // Thin snapshots share blocks with their volume.
    ...(thinPool && { metadata: { totalBytes: metadataBytes, freeBytes: metadataFree } }),
    ...(exposesOldData && { unzeroed: true }),
    ...(needsActivation && { inactive: true }),
    warnings: [
      ...groupWarnings(group),
      ...(thinPool ? thinPoolWarnings(group, thinPool) : []),
      ...filterWarnings(hostFilter),
    ],
  }
}

function groupWarnings(group: VolumeGroup): string[] {
  const count = group.missingDiskCount
  if (count === 0) return []
  return [`volume group ${group.name} lacks ${count} of its disks: their data is unavailable`]
}

/** Warnings for a thin pool that is inactive, unhealthy, nearly full or unsafely configured. */
function thinPoolWarnings(group: VolumeGroup, pool: LogicalVolume): string[] {
  const path = `${group.name}/${pool.name}`
  if (pool.dataShare === undefined || pool.metadataShare === undefined) {
    return [`thin pool ${path} is not active: its free space is not known`]
  }

  const warnings = pool.problems.map(
    (problem) => `LVM reports a problem with thin pool ${path}: ${problem}`,
  )
  if (pool.dataShare >= DATA_WARNING_THRESHOLD) {
    warnings.push(
      `${percent(pool.dataShare)} of thin pool ${path} is used: writes fail when it is full`,
    )
  }

  if (pool.metadataShare >= METADATA_WARNING_THRESHOLD) {
    warnings.push(
      `${percent(pool.metadataShare)} of the metadata of thin pool ${path} is used: ` +
        `run lvextend --poolmetadatasize +1G ${path}`,
    )
  }

  if (!pool.errorsWhenFull) {
    warnings.push(
      `writes to thin pool ${path} hang when it is full: lvchange --errorwhenfull y ${path}`,
    )
  }

  if (!pool.zeroes) {
    warnings.push(`thin pool ${path} shows old data to new volumes: run lvchange --zero y ${path}`)
  }

  return warnings
}

function percent(fraction: number): string {
  return `${Math.floor(fraction * 100)} %`
}
