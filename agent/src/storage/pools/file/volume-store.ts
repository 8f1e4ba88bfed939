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

/** The volume whose data is at a path, by name only. */
export function volumeOfFile(directory: PoolDirectory, file: string): VolumeName | undefined {
  return dirname(file) === directory.volumes ? parseVolumeFileName(basename(file)) : undefined
}

/** Whether a loop device maps a whole, undeleted file read-write. */
export function isUsableLoop(loop: LoopDevice): boolean {
  return loop.regular && !loop.backingDeleted
}

/**
 * The device that the volume's link should point to. Each device over a file has its own page
 * cache, so among duplicates one that is in use wins over the one that is `linked`.
 */
export async function chooseLoop(
  loops: readonly LoopDevice[],
  linked: string | undefined,
): Promise<LoopDevice | undefined> {
  const usableLoops = loops
    .filter(isUsableLoop)
    .sort((a, b) => Number(b.path === linked) - Number(a.path === linked))
  if (usableLoops.length > 1) {
    for (const loop of usableLoops) {
      if ((await findHolders(loop.path)).length > 0) return loop
    }
  }

  return usableLoops[0]
}

/**
 * The directory of volume links, or of the links to DRBD backing volumes. Loop devices have no
 * stable names, so DRBD needs a link too.
 */
export function linkDirectory({ deviceDirectory }: FileContext, isBacking: boolean): string {
  return isBacking ? join(deviceDirectory, '.backing') : deviceDirectory
}

/** Builds a volume's state from its image, its link and all loop devices over its file. */
export async function describeVolume(
  context: FileContext,
  pool: PoolConfig,
  image: VolumeImage,
  loops: readonly LoopDevice[],
): Promise<VolumeState> {
  const [consumerLink, backingLink] = await Promise.all([
    readLink(context, image, false, loops),
    readLink(context, image, true, loops),
  ])

  const { devicePath, linked } = backingLink.linked ? backingLink : consumerLink
  const loop = linked ?? loops.find(isUsableLoop)
  const preferred = linked && (await chooseLoop(loops, linked.path))

  const warnings: string[] = []
  for (const other of loops.filter((other) => other !== loop)) {
    warnings.push(`${other.path} is attached to the same file: writing through both corrupts it`)
  }

  if (loop?.directIo === false) warnings.push('attached without direct I/O: data is cached twice')
  return {
    uid: image.uid,
    name: image.name,
    sizeBytes: image.sizeBytes,
    allocatedBytes: image.allocatedBytes,
    devicePath,
    kernelDevice: loop?.path,
    ready: linked?.sizeBytes === image.sizeBytes,
    ...(needsPreallocation(pool, image) && { repair: describeDiscardedSpace(image) }),
    ...(preferred !== linked && {
      repair: `${preferred?.path} is in use, but a duplicate is linked`,
    }),
    warnings,
  }
}

async function readLink(
  context: FileContext,
  image: VolumeImage,
  isBacking: boolean,
  loops: readonly LoopDevice[],
) {
  const devicePath = devicePathOf(linkDirectory(context, isBacking), image.name)
  const target = await readDeviceLink(devicePath)
  return { devicePath, linked: loops.find((loop) => loop.path === target && isUsableLoop(loop)) }
}

function describeDiscardedSpace(image: ImageStats): string {
  const discardedBytes = image.sizeBytes - image.allocatedBytes
  return `${formatSize(discardedBytes)} of its preallocated space was freed by discards`
}

/** Whether a preallocated file has holes, as zeroing through the device can punch. */
export function needsPreallocation(pool: PoolConfig, image: ImageStats): boolean {
  return pool.kind === 'FILE' && image.allocatedBytes < image.sizeBytes
}

/**
 * Uids of the volumes that were created and not removed. A record without a file is data loss that
 * would otherwise look like a volume still to be created.
 */
export async function listRecords(pool: PoolConfig, directory: PoolDirectory): Promise<string[]> {
  return listPoolSubdirectory(pool, directory, 'records')
}

/** Records that a volume exists; idempotent. */
export async function recordVolume(directory: PoolDirectory, uid: string): Promise<void> {
  const path = join(directory.records, uid)
  const isNew = await wrapSystemErrors(`record volume ${uid}`, async () => {
    if (await readImage(path)) return false

    await (await open(path, 'a', 0o600)).close()
    return true
  })
  if (isNew) await syncDirectory(directory.records)
}

/** Deletes a removed volume's record; idempotent. */
export async function forgetVolume(directory: PoolDirectory, uid: string): Promise<void> {
  await wrapSystemErrors(`forget volume ${uid}`, () =>
    ifExists(unlink(join(directory.records, uid))),
  )
  await syncDirectory(directory.records)
}
