/**
 * Creates, reads and removes snapshots in LVM pools. Thin snapshots share blocks. Thick ones are
 * copied from a temporary copy-on-write snapshot, which doubles every write and is removed once the
 * copy is complete.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp, formatSize } from '@keelson/shared/model'
import { checkSnapshot, checkUid, missingSnapshotError, requireSameSnapshot } from '../checks.ts'
import type { CallOptions, PoolConfig, SnapshotConfig, SnapshotState } from '../driver.ts'
import { activateVolume, withActiveSnapshot } from './activation.ts'
import { createFilledVolume, createThinSnapshot, withTemporaryVolume } from './allocate.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { copyDevice, devicePath } from './device.ts'
import { cowSnapshotName, snapshotName } from './names.ts'
import { openPool } from './open-pool.ts'
import { allocatedBytesOf, freeBytes, requestedSizeOf, trashBytes } from './sizes.ts'
import { addTagArgs, type LvmTags } from './tags.ts'
import { destroyLogicalVolumes, moveToTrash, withSpace } from './trash.ts'

/** Overhead of a copy-on-write (COW) snapshot's exception table: 16 bytes per 4 KiB chunk. */
const COW_OVERHEAD = 1 / 256
/** Minimum COW space for writes during the copy, as a fraction of the volume's size. */
const MIN_COW_FRACTION = 0.1

/**
 * Takes a snapshot of a volume, or returns the snapshot if it already exists. A thin pool uses an
 * LVM thin snapshot, and a thick pool makes a full copy.
 */
