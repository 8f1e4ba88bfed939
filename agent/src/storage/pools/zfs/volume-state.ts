/** Derives the sizes and state of volumes and snapshots from their ZFS datasets. */
import { alignUp, formatSize, isThin } from '@keelson/shared/model'
import { devicePathOf, readDeviceLink } from '../device-link.ts'
import type { PoolConfig, SnapshotState, VolumeState } from '../driver.ts'
import type { StoredSnapshot, StoredVolume } from './contents.ts'
import type { ZfsContext } from './context.ts'
import type { Dataset } from './dataset.ts'
import { readKernelDevice, zvolPath } from './device.ts'

/** Block size of our volumes: small enough for databases, large enough to compress. */
export const BLOCK_BYTES = 16 * 1024

/** A zvol's size: the volume's size rounded up to whole blocks. */
export function deviceBytes(sizeBytes: number): number {
  return alignUp(sizeBytes, BLOCK_BYTES)
}

/**
 * The space that a thick zvol reserves: its size, plus 1/64 for two copies of its indirect blocks.
 */
export function reservationBytes(sizeBytes: number): number {
  return Math.ceil(deviceBytes(sizeBytes) * (1 + 1 / 64))
}

/**
 * The size that was requested for a volume. A zvol's size is rounded up to whole blocks, so the
 * exact size is stored in a user property. Falls back on the zvol's size if that property is
 * missing or outdated.
 */
export function requestedSizeBytes(dataset: Dataset): number {
  const requestedBytes = Number(dataset.marks.size)
  const isPropertyCurrent = deviceBytes(requestedBytes) === dataset.volumeBytes
  return isPropertyCurrent ? requestedBytes : dataset.volumeBytes
}

/** Whether a thick zvol is not fully reserved, as after cloning or an interrupted resize. */
export function lacksReservation(pool: PoolConfig, dataset: Dataset): boolean {
  return !isThin(pool.kind) && dataset.reservedBytes < dataset.volumeBytes
}

/** The volume's name from its dataset's properties, falling back on the UID. */
export function datasetVolumeName({ dataset, uid }: StoredVolume): string {
  return dataset.marks.name ?? uid
}

/** Builds a volume's state from its dataset and its links. */
export async function describeVolume(
  context: ZfsContext,
  pool: PoolConfig,
  volume: StoredVolume,
): Promise<VolumeState> {
  const { dataset, uid } = volume
  const name = datasetVolumeName(volume)
  const zvolDevice = zvolPath(dataset.name)

  // A volume that backs a DRBD device needs no symlink, because DRBD uses the zvol's own path.
  const isBacking = dataset.marks.backing === 'yes'
  const devicePath = isBacking ? zvolDevice : devicePathOf(context.deviceDirectory, name)
  const isLinked = isBacking || (await readDeviceLink(devicePath)) === zvolDevice
  const kernelDevice = await readKernelDevice(dataset.name)
  const unreservedBytes = dataset.volumeBytes - dataset.reservedBytes
  return {
    uid,
    name,
    sizeBytes: requestedSizeBytes(dataset),
    allocatedBytes: Math.max(dataset.referencedBytes, dataset.reservedBytes),
    devicePath,
    kernelDevice,
    ready: isLinked && kernelDevice !== undefined,
    ...(lacksReservation(pool, dataset) && {
      repair: `${formatSize(unreservedBytes)} of its space are not reserved`,
    }),
    warnings: [],
  }
}

/** Builds a snapshot's state from its dataset and the dataset's user properties (`marks`). */
export function describeSnapshot({ dataset, uid }: StoredSnapshot): SnapshotState {
  return {
    uid,
    name: dataset.marks.name ?? uid,
    volumeUid: dataset.marks.volume ?? '',
    sizeBytes: requestedSizeBytes(dataset),
    allocatedBytes: dataset.referencedBytes,
    // `Reflink` stands for any snapshot that shares blocks with its volume.
    method: 'Reflink',
    createdAt: Number(dataset.marks.created ?? 0),
  }
}
