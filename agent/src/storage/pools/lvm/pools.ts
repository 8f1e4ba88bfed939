/** Prepares, lists and removes LVM pools. */
import { KeelsonError } from '@keelson/shared/errors'
import { checkPoolEmpty, vanishedPoolError } from '../checks.ts'
import { readSectorBytes } from '../device-size.ts'
import type {
  CallOptions,
  PoolConfig,
  PoolInventory,
  PoolState,
  RemovePoolOptions,
} from '../driver.ts'
import { ifExists } from '../errno.ts'
import {
  checkPoolRecord,
  deletePoolRecord,
  readPoolRecord,
  requireNewPool,
  writePoolRecord,
} from '../pool-record.ts'
import { ALL_TRASH_CUTOFF } from '../space.ts'
import { forgetVolumes, listRecords } from '../volume-records.ts'
import { describeAutoactivationRepair, disableAutoactivation } from './autoactivation.ts'
import type { LvmPoolContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { clearPendingDisks, releasePendingDisks, removeVolumeGroup } from './disks.ts'
import { describeExtension, extendPool } from './extend.ts'
import { checkPoolTags, openPool, readPoolLocation, requirePoolLocation } from './open-pool.ts'
import { preparePoolLocation } from './prepare-group.ts'
import { describePool } from './sizes.ts'
import { describeSnapshot } from './snapshots.ts'
import { deleteTagArgs, parseLvmTags, tagsOf } from './tags.ts'
import { emptyTrash } from './trash.ts'
import { describeVolume } from './volumes.ts'
import { describeZeroingRepair, enableZeroing } from './zeroing.ts'

/**
 * Makes an LVM pool usable and returns its state. Creates or adopts its volume group or thin pool
 * if the pool is new, corrects its LVM settings, and adds any disks that are new in its spec.
 */
export async function preparePool(
  context: LvmContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolState> {
  options.signal?.throwIfAborted()
  const location = requirePoolLocation(pool)
  const hostFilter = await context.hostFilter(/* refresh */ true)
  const record = await readPoolRecord(context.stateDirectory, pool)
  checkPoolRecord(pool, record)

  let contents = await readPoolLocation(context, pool)
  if (contents?.marks.pool === undefined) {
    // The storage is missing or has no pool tag. Set it up, unless the pool has existed before.
    requireNewPool(pool, record)
    await preparePoolLocation(context, pool, contents, options)
    contents = await openPool(context, pool)
  }

  checkPoolTags(pool, contents)

  const { thinPool } = contents
  const isThinPoolUsageUnknown = thinPool !== undefined && thinPool.dataShare === undefined
  if (isThinPoolUsageUnknown) {
    // Only an active thin pool reports its usage.
    const path = `${location.group}/${location.thinPool}`
    const command = ['lvchange', '--activate', 'y', '--ignoreactivationskip', path]
    await context.change(location.group, command, options)
    contents = await openPool(context, pool)
  }

  if (record?.phase !== 'prepared') await writePoolRecord(context.stateDirectory, pool, 'prepared')

  context.step('pool recorded')

  const hasZeroingChanged = await enableZeroing(context, contents, options)
  if (hasZeroingChanged) contents = await openPool(context, pool)

  await disableAutoactivation(context, contents, options)

  // Extend last, so that the pool is usable even if a new disk cannot be added.
  contents = await extendPool(context, pool, contents, options)
  await clearPendingDisks(context, pool)
  return readPoolState(pool, contents, hostFilter)
}

/** A logical volume has the largest sector size among the disks that it spans. */
async function readPoolState(...args: Parameters<typeof describePool>): Promise<PoolState> {
  const [, { group }] = args
  const sizes = await Promise.all(group.disks.map(({ path }) => ifExists(readSectorBytes(path))))
  const sectorBytes = Math.max(0, ...sizes.map((bytes) => bytes ?? 0))
  return { ...describePool(...args), ...(sectorBytes > 0 && { sectorBytes }) }
}

/**
 * Lists an LVM pool's capacity, volumes, snapshots and unmanaged LVs (`orphans`), and recorded
 * volumes whose LV is missing. `repair` describes the first defect that `preparePool` would fix.
 */
export async function listPool(
  context: LvmContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolInventory> {
  options.signal?.throwIfAborted()
  const contents = await openPool(context, pool)
  const presentUids = new Set(contents.volumes.map((volume) => volume.uid))
  const [hostFilter, repair, recordedVolumeUids, volumes] = await Promise.all([
    context.hostFilter(),
    describeZeroingRepair(contents) ??
      describeAutoactivationRepair(contents) ??
      describeExtension(pool, contents),
    listRecords(context, pool),
    Promise.all(contents.volumes.map((item) => describeVolume(context, contents.group, item))),
  ])

  return {
    state: { ...(await readPoolState(pool, contents, hostFilter)), ...(repair && { repair }) },
    volumes,
    snapshots: contents.snapshots.map((item) => describeSnapshot(contents, item)),
    missingVolumes: recordedVolumeUids.filter((uid) => !presentUids.has(uid)),
    orphans: contents.orphans,
  }
}

/**
 * Removes an LVM pool that has no volumes or snapshots. Storage that Keelson created is deleted if
 * it is empty, and adopted storage only loses Keelson's tags. Can resume after a crash.
 */
export async function removePool(
  context: LvmContext,
  pool: PoolConfig,
  options: RemovePoolOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  const record = await readPoolRecord(context.stateDirectory, pool)
  const contents = await readPoolLocation(context, pool)
  if (contents?.marks.pool === undefined) {
    // No tagged storage exists. That is expected if the pool was never prepared or its removal was
    // interrupted. Otherwise the storage has vanished, and the caller must declare the pool `lost`.
    const hasVanished = record !== undefined && record.phase !== 'removing'
    if (hasVanished && !options.lost) throw vanishedPoolError(pool)

    // A lost pool's storage is left untouched: only the node's records of it are dropped.
    if (!hasVanished) await finishRemoval(context, pool, contents)
    return deleteRecords(context, pool)
  }

  checkPoolTags(pool, contents)

  // A recorded volume counts even if its LV is lost.
  const recordedVolumeUids = await listRecords(context, pool)
  const uids = new Set([...contents.volumes.map((volume) => volume.uid), ...recordedVolumeUids])
  checkPoolEmpty(pool, uids.size, contents.snapshots.length)
  await emptyTrash(context, pool, ALL_TRASH_CUTOFF, options.signal)

  const remaining = await openPool(context, pool)
  checkNothingOpen(pool, remaining)
  await writePoolRecord(context.stateDirectory, pool, 'removing')
  context.step('pool removal recorded')

  await releaseLocation(context, pool, remaining)
  await finishRemoval(context, pool, await readPoolLocation(context, pool))
  await deleteRecords(context, pool)
}

/** Throws if any LV survived emptying the trash: it is open, or has unmanaged snapshots. */
function checkNothingOpen(pool: PoolConfig, contents: LvmPoolContents): void {
  const remaining = [...contents.trash.map((item) => item.volume), ...contents.unfinished]
  if (remaining.length === 0) return
  throw new KeelsonError('FAILED_PRECONDITION', `removed volumes of pool ${pool.name} are in use`, {
    reason: 'in-use',
    details: remaining.map(({ name }) => `${contents.group.name}/${name} is open or has snapshots`),
  })
}

/**
 * Gives up the pool's ownership of its volume group or thin pool by removing Keelson's tags. A thin
 * pool that Keelson created is deleted instead, unless it holds unmanaged LVs (`orphans`).
 */
async function releaseLocation(
  context: LvmContext,
  pool: PoolConfig,
  { group, thinPool, orphans }: LvmPoolContents,
): Promise<void> {
  const wasCreatedForPool = parseLvmTags(group.tags).made === pool.uid
  if (thinPool === undefined) {
    // A thick pool's tags are on the volume group. An empty group that Keelson created keeps them,
    // so that the next step, `finishRemoval`, recognizes the group and deletes it.
    const willBeDeleted = wasCreatedForPool && group.volumes.length === 0
    const untagArgs = willBeDeleted ? [] : deleteTagArgs(group.tags)
    if (untagArgs.length > 0) {
      await context.change(group.name, ['vgchange', ...untagArgs, group.name])
    }
  } else if (wasCreatedForPool && orphans.length === 0) {
    const path = `${group.name}/${thinPool.name}`
    await context.changeTogether(group.name, async (run) => {
      await run(['lvchange', '--activate', 'n', path])
      await run(['lvremove', path])
    })
  } else {
    // The thin pool stays, so let the host activate it at boot again.
    const path = `${group.name}/${thinPool.name}`
    const command = ['lvchange', '--setactivationskip', 'n', ...deleteTagArgs(thinPool.tags), path]
    await context.change(group.name, command)
  }

  context.step('pool released')
}

/**
 * Cleans up a volume group that Keelson created for this pool, as its `made` tag shows. Deletes the
 * group and frees its disks if it is unused, and otherwise only removes this pool's tags.
 */
async function finishRemoval(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents | undefined,
): Promise<void> {
  const group = contents?.group
  const { made: createdForPoolUid, pool: ownerPoolUid } = parseLvmTags(group?.tags ?? [])

  if (group !== undefined && createdForPoolUid === pool.uid) {
    const isAdoptedByOtherPool = ownerPoolUid !== undefined && ownerPoolUid !== pool.uid
    if (isAdoptedByOtherPool) {
      // Remove only the `made` tag, because the other pool still needs the rest. `tagsOf` always
      // puts the plain `keelson` tag first, so skip that entry.
      const [_plainKeelsonTag, ...madeTags] = tagsOf({ made: createdForPoolUid })
      await context.change(group.name, ['vgchange', ...deleteTagArgs(madeTags), group.name])
    } else if (group.volumes.length > 0) {
      await context.change(group.name, ['vgchange', ...deleteTagArgs(group.tags), group.name])
    } else {
      await removeVolumeGroup(context, pool, group)
    }
  }

  // Remove the PV labels from the disks of a deleted group, also if an earlier attempt crashed.
  await releasePendingDisks(context, pool)
}

/**
 * Deletes the files in the agent's state directory that record the pool, its volumes and its disks.
 */
async function deleteRecords(context: LvmContext, pool: PoolConfig): Promise<void> {
  await forgetVolumes(context, pool)
  await clearPendingDisks(context, pool)
  await deletePoolRecord(context.stateDirectory, pool)
}
