/** Creates, updates and removes volumes in LVM pools. Each step can resume after a crash. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { checkUid, checkVolume, missingVolumeError } from '../checks.ts'
import {
  checkDeviceLink,
  devicePathOf,
  ensureDeviceLink,
  readDeviceLink,
  removeDeviceLink,
} from '../device-link.ts'
import type { CallOptions, PoolConfig, VolumeConfig, VolumeState } from '../driver.ts'
import { forgetVolume, recordVolume } from '../volume-records.ts'
import { activateVolume, withActiveSnapshot } from './activation.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { createVolume } from './create.ts'
import { deviceInUse, devicePath, isClaimed, readKernelDevice } from './device.ts'
import { changeVolumeTag, growVolume } from './grow.ts'
import { openPool } from './open-pool.ts'
import type { VolumeGroup } from './report.ts'
import { allocatedBytesOf, requestedSizeOf } from './sizes.ts'
import { destroyLogicalVolumes, moveToTrash } from './trash.ts'

/**
 * Creates, grows and activates a volume's LV as needed, updates its stable symlink, and returns its
 * state. A `backing` volume, which lies below a DRBD device, gets no symlink.
 */
export async function ensureVolume(
  context: LvmContext,
  pool: PoolConfig,
  volume: VolumeConfig,
  options: CallOptions,
): Promise<VolumeState> {
  options.signal?.throwIfAborted()
  const desired = checkVolume(volume)
  const contents = await openPool(context, pool)
  if (!desired.backing) await checkDeviceLink(context.deviceDirectory, desired)

  let item = contents.volumes.find((candidate) => candidate.uid === desired.uid)
  item ??= await createVolume(context, pool, contents, desired, options)

  if (item.marks.name !== desired.name) {
    throw new KeelsonError('ALREADY_EXISTS', `volume ${desired.uid} is called ${item.marks.name}`)
  }

  await recordVolume(context, pool, desired.uid)
  context.step('volume recorded')

  if (requestedSizeOf(contents.group, item) < desired.sizeBytes) {
    await removeLeftoverCowSnapshots(context, pool, contents, item)
    item = await growVolume(context, pool, contents, item, desired.sizeBytes, options)
  }

  item = await attachVolume(context, contents, item, desired)
  return describeVolume(context, contents.group, item)
}

/**
 * Activates a volume's LV, tags whether it backs a DRBD device, and returns the updated volume.
 * Creates the volume's stable symlink, or removes it if consumers must not open the LV: when it
 * backs DRBD, or is `unlinked` during a transfer.
 */
async function attachVolume(
  context: LvmContext,
  contents: LvmPoolContents,
  item: StoredItem,
  { backing: isBacking, unlinked }: VolumeConfig,
): Promise<StoredItem> {
  const group = contents.group.name
  const { uid, marks: tags, volume } = item
  const linkOwner = { uid, name: nameOf(item) }
  if (!volume.isActive) {
    await activateVolume(context, group, volume.name)
    context.step('volume activated')
  }

  const backingTag = isBacking ? 'yes' : undefined
  const needsLink = !isBacking && !unlinked
  if (!needsLink) await removeDeviceLink(context.deviceDirectory, linkOwner)

  await changeVolumeTag(context, contents, item, 'backing', backingTag)

  if (needsLink) {
    await ensureDeviceLink(context.deviceDirectory, linkOwner, devicePath(group, volume.name))
  }

  context.step('volume linked')
  return { uid, marks: { ...tags, backing: backingTag }, volume: { ...volume, isActive: true } }
}

/** The volume's name from its LV tags, falling back on the UID. */
function nameOf({ uid, marks }: StoredItem): string {
  return marks.name ?? uid
}

/** Builds a volume's state from its LV and its link. */
export async function describeVolume(
  context: LvmContext,
  group: VolumeGroup,
  item: StoredItem,
): Promise<VolumeState> {
  const { uid, marks: tags, volume } = item
  const device = devicePath(group.name, volume.name)

  // A volume that backs a DRBD device needs no symlink, because DRBD uses the LV's own path.
  const isBacking = tags.backing !== undefined
  const path = isBacking ? device : devicePathOf(context.deviceDirectory, nameOf(item))
  const isLinked = isBacking || (await readDeviceLink(path)) === device
  const kernelDevice = volume.isActive ? await readKernelDevice(group.name, volume.name) : undefined
  return {
    uid,
    name: nameOf(item),
    sizeBytes: requestedSizeOf(group, item),
    allocatedBytes: allocatedBytesOf(item),
    devicePath: path,
    kernelDevice,
    ready: isLinked && kernelDevice !== undefined,
    warnings: volume.problems.map((problem) => `LVM reports: ${problem}`),
  }
}

/**
 * Deactivates a volume, removes its symlink and moves its LV to the trash. Succeeds if the volume
 * does not exist. Throws FAILED_PRECONDITION if it is in use.
 */
export async function removeVolume(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkUid('volume', uid)

  const contents = await openPool(context, pool)
  const item = contents.volumes.find((candidate) => candidate.uid === uid)
  if (item !== undefined) {
    await removeLeftoverCowSnapshots(context, pool, contents, item)
    if (item.volume.isActive) await detachVolume(context, contents, item)

    await removeDeviceLink(context.deviceDirectory, { uid, name: nameOf(item) })
    context.step('volume unlinked')
    await moveToTrash(context, contents, item)
  }

  await forgetVolume(context, pool, uid)
  context.step('volume forgotten')
}

/** Deactivates a volume. Throws FAILED_PRECONDITION with its holders if it is in use. */
async function detachVolume(
  context: LvmContext,
  { group }: LvmPoolContents,
  item: StoredItem,
): Promise<void> {
  const { name: lvName } = item.volume
  if (await isClaimed(group.name, lvName)) throw await deviceInUse(group.name, lvName, nameOf(item))

  try {
    // LVM retries for a few seconds, which covers brief openers such as udev.
    await context.change(group.name, ['lvchange', '--activate', 'n', `${group.name}/${lvName}`])
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION') || error.reason !== 'in-use') throw error

    // Replace LVM's error with one that names the holders.
    throw await deviceInUse(group.name, lvName, nameOf(item))
  }

  context.step('volume deactivated')
}

/** Removes COW snapshots left by a crash, which would block growing or removing the volume. */
async function removeLeftoverCowSnapshots(
  context: LvmContext,
  pool: PoolConfig,
  { group, unfinished: temporaryLvs }: LvmPoolContents,
  { volume }: StoredItem,
): Promise<void> {
  // A copy-on-write (COW) snapshot has an origin but, unlike a thin snapshot, is in no thin pool.
  const cowSnapshots = temporaryLvs.filter(
    (lv) => lv.origin === volume.name && lv.poolName === undefined,
  )
  if (cowSnapshots.length > 0) await destroyLogicalVolumes(context, pool, group.name, cowSnapshots)
}

/** Calls `read` with a volume's device. An inactive LV is active only meanwhile. */
export async function readVolume(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const { group, volumes } = await openPool(context, pool)
  const { volume } = volumes.find((item) => item.uid === uid) ?? {}
  if (volume === undefined) throw missingVolumeError(pool, uid)

  if (volume.isActive) await read(devicePath(group.name, volume.name))
  else await withActiveSnapshot(context, group.name, volume.name, read)
}
