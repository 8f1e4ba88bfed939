/** Creates, updates and removes volumes in ZFS pools. Each step can resume after a crash. */
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { formatSize, isThin } from '@keelson/shared/model'
import { checkUid, checkVolume, missingVolumeError } from '../checks.ts'
import { checkDeviceLink, ensureDeviceLink, removeDeviceLink } from '../device-link.ts'
import type { CallOptions, PoolConfig, VolumeConfig, VolumeState } from '../driver.ts'
import { forgetVolume, recordVolume } from '../volume-records.ts'
import { runZfsTool } from './command.ts'
import type { StoredVolume, ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import { createVolume } from './create.ts'
import { waitForDevice, whileUnused, zvolPath } from './device.ts'
import { baseOf, PROPERTIES, trashName } from './names.ts'
import { openPool } from './open-pool.ts'
import { withSpace } from './trash.ts'
import {
  datasetVolumeName,
  describeVolume,
  deviceBytes,
  lacksReservation,
  reservationBytes,
} from './volume-state.ts'

/**
 * Creates or grows a volume's zvol as needed, waits for its device, and returns its state. The
 * volume gets a stable symlink, unless it is `backing` a DRBD device or `unlinked` during a
 * transfer.
 */
export async function ensureVolume(
  context: ZfsContext,
  pool: PoolConfig,
  volume: VolumeConfig,
  options: CallOptions,
): Promise<VolumeState> {
  options.signal?.throwIfAborted()
  const desired = checkVolume(volume)
  const contents = await openPool(context, pool)
  if (!desired.backing) await checkDeviceLink(context.deviceDirectory, desired)

  let stored = findVolume(contents, desired.uid)
  if (stored === undefined) {
    await createVolume(context, pool, contents, desired, options)
    stored = await rereadVolume(context, pool, desired)
  }

  if (datasetVolumeName(stored) !== desired.name) {
    throw new KeelsonError(
      'ALREADY_EXISTS',
      `volume ${desired.uid} is called ${datasetVolumeName(stored)}`,
    )
  }

  const hasChanged = await adjustVolume(context, pool, contents, stored, desired, options)
  if (hasChanged) stored = await rereadVolume(context, pool, desired)

  await recordVolume(context, pool, desired.uid)
  context.step('volume recorded')
  await waitForDevice(context, stored.dataset, options.signal)

  const device = zvolPath(stored.dataset.name)
  if (desired.backing || desired.unlinked) await removeDeviceLink(context.deviceDirectory, desired)
  else await ensureDeviceLink(context.deviceDirectory, desired, device)

  context.step('volume linked')
  return describeVolume(context, pool, stored)
}

function findVolume(contents: ZfsPoolContents, uid: string): StoredVolume | undefined {
  return contents.volumes.find((volume) => volume.uid === uid)
}

/** Rereads a volume that was just created or changed. Throws DATA_LOSS if it has disappeared. */
async function rereadVolume(
  context: ZfsContext,
  pool: PoolConfig,
  volume: VolumeConfig,
): Promise<StoredVolume> {
  const stored = findVolume(await openPool(context, pool), volume.uid)
  if (stored !== undefined) return stored
  throw new KeelsonError('DATA_LOSS', `volume ${volume.name} was removed outside Keelson`)
}

/** Updates a zvol's size, reservation and DRBD backing flag. Returns whether anything changed. */
async function adjustVolume(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  { dataset }: StoredVolume,
  volume: VolumeConfig,
  { signal }: CallOptions,
): Promise<boolean> {
  const propertyChanges: string[] = []
  const zvolBytes = Math.max(deviceBytes(volume.sizeBytes), dataset.volumeBytes)
  const grows = zvolBytes > dataset.volumeBytes
  if (grows) propertyChanges.push(`volsize=${zvolBytes}`)

  // A user property stores the exact requested size, which can grow within the zvol's last block.
  if (volume.sizeBytes > Number(dataset.marks.size)) {
    propertyChanges.push(`${PROPERTIES.size}=${volume.sizeBytes}`)
  }

  if (!isThin(pool.kind) && (grows || lacksReservation(pool, dataset))) {
    propertyChanges.push('refreservation=auto')
  }

  const backing = volume.backing ? 'yes' : 'no'
  if (dataset.marks.backing !== backing) propertyChanges.push(`${PROPERTIES.backing}=${backing}`)
  if (propertyChanges.length === 0) return false

  // A thick volume needs free space for the missing part of its reservation.
  const spaceRequest = {
    what: `growing volume ${volume.name} to ${formatSize(zvolBytes)}`,
    neededBytes: isThin(pool.kind)
      ? 0
      : Math.max(0, reservationBytes(zvolBytes) - dataset.reservedBytes),
  }

  await withSpace(context, pool, contents, spaceRequest, () =>
    runZfsTool(context.runner, 'zfs', ['set', ...propertyChanges, dataset.name], { signal }),
  )
  context.step('volume adjusted')
  return true
}

/**
 * Removes a volume's symlink and renames its zvol into the trash. Succeeds if the volume does not
 * exist. Throws FAILED_PRECONDITION if it is in use.
 */
export async function removeVolume(
  context: ZfsContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkUid('volume', uid)

  const stored = findVolume(await openPool(context, pool), uid)
  if (stored !== undefined) {
    const { dataset } = stored
    const name = datasetVolumeName(stored)
    await whileUnused(context, { name, dataset }, options.signal, async () => {
      // Remove the link first, so that no new user opens the device by its stable path.
      await removeDeviceLink(context.deviceDirectory, { name, uid })
      context.step('volume unlinked')

      const trashedName = `${baseOf(pool)}/${trashName(context.clock.now(), dataset.guid, uid)}`
      await ifFound(runZfsTool(context.runner, 'zfs', ['rename', dataset.name, trashedName]))
    })
    context.knownDevices.delete(dataset.guid)
    context.step('volume in trash')
  }

  await forgetVolume(context, pool, uid)
  context.step('volume forgotten')
}

/** Calls `read` with a volume's device. */
export async function readVolume(
  context: ZfsContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const { dataset } = (await openPool(context, pool)).volumes.find((one) => one.uid === uid) ?? {}
  if (dataset === undefined) throw missingVolumeError(pool, uid)

  await waitForDevice(context, dataset, undefined)
  await read(zvolPath(dataset.name))
}
