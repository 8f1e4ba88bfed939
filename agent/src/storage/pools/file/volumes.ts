/** Creates, updates and removes volumes in file pools. Each step can resume after a crash. */
import { unlink } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import {
  checkSource,
  checkUid,
  checkVolume,
  lostVolumeError,
  missingVolumeError,
} from '../checks.ts'
import {
  checkDeviceLink,
  devicePathOf,
  ensureDeviceLink,
  readDeviceLink,
  removeDeviceLink,
} from '../device-link.ts'
import type { CallOptions, PoolConfig, VolumeConfig, VolumeState } from '../driver.ts'
import { ifExists } from '../errno.ts'
import { describeHolders } from '../holders.ts'
import { readPoolCapacity } from './capacity.ts'
import type { FileContext } from './context.ts'
import { copySparsely, createEmpty, growImage, incomingPath, makeImage, reflink } from './image.ts'
import { attachLoop, claimDevice, detachLoop, growLoop, type LoopDevice } from './loop.ts'
import { type VolumeName, volumeFileName } from './names.ts'
import { openPoolDirectory, type PoolDirectory } from './pool-directory.ts'
import { readCapabilities } from './pool-state.ts'
import { findSnapshot } from './snapshot-store.ts'
import { moveToTrash, withSpace } from './trash.ts'
import {
  chooseLoop,
  describeVolume,
  findVolume,
  findVolumeLoops,
  forgetVolume,
  linkDirectory,
  listRecords,
  needsPreallocation,
  readVolumeImage,
  recordVolume,
  type VolumeImage,
  volumeOfFile,
} from './volume-store.ts'

/**
 * Creates or grows a volume's file as needed, attaches it as a loop device, and returns its state.
 * Points the volume's stable symlink at the device, except during a transfer (`unlinked`).
 * `context.step` only marks the points at which tests simulate a crash.
 */
export async function ensureVolume(
  context: FileContext,
  pool: PoolConfig,
  volume: VolumeConfig,
  options: CallOptions,
): Promise<VolumeState> {
  options.signal?.throwIfAborted()
  const desired = checkVolume(volume)
  const directory = await openPoolDirectory(pool)
  const backsDrbdDevice = desired.backing ?? false
  const linksPath = linkDirectory(context, backsDrbdDevice)
  await checkDeviceLink(linksPath, desired)

  let image = await findVolume(pool, directory, desired.uid)
  if (image === undefined) {
    image = await createVolume(context, pool, directory, desired, options)
  } else if (image.name !== desired.name) {
    throw new KeelsonError('ALREADY_EXISTS', `volume ${desired.uid} is called ${image.name}`)
  } else if (image.sizeBytes < desired.sizeBytes || needsPreallocation(pool, image)) {
    image = await growVolume(context, pool, directory, image, desired.sizeBytes, options)
  }

  await recordVolume(directory, desired.uid)
  context.step('volume recorded')

  const loop = await attachVolume(context, directory, image, linksPath, options)
  if (desired.unlinked) await removeDeviceLink(linksPath, image)
  else await ensureDeviceLink(linksPath, image, loop.path)

  context.step('volume linked')
  return describeVolume(context, pool, image, [loop])
}

/** Creates a volume's file, either empty or with the content of its source snapshot. */
async function createVolume(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  volume: VolumeConfig,
  options: CallOptions,
): Promise<VolumeImage> {
  // If the coordinator (`provisioned`) or the pool's records say that the volume has existed, its
  // data is lost. An empty replacement would hide that loss.
  if (volume.provisioned || (await listRecords(pool, directory)).includes(volume.uid)) {
    throw lostVolumeError(pool, volume.uid, await recoveryHints(context, directory, volume.uid))
  }

  const source = await findSource(pool, directory, volume)
  const { supportsReflink } = await readCapabilities(context, directory)

  // A thick (FILE) volume owns every block, so it never shares those of its source.
  const sharesBlocks = supportsReflink && pool.kind === 'FILE_THIN'
  const bytesToCopy = sharesBlocks ? 0 : (source?.allocatedBytes ?? 0)
  const request = {
    what: `volume ${volume.name}`,
    neededBytes: pool.kind === 'FILE' ? volume.sizeBytes : bytesToCopy,
    state: await readPoolCapacity(context, pool, directory),
  }

  await withSpace(context, pool, directory, request, () =>
    makeImage(context, directory, 'volumes', volumeFileName(volume), async (path) => {
      if (source === undefined) await createEmpty(path)
      else if (sharesBlocks) await reflink(source.path, path)
      else await copySparsely(context, source.path, path, options)

      context.step('volume filled')
      await growImage(context, pool, path, volume.sizeBytes, options)
    }),
  )

  return requireVolumeImage(directory, volume)
}

/**
 * Finds the file of the snapshot that a new volume is restored from; undefined for an empty volume.
 * Throws if the snapshot is missing or larger than the volume.
 */