export async function createSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  snapshot: SnapshotConfig,
  options: CallOptions,
): Promise<SnapshotState> {
  options.signal?.throwIfAborted()
  checkSnapshot(snapshot)

  const isThin = pool.kind === 'LVM_THIN'

  // The volume's writes may be suspended during this call, so a thin pool saves time by using the
  // cached LVM report. Its free space may be outdated, but a thin snapshot needs no space.
  const contents = await openPool(context, pool, isThin ? context.recentGroup : context.readGroup)
  const existing = contents.snapshots.find((item) => item.uid === snapshot.uid)
  if (existing !== undefined) {
    return requireSameSnapshot(describeSnapshot(contents, existing), snapshot)
  }

  const source = contents.volumes.find((item) => item.uid === snapshot.volumeUid)
  if (source === undefined) {
    const problem = `volume ${snapshot.volumeUid} is not in pool ${pool.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  // The snapshot's LV tags. `of` is the source volume, and `taken` its allocated bytes.
  const marks: LvmTags = {
    pool: pool.uid,
    cluster: pool.clusterId,
    name: snapshot.name,
    of: snapshot.volumeUid,
    created: String(context.clock.now()),
    size: source.marks.size,
    taken: isThin ? String(allocatedBytesOf(source)) : undefined,
  }

  const name = snapshotName(snapshot.uid)
  if (isThin) {
    const thinSnapshot = { name, marks, isActive: false }
    const spaceRequest = { what: `snapshot ${snapshot.name}`, neededBytes: 0 }
    await withSpace(context, pool, contents, spaceRequest, () =>
      createThinSnapshot(context, contents, source.volume, thinSnapshot, options),
    )
  } else {
    await copyVolume(context, pool, contents, source, { uid: snapshot.uid, marks }, options)
  }

  // The snapshot's LV has its source's size, so the group need not be read again.
  const created = { uid: snapshot.uid, marks, volume: { ...source.volume, name } }
  return describeSnapshot(contents, created)
}

/** Builds a snapshot's state from its LV and the LV's tags (`marks`). */
export function describeSnapshot(
  { group, thinPool }: LvmPoolContents,
  item: StoredItem,
): SnapshotState {
  return {
    uid: item.uid,
    name: item.marks.name ?? item.uid,
    // The `of` tag names the volume that the snapshot was taken of.
    volumeUid: item.marks.of ?? '',
    sizeBytes: requestedSizeOf(group, item),
    allocatedBytes: allocatedBytesOf(item),
    // `Reflink` stands for any snapshot that shares blocks with its volume.
    method: thinPool === undefined ? 'Copy' : 'Reflink',
    createdAt: Number(item.marks.created ?? 0),
  }
}

/**
 * Takes a snapshot in a thick pool, as a full copy of the volume:
 *
 * 1. Creates a temporary LVM copy-on-write (COW) snapshot, which fixes the point in time.
 * 2. Copies the COW snapshot into a new LV, which gets `snapshot.marks` as its tags.
 * 3. Removes the COW snapshot.
 */
async function copyVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  { volume }: StoredItem,
  snapshot: { readonly uid: string; readonly marks: LvmTags },
  options: CallOptions,
): Promise<void> {
  const group = contents.group.name
  const deviceBytes = volume.sizeBytes
  const cowName = cowSnapshotName(snapshot.uid)
  const cowBytes = chooseCowBytes(contents, deviceBytes)
  const spaceRequest = {
    what: `snapshot ${snapshot.marks.name}`,
    neededBytes: deviceBytes + cowBytes,
  }

  await withSpace(context, pool, contents, spaceRequest, () =>
    withTemporaryVolume(context, pool, contents, cowName, async () => {
      if (!volume.isActive) await activateVolume(context, group, volume.name)

      const tags = addTagArgs({ pool: pool.uid, cluster: pool.clusterId })
      const cowArgs = ['--snapshot', '--size', `${cowBytes}b`, '--name', cowName, ...tags]
      await context.change(
        group,
        ['lvcreate', '--yes', ...cowArgs, `${group}/${volume.name}`],
        options,
      )
      context.step('volume frozen')

      const copy = { ...snapshot, name: snapshotName(snapshot.uid), deviceBytes, isActive: false }

      const copyFromCowSnapshot = async (path: string) => {
        try {
          await copyDevice(context, devicePath(group, cowName), path, deviceBytes, options)
        } finally {
          // Check after a failed copy too: an overflow of the COW area explains its read errors.
          if (!options.signal?.aborted) {
            await checkCowSnapshotValid(context, group, cowName, cowBytes)
          }
        }
      }

      await createFilledVolume(context, pool, contents, copy, copyFromCowSnapshot, options)
    }),
  )

  // The copy is complete, so the COW snapshot is no longer needed.
  await destroyLogicalVolumes(context, pool, group, [{ name: cowName, isActive: true }])
}

/**
 * Sizes the copy-on-write (COW) area that holds the old data of blocks overwritten while a volume
 * of `deviceBytes` is copied. The area gets the pool space that the copy leaves, but at least a
 * minimum, and at most enough for overwriting the whole volume.
 */
function chooseCowBytes(contents: LvmPoolContents, deviceBytes: number): number {
  const { extentBytes } = contents.group
  const maxCowBytes = alignUp(deviceBytes * (1 + COW_OVERHEAD), extentBytes) + extentBytes
  const minCowBytes = Math.min(maxCowBytes, alignUp(deviceBytes * MIN_COW_FRACTION, extentBytes))
  const availableBytes = freeBytes(contents) + trashBytes(contents) - deviceBytes
  return Math.max(minCowBytes, Math.min(maxCowBytes, availableBytes))
}

/**
 * Throws RESOURCE_EXHAUSTED if a copy-on-write (COW) snapshot has run out of space. LVM then
 * invalidates the snapshot, so data copied from it cannot be trusted.
 */
async function checkCowSnapshotValid(
  context: LvmContext,
  group: string,
  cowName: string,
  cowBytes: number,
): Promise<void> {
  const cowSnapshot = (await context.readGroup(group))?.volumes.find((lv) => lv.name === cowName)
  const hasSpaceLeft = cowSnapshot?.dataShare !== undefined && cowSnapshot.dataShare < 1
  if (hasSpaceLeft && cowSnapshot?.isActive) return

  // A missing or inactive snapshot cannot be verified, and is reported as an overflow too.
  const problem = `more than ${formatSize(cowBytes)} were written while the volume was copied`
  throw new KeelsonError('RESOURCE_EXHAUSTED', problem)
}

/**
 * Calls `read` with a snapshot's device path, keeping its LV active meanwhile. Throws NOT_FOUND if
 * there is no such snapshot.
 */
export async function readSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const { group, snapshots } = await openPool(context, pool)
  const snapshot = snapshots.find((item) => item.uid === uid)
  if (snapshot === undefined) throw missingSnapshotError(pool, uid)

  await withActiveSnapshot(context, group.name, snapshot.volume.name, read)
}

/** Moves a snapshot to the pool's trash. Succeeds if the snapshot does not exist. */
export async function removeSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkUid('snapshot', uid)

  const contents = await openPool(context, pool)
  const snapshot = contents.snapshots.find((item) => item.uid === uid)
  if (snapshot !== undefined) await moveToTrash(context, contents, snapshot)
}
