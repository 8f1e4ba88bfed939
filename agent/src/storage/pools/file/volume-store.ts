/** Lists and inspects the volume files, loop devices and volume records of a file pool. */

import { open, unlink } from 'node:fs/promises'
import { basename, dirname, join } from 'node:path'
import { syncDirectory } from '@keelson/shared/exec'
import { formatSize } from '@keelson/shared/model'
import { devicePathOf, readDeviceLink } from '../device-link.ts'
import type { PoolConfig, VolumeState } from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import { findHolders } from '../holders.ts'
import type { FileContext } from './context.ts'
import { type ImageStats, readImage } from './image.ts'
import type { LoopDevice } from './loop.ts'
import { parseVolumeFileName, type VolumeName, volumeFileName } from './names.ts'
import { listPoolSubdirectory, type PoolDirectory } from './pool-directory.ts'
import { findPoolLoops } from './pool-loops.ts'

/** A volume's file. */
export interface VolumeImage extends VolumeName, ImageStats {
  readonly path: string
}

/** The files of all volumes, by file name. */
export async function listVolumes(
  pool: PoolConfig,
  directory: PoolDirectory,
): Promise<VolumeImage[]> {
  const fileNames = await listPoolSubdirectory(pool, directory, 'volumes')
  const names = fileNames.map(parseVolumeFileName).filter((name) => name !== undefined)
  const images = await Promise.all(names.map((name) => readVolumeImage(directory, name)))
  return images.filter((image) => image !== undefined)
}

/** The file of a volume, or undefined. */
export async function findVolume(
  pool: PoolConfig,
  directory: PoolDirectory,
  uid: string,
): Promise<VolumeImage | undefined> {
  for (const fileName of await listPoolSubdirectory(pool, directory, 'volumes')) {
    const name = parseVolumeFileName(fileName)
    if (name?.uid === uid) return readVolumeImage(directory, name)
  }

  return undefined
}

/** Reads the file of a volume whose name is known. */
export async function readVolumeImage(
  directory: PoolDirectory,
  name: VolumeName,
): Promise<VolumeImage | undefined> {
  const path = join(directory.volumes, volumeFileName(name))
  const stats = await readImage(path)
  return stats && { ...name, ...stats, path }
}

/** Loop devices backed by a volume's file, even if the file has been deleted. */
export function findVolumeLoops(
  { runner }: FileContext,
  directory: PoolDirectory,
  uid: string,
): Promise<LoopDevice[]> {
  return findPoolLoops(runner, directory, (file) => volumeOfFile(directory, file)?.uid === uid)
}

/**
 * Parses a volume's name and UID from a file path, without accessing the file. Returns undefined
 * unless the path is that of a volume file in this pool.
 */
export function volumeOfFile(directory: PoolDirectory, file: string): VolumeName | undefined {
  return dirname(file) === directory.volumes ? parseVolumeFileName(basename(file)) : undefined
}

/** Whether a loop device maps a whole, undeleted file read-write. */
export function isUsableLoop(loop: LoopDevice): boolean {
  return loop.regular && !loop.backingDeleted
}

/**
 * Chooses which of the loop devices over a volume's file its stable symlink should point to.
 * `linkTarget` is the symlink's current target. Returns undefined if no device is usable.
 */
export async function chooseLoop(
  loops: readonly LoopDevice[],
  linkTarget: string | undefined,
): Promise<LoopDevice | undefined> {
  // Sort the currently linked device first, which makes it the default.
  const usableLoops = loops
    .filter(isUsableLoop)
    .sort((a, b) => Number(b.path === linkTarget) - Number(a.path === linkTarget))

  // Each loop device has its own page cache, so writing through two of them corrupts the file. If
  // one of several devices is already in use, new users must get that same device.
  if (usableLoops.length > 1) {
    for (const loop of usableLoops) {
      if ((await findHolders(loop.path)).length > 0) return loop
    }
  }

  return usableLoops[0]
}

/**
 * The directory that holds a volume's stable symlink. A volume that backs a DRBD device
 * (`isBacking`) is linked in a hidden subdirectory: it is not for consumers, but DRBD needs a
 * stable path too, and loop device names change.
 */
export function linkDirectory({ deviceDirectory }: FileContext, isBacking: boolean): string {
  return isBacking ? join(deviceDirectory, '.backing') : deviceDirectory
}

