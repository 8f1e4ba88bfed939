/**
 * Creates, reads and removes snapshots in LVM pools. Thin snapshots share blocks. Thick ones are
 * copied from a temporary copy-on-write snapshot, which doubles every write and is removed once the
 * copy is complete.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { alignUp, formatSize } from '@keelson/shared/model'
import { checkSnapshot, checkUid, missingSnapshotError, sameSnapshot } from '../checks.ts'
import type { CallOptions, PoolConfig, SnapshotConfig, SnapshotState } from '../driver.ts'
import { activateVolume, withActiveSnapshot } from './activation.ts'
import { createFilledVolume, createThinSnapshot, withTemporaryVolume } from './allocate.ts'
import type { LvmPoolContents, StoredItem } from './contents.ts'
import type { LvmContext } from './context.ts'
import { copyDevice, devicePath } from './device.ts'
import { frozenName, snapshotName } from './names.ts'
import { openPool } from './open-pool.ts'
import { freeBytes, sizeOf, takenBytes, trashBytes } from './sizes.ts'
import { addTags, type LvmTags } from './tags.ts'
import { destroyLogicalVolumes, moveToTrash, withSpace } from './trash.ts'

/** Part of a volume that the notes of what was kept take: 16 bytes for each 4 KiB. */
const FROZEN_NOTES = 1 / 256
/** Part of a volume that must be free to be overwritten while it is copied. */
const LEAST_FROZEN = 0.1

/** See StorageDriver.createSnapshot. */
export async function createSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  snapshot: SnapshotConfig,
  options: CallOptions,
): Promise<SnapshotState> {
  options.signal?.throwIfAborted()
  checkSnapshot(snapshot)

  const isThin = pool.kind === 'LVM_THIN'

  // Writes may be suspended during this call. A thin snapshot needs no space, so it relies on
  // nothing that could be stale.
  const contents = await openPool(context, pool, isThin ? context.recentGroup : context.readGroup)
  const existing = contents.snapshots.find((one) => one.uid === snapshot.uid)
  if (existing !== undefined) return sameSnapshot(describeSnapshot(contents, existing), snapshot)

  const volume = contents.volumes.find((one) => one.uid === snapshot.volumeUid)
  if (volume === undefined) {
    const problem = `volume ${snapshot.volumeUid} is not in pool ${pool.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  const marks: LvmTags = {
    pool: pool.uid,
    cluster: pool.clusterId,
    name: snapshot.name,
    of: snapshot.volumeUid,
    created: String(context.clock.now()),
    size: volume.marks.size,
    taken: isThin ? String(takenBytes(volume)) : undefined,
  }

  const name = snapshotName(snapshot.uid)
  if (isThin) {
    const shared = { name, marks, isActive: false }
    const request = { what: `snapshot ${snapshot.name}`, neededBytes: 0 }
    await withSpace(context, pool, contents, request, () =>
      createThinSnapshot(context, contents, volume.volume, shared, options),
    )
  } else {
    await copyVolume(context, pool, contents, volume, { uid: snapshot.uid, marks }, options)
  }

  const made = { uid: snapshot.uid, marks, volume: { ...volume.volume, name } }
  return describeSnapshot(contents, made)
}

export function describeSnapshot(
  { group, thinPool }: LvmPoolContents,
  item: StoredItem,
): SnapshotState {
  return {
    uid: item.uid,
    name: item.marks.name ?? item.uid,
    volumeUid: item.marks.of ?? '',
    sizeBytes: sizeOf(group, item),
    allocatedBytes: takenBytes(item),
    method: thinPool === undefined ? 'Copy' : 'Reflink',
    createdAt: Number(item.marks.created ?? 0),
  }
}

async function copyVolume(
  context: LvmContext,
  pool: PoolConfig,
  contents: LvmPoolContents,
  { volume }: StoredItem,
  snapshot: { readonly uid: string; readonly marks: LvmTags },
  options: CallOptions,
): Promise<void> {
  const { name: group, extentBytes } = contents.group
  const deviceBytes = volume.sizeBytes
  const frozen = frozenName(snapshot.uid)

  // Each chunk that is overwritten meanwhile is kept, with a note of where it was.
  const fullBytes = alignUp(deviceBytes * (1 + FROZEN_NOTES), extentBytes) + extentBytes
  const leastBytes = Math.min(fullBytes, alignUp(deviceBytes * LEAST_FROZEN, extentBytes))
  const roomBytes = freeBytes(contents) + trashBytes(contents) - deviceBytes
  const frozenBytes = Math.max(leastBytes, Math.min(fullBytes, roomBytes))
  const request = {
    what: `snapshot ${snapshot.marks.name}`,
    neededBytes: deviceBytes + frozenBytes,
  }

  await withSpace(context, pool, contents, request, () =>
    withTemporaryVolume(context, pool, contents, frozen, async () => {
      if (!volume.isActive) await activateVolume(context, group, volume.name)

      const tags = addTags({ pool: pool.uid, cluster: pool.clusterId })
      const view = ['--snapshot', '--size', `${frozenBytes}b`, '--name', frozen, ...tags]
      await context.change(
        group,
        ['lvcreate', '--yes', ...view, `${group}/${volume.name}`],
        options,
      )
      context.step('volume frozen')

      const copy = { ...snapshot, name: snapshotName(snapshot.uid), deviceBytes, isActive: false }

      const fill = async (path: string) => {
        try {
          await copyDevice(context, devicePath(group, frozen), path, deviceBytes, options)
        } finally {
          if (!options.signal?.aborted) await checkFrozen(context, group, frozen, frozenBytes)
        }
      }

      await createFilledVolume(context, pool, contents, copy, fill, options)
    }),
  )
  await destroyLogicalVolumes(context, pool, group, [{ name: frozen, isActive: true }])
}

/** A view that overflowed reads as errors, or worse; then the copy is worth nothing. */
async function checkFrozen(
  context: LvmContext,
  group: string,
  frozen: string,
  frozenBytes: number,
): Promise<void> {
  const view = (await context.readGroup(group))?.volumes.find((one) => one.name === frozen)
  if (view?.dataShare !== undefined && view.dataShare < 1 && view.isActive) return

  const problem = `more than ${formatSize(frozenBytes)} were written while the volume was copied`
  throw new KeelsonError('RESOURCE_EXHAUSTED', problem)
}

/** See StorageDriver.readSnapshot. */
export async function readSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const { group, snapshots } = await openPool(context, pool)
  const snapshot = snapshots.find((one) => one.uid === uid)
  if (snapshot === undefined) throw missingSnapshotError(pool, uid)

  await withActiveSnapshot(context, group.name, snapshot.volume.name, read)
}

/** See StorageDriver.removeSnapshot. */
export async function removeSnapshot(
  context: LvmContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkUid('snapshot', uid)
  const contents = await openPool(context, pool)
  const snapshot = contents.snapshots.find((one) => one.uid === uid)
  if (snapshot !== undefined) await moveToTrash(context, contents, snapshot)
}
