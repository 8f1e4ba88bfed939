/** Space accounting of the fake storage driver, and the pool and volume state that it reports. */
import { isThin } from '@keelson/shared/model'
import { checkSpace } from './checks.ts'
import type { PoolState, ReclaimResult, VolumeState } from './driver.ts'
import type { FakeContent, FakeDisk, FakePool, FakeVolume } from './fake-disk.ts'

/** Bytes that some content occupies. */
export function contentBytes(content: FakeContent): number {
  let bytes = 0
  for (const data of content.values()) bytes += data.length
  return bytes
}

/** Destroys the trash entries that were deleted at or before `removedUntil`. */
export function emptyTrash(pool: FakePool, removedUntil: number): ReclaimResult {
  const expired = pool.trash.filter((item) => item.removedAt <= removedUntil)
  const remaining = pool.trash.filter((item) => item.removedAt > removedUntil)
  pool.trash.splice(0, pool.trash.length, ...remaining)
  return { removedCount: expired.length, freedBytes: sumAllocatedBytes(expired) }
}

/** Checks that `bytes` fit, emptying the trash if necessary. Throws RESOURCE_EXHAUSTED. */
export function takeSpace(disk: FakeDisk, pool: FakePool, purpose: string, bytes: number): void {
  const space = poolState(disk, pool)
  checkSpace(pool.config, purpose, bytes, space)
  if (bytes > space.freeBytes) emptyTrash(pool, Number.POSITIVE_INFINITY)
}

export function poolState(disk: FakeDisk, pool: FakePool): PoolState {
  const usedBytes = [...disk.pools.values()].reduce(
    (sum, other) => sum + poolUsedBytes(disk, other),
    0,
  )

  return {
    totalBytes: disk.totalBytes,
    freeBytes: Math.max(0, disk.totalBytes - usedBytes),
    trashBytes: sumAllocatedBytes(pool.trash),
    filesystem: 'fake',
    supportsReflink: disk.supportsReflink,
    warnings: [],
  }
}

function poolUsedBytes(disk: FakeDisk, pool: FakePool): number {
  let volumeBytes = 0
  for (const volume of pool.volumes.values()) volumeBytes += allocatedBytes(pool, volume)
  const snapshots = [...pool.snapshots.values()].map((snapshot) => snapshot.state)

  // A thin pool's reflinked snapshots share their blocks until the volume is rewritten.
  const unsharedSnapshots = disk.supportsReflink && isThin(pool.config.kind) ? [] : snapshots
  return volumeBytes + sumAllocatedBytes(unsharedSnapshots) + sumAllocatedBytes(pool.trash)
}

function sumAllocatedBytes(items: readonly { readonly allocatedBytes: number }[]): number {
  return items.reduce((sum, item) => sum + item.allocatedBytes, 0)
}

function allocatedBytes({ config }: FakePool, { content, sizeBytes }: FakeVolume): number {
  return isThin(config.kind) ? contentBytes(content) : sizeBytes
}

export function volumeState(pool: FakePool, volume: FakeVolume): VolumeState {
  const { uid, name, sizeBytes } = volume
  const kernelDevice = `/dev/fake-${uid}`
  return {
    uid,
    name,
    sizeBytes,
    allocatedBytes: allocatedBytes(pool, volume),
    devicePath: volume.backing ? kernelDevice : `/dev/fake/${name}`,
    kernelDevice: volume.attached ? kernelDevice : undefined,
    ready: volume.attached && !volume.unlinked,
    warnings: [],
  }
}