async function findSource(pool: PoolConfig, directory: PoolDirectory, volume: VolumeConfig) {
  const uid = volume.sourceSnapshotUid
  if (uid === undefined) return undefined

  const source = await findSnapshot(pool, directory, uid)
  if (source === undefined) {
    const problem = `volume ${volume.name} starts from snapshot ${uid}, which is not in pool ${pool.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  checkSource(volume, source.state)
  return { path: source.path, allocatedBytes: source.state.allocatedBytes }
}

/** Recovery hints for a deleted file, whose data survives while a loop device is attached. */
async function recoveryHints(
  context: FileContext,
  directory: PoolDirectory,
  uid: string,
): Promise<string[]> {
  const loops = await findVolumeLoops(context, directory, uid)
  return loops.map((loop) => `${loop.path} still has the data: copy it before anything detaches it`)
}

/**
 * Grows a volume's file to at least `wantedBytes`, and returns the updated file. In a thick (FILE)
 * pool, this also reallocates any holes that discards have left.
 */
async function growVolume(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  image: VolumeImage,
  wantedBytes: number,
  options: CallOptions,
): Promise<VolumeImage> {
  const sizeBytes = Math.max(image.sizeBytes, wantedBytes)
  const request = {
    what: `growing volume ${image.name} to ${formatSize(sizeBytes)}`,
    // Holes within the current size are already deducted from the pool's free space.
    neededBytes: pool.kind === 'FILE' ? sizeBytes - image.sizeBytes : 0,
    state: await readPoolCapacity(context, pool, directory),
  }

  await withSpace(context, pool, directory, request, () =>
    growImage(context, pool, image.path, sizeBytes, options),
  )
  context.step('volume grown')
  return requireVolumeImage(directory, image)
}

/** Reads a volume's file that was just written. Throws DATA_LOSS if the file has disappeared. */
async function requireVolumeImage(
  directory: PoolDirectory,
  volume: { readonly name: string; readonly uid: string },
): Promise<VolumeImage> {
  const image = await readVolumeImage(directory, { name: volume.name, uid: volume.uid })
  if (image !== undefined) return image
  throw new KeelsonError('DATA_LOSS', `volume ${volume.name} was removed outside Keelson`)
}

/**
 * Returns a loop device with the full size of the volume's file, reusing an attached device if
 * possible. `linksPath` is the directory of the volume's stable symlink.
 */
async function attachVolume(
  context: FileContext,
  directory: PoolDirectory,
  image: VolumeImage,
  linksPath: string,
  options: CallOptions,
): Promise<LoopDevice> {
  const linkTarget = await readDeviceLink(devicePathOf(linksPath, image.name))
  let loop = await chooseLoop(await findVolumeLoops(context, directory, image.uid), linkTarget)
  if (loop === undefined) {
    loop = await attachLoop(context.runner, image.path, options.signal)
    context.step('volume attached')
  }

  if (loop.sizeBytes !== image.sizeBytes) {
    loop = await growLoop(context.runner, loop, options.signal)
    context.step('device grown')
  }

  return loop
}

/**
 * Detaches a volume's loop devices, removes its symlinks and moves its file to the trash. Succeeds
 * if the volume does not exist. Throws FAILED_PRECONDITION if it is in use.
 */
export async function removeVolume(
  context: FileContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkUid('volume', uid)

  const directory = await openPoolDirectory(pool)
  const image = await findVolume(pool, directory, uid)
  for (const loop of await findVolumeLoops(context, directory, uid)) {
    await detachVolume(context, directory, loop, options)
  }

  if (image !== undefined) {
    await removeLinks(context, image)
    context.step('volume unlinked')

    const fileName = volumeFileName(image)
    const incompleteFile = incomingPath(directory, fileName)
    await ifExists(unlink(incompleteFile))
    await moveToTrash(context, directory, 'volume', fileName)
  }

  await forgetVolume(directory, uid)
  context.step('volume forgotten')
}

/**
 * Removes both symlinks that a volume may have: for its consumers, and as a DRBD backing device.
 */
async function removeLinks(context: FileContext, volume: VolumeName): Promise<void> {
  for (const isBacking of [false, true]) {
    await removeDeviceLink(linkDirectory(context, isBacking), volume)
  }
}

/** Detaches a volume's loop device. Throws FAILED_PRECONDITION with its holders if it is in use. */
async function detachVolume(
  context: FileContext,
  directory: PoolDirectory,
  loop: LoopDevice,
  options: CallOptions,
): Promise<void> {
  const volume = volumeOfFile(directory, loop.backingFile)
  const inUseError = async () =>
    new KeelsonError('FAILED_PRECONDITION', `volume ${volume?.name} is in use`, {
      reason: 'in-use',
      details: await describeHolders(loop.path),
    })

  // Hold the device exclusively, so that it cannot be mounted before it is detached.
  const claim = await claimDevice(loop)
  if (claim === 'gone') return
  if (claim === 'in-use') throw await inUseError()

  // A handle that leaked after an error would keep the volume in use.
  await using heldDevice = claim

  // Remove the links first, so that no new user opens the device by its stable path.
  if (volume !== undefined) await removeLinks(context, volume)

  context.step('device claimed')

  // A process that opened the device without O_EXCL allows the claim, but delays the detach.
  if (!(await detachLoop(context.runner, context.clock, loop, heldDevice, options.signal))) {
    throw await inUseError()
  }

  context.step('device detached')
}

/** Calls `read` with a volume's file. */
export async function readVolume(
  _: FileContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const image = await findVolume(pool, await openPoolDirectory(pool), uid)
  if (image === undefined) throw missingVolumeError(pool, uid)

  await read(image.path)
}