/** Warnings about `loop`, a volume's device, and about any other loop devices over its file. */
function loopWarnings(loop: LoopDevice | undefined, loops: readonly LoopDevice[]): string[] {
  const warnings: string[] = []
  for (const other of loops.filter((other) => other !== loop)) {
    warnings.push(`${other.path} is attached to the same file: writing through both corrupts it`)
  }

  if (loop?.directIo === false) warnings.push('attached without direct I/O: data is cached twice')
  return warnings
}

/**
 * Builds a volume's state from its file, its symlink and all loop devices over that file. The
 * result's `repair` describes a defect that `ensureVolume` would fix, if there is one.
 */
export async function describeVolume(
  context: FileContext,
  pool: PoolConfig,
  image: VolumeImage,
  loops: readonly LoopDevice[],
): Promise<VolumeState> {
  // A volume has a symlink either for its consumers, or for the DRBD device that it backs.
  const [consumerLink, backingLink] = await Promise.all([
    readLink(linkDirectory(context, /* isBacking */ false), image, loops),
    readLink(linkDirectory(context, /* isBacking */ true), image, loops),
  ])

  const { devicePath, linked: linkedLoop } = backingLink.linked ? backingLink : consumerLink

  // An unlinked volume still reports its kernel device, but is not `ready`.
  const reportedLoop = linkedLoop ?? loops.find(isUsableLoop)

  // If the file has several loop devices, the symlink must point to the device that is in use.
  const preferredLoop = linkedLoop && (await chooseLoop(loops, linkedLoop.path))
  const isWrongLoopLinked = preferredLoop !== linkedLoop

  return {
    uid: image.uid,
    name: image.name,
    sizeBytes: image.sizeBytes,
    allocatedBytes: image.allocatedBytes,
    devicePath,
    kernelDevice: reportedLoop?.path,
    ready: linkedLoop?.sizeBytes === image.sizeBytes,
    ...(needsPreallocation(pool, image) && { repair: describeDiscardedSpace(image) }),
    ...(isWrongLoopLinked && {
      repair: `${preferredLoop?.path} is in use, but a duplicate is linked`,
    }),
    warnings: loopWarnings(reportedLoop, loops),
  }
}

/**
 * Returns the path of a volume's symlink in `linksPath`, and as `linked` the usable loop device
 * that the symlink points to, if any.
 */
async function readLink(linksPath: string, image: VolumeImage, loops: readonly LoopDevice[]) {
  const devicePath = devicePathOf(linksPath, image.name)
  const target = await readDeviceLink(devicePath)
  return { devicePath, linked: loops.find((loop) => loop.path === target && isUsableLoop(loop)) }
}

function describeDiscardedSpace(image: ImageStats): string {
  const discardedBytes = image.sizeBytes - image.allocatedBytes
  return `${formatSize(discardedBytes)} of its preallocated space was freed by discards`
}

/**
 * Whether a volume file in a thick (FILE) pool is no longer fully allocated. Discarding or zeroing
 * through the loop device punches holes in the file.
 */
export function needsPreallocation(pool: PoolConfig, image: ImageStats): boolean {
  return pool.kind === 'FILE' && image.allocatedBytes < image.sizeBytes
}

/**
 * The UIDs of the volumes that were created in this pool and not removed. These records distinguish
 * a volume whose file was lost from a volume that is yet to be created.
 */
export async function listRecords(pool: PoolConfig, directory: PoolDirectory): Promise<string[]> {
  return listPoolSubdirectory(pool, directory, 'records')
}

/** Durably records that a volume exists, as an empty file named after its UID. Idempotent. */
export async function recordVolume(directory: PoolDirectory, uid: string): Promise<void> {
  const path = join(directory.records, uid)
  const wasRecordCreated = await wrapSystemErrors(`record volume ${uid}`, async () => {
    const recordStats = await readImage(path)
    const isAlreadyRecorded = recordStats !== undefined
    if (isAlreadyRecorded) return false

    await (await open(path, 'a', 0o600)).close()
    return true
  })
  if (wasRecordCreated) await syncDirectory(directory.records)
}

/** Deletes a removed volume's record; idempotent. */
export async function forgetVolume(directory: PoolDirectory, uid: string): Promise<void> {
  await wrapSystemErrors(`forget volume ${uid}`, () =>
    ifExists(unlink(join(directory.records, uid))),
  )
  await syncDirectory(directory.records)
}
