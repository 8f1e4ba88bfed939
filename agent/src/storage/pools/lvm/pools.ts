/** Prepares, lists and removes LVM pools. */
import { KeelsonError } from '@keelson/shared/errors'
import { checkPoolEmpty, vanishedPoolError } from '../checks.ts'
import type {
  CallOptions,
  PoolConfig,
  PoolInventory,
  PoolState,
  RemovePoolOptions,
} from '../driver.ts'
import {
  checkPoolRecord,
  forgetPool,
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
import { deleteTags, parseLvmTags, tagsOf } from './tags.ts'
import { emptyTrash } from './trash.ts'
import { describeVolume } from './volumes.ts'
import { describeZeroingRepair, enableZeroing } from './zeroing.ts'

/** See StorageDriver.preparePool. */
export async function preparePool(
  context: LvmContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolState> {
  options.signal?.throwIfAborted()
  const place = requirePoolLocation(pool)
  const host = await context.hostFilter(true)
  const record = await readPoolRecord(context.stateDirectory, pool)
  checkPoolRecord(pool, record)

  let contents = await readPoolLocation(context, pool)
  if (contents?.marks.pool === undefined) {
    requireNewPool(pool, record)
    await preparePoolLocation(context, pool, contents, options)
    contents = await openPool(context, pool)
  }

  checkPoolTags(pool, contents)

  if (contents.thinPool !== undefined && contents.thinPool.dataShare === undefined) {
    // Only an active thin pool reports its usage.
    const path = `${place.group}/${place.thinPool}`
    const line = ['lvchange', '--activate', 'y', '--ignoreactivationskip', path]
    await context.change(place.group, line, options)
    contents = await openPool(context, pool)
  }

  if (record?.phase !== 'prepared') await writePoolRecord(context.stateDirectory, pool, 'prepared')

  context.step('pool recorded')
  if (await enableZeroing(context, contents, options)) contents = await openPool(context, pool)

  await disableAutoactivation(context, contents, options)

  // Last, because the pool works also without the disks that cannot be added.
  contents = await extendPool(context, pool, contents, options)
  await clearPendingDisks(context, pool)
  return describePool(pool, contents, host)
}

/** See StorageDriver.listPool. */
export async function listPool(
  context: LvmContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolInventory> {
  options.signal?.throwIfAborted()
  const contents = await openPool(context, pool)
  const present = new Set(contents.volumes.map((volume) => volume.uid))
  const [host, repair, records, volumes] = await Promise.all([
    context.hostFilter(),
    describeZeroingRepair(contents) ??
      describeAutoactivationRepair(contents) ??
      describeExtension(pool, contents),
    listRecords(context, pool),
    Promise.all(contents.volumes.map((item) => describeVolume(context, contents.group, item))),
  ])

  return {
    state: { ...describePool(pool, contents, host), ...(repair && { repair }) },
    volumes,
    snapshots: contents.snapshots.map((item) => describeSnapshot(contents, item)),
    missingVolumes: records.filter((uid) => !present.has(uid)),
    orphans: contents.orphans,
  }
}

/** See StorageDriver.removePool. */
export async function removePool(
  context: LvmContext,
  pool: PoolConfig,
  options: RemovePoolOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  const record = await readPoolRecord(context.stateDirectory, pool)
  const contents = await readPoolLocation(context, pool)
  if (contents?.marks.pool === undefined) {
    const isLost = record !== undefined && record.phase !== 'removing'
    if (isLost && !options.lost) throw vanishedPoolError(pool)
    if (!isLost) await finishRemoval(context, pool, contents)
    return forget(context, pool)
  }

  checkPoolTags(pool, contents)

  const records = await listRecords(context, pool)
  const uids = new Set([...contents.volumes.map((volume) => volume.uid), ...records])
  checkPoolEmpty(pool, uids.size, contents.snapshots.length)
  await emptyTrash(context, pool, ALL_TRASH_CUTOFF, options.signal)

  const left = await openPool(context, pool)
  checkNothingOpen(pool, left)
  await writePoolRecord(context.stateDirectory, pool, 'removing')
  context.step('pool removal recorded')
  await releasePlace(context, pool, left)
  await finishRemoval(context, pool, await readPoolLocation(context, pool))
  await forget(context, pool)
}

/** What the emptied trash still holds is open, or has snapshots that are not ours. */
function checkNothingOpen(pool: PoolConfig, contents: LvmPoolContents): void {
  const left = [...contents.trash.map((item) => item.volume), ...contents.unfinished]
  if (left.length === 0) return
  throw new KeelsonError('FAILED_PRECONDITION', `removed volumes of pool ${pool.name} are in use`, {
    reason: 'in-use',
    details: left.map(({ name }) => `${contents.group.name}/${name} is open or has snapshots`),
  })
}

/** Takes our mark off the place; a thin pool that was made with its group goes altogether. */
async function releasePlace(
  context: LvmContext,
  pool: PoolConfig,
  { group, thinPool, orphans }: LvmPoolContents,
): Promise<void> {
  const isOwn = parseLvmTags(group.tags).made === pool.uid
  if (thinPool === undefined) {
    // The mark of a group that is ours altogether goes with it.
    const marks = isOwn && group.volumes.length === 0 ? [] : deleteTags(group.tags)
    if (marks.length > 0) await context.change(group.name, ['vgchange', ...marks, group.name])
  } else if (isOwn && orphans.length === 0) {
    const path = `${group.name}/${thinPool.name}`
    await context.changeTogether(group.name, async (run) => {
      await run(['lvchange', '--activate', 'n', path])
      await run(['lvremove', path])
    })
  } else {
    const path = `${group.name}/${thinPool.name}`
    const line = ['lvchange', '--setactivationskip', 'n', ...deleteTags(thinPool.tags), path]
    await context.change(group.name, line)
  }

  context.step('pool released')
}

/** Removes the group if it was made for this pool and is empty; else only what says so. */
async function finishRemoval(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents | undefined,
): Promise<void> {
  const group = contents?.group
  const marks = parseLvmTags(group?.tags ?? [])
  if (group !== undefined && marks.made === pool.uid) {
    // Another pool may have been put beside a thin pool since.
    const isShared = marks.pool !== undefined && marks.pool !== pool.uid
    const tags = isShared ? tagsOf({ made: marks.made }).slice(1) : group.tags
    if (group.volumes.length === 0 && !isShared) await removeVolumeGroup(context, pool, group)
    else await context.change(group.name, ['vgchange', ...deleteTags(tags), group.name])
  }

  await releasePendingDisks(context, pool)
}

async function forget(context: LvmContext, pool: PoolConfig): Promise<void> {
  await forgetVolumes(context, pool)
  await clearPendingDisks(context, pool)
  await forgetPool(context.stateDirectory, pool)
}
