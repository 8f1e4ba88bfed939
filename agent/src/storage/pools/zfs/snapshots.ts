/**
 * Creates, reads and removes ZFS snapshots, which take space only for blocks that are rewritten
 * later.
 */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { isThin } from '@keelson/shared/model'
import { checkSnapshot, checkUid, missingSnapshotError, requireSameSnapshot } from '../checks.ts'
import {
  type CallOptions,
  type PoolConfig,
  SCRATCH_PREFIX,
  type SnapshotConfig,
  type SnapshotState,
} from '../driver.ts'
import { createFreezingRunner } from '../fs-freeze.ts'
import { runZfsTool } from './command.ts'
import type { StoredSnapshot, ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import { createVolume } from './create.ts'
import { waitForDevice } from './device.ts'
import { PROPERTIES, trashSnapshotName } from './names.ts'
import { openPool } from './open-pool.ts'
import { withSpace } from './trash.ts'
import { describeSnapshot, requestedSizeBytes } from './volume-state.ts'
import { removeVolume } from './volumes.ts'

const RENAME_TRIES = 3

/**
 * Takes a ZFS snapshot of a volume, freezing any file system that is mounted from it meanwhile.
 * Returns the existing snapshot if it was already taken.
 */
export async function createSnapshot(
  context: ZfsContext,
  pool: PoolConfig,
  snapshot: SnapshotConfig,
  options: CallOptions,
): Promise<SnapshotState> {
  options.signal?.throwIfAborted()
  checkSnapshot(snapshot)

  const contents = await openPool(context, pool)
  const existing = findSnapshot(contents, snapshot.uid)
  if (existing !== undefined) return requireSameSnapshot(describeSnapshot(existing), snapshot)

  const volume = contents.volumes.find((volume) => volume.uid === snapshot.volumeUid)
  if (volume === undefined) {
    const problem = `volume ${snapshot.volumeUid} is not in pool ${pool.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  const { dataset } = volume
  const propertyArgs = [
    `${PROPERTIES.snapshot}=${snapshot.uid}`,
    `${PROPERTIES.name}=${snapshot.name}`,
    `${PROPERTIES.volume}=${snapshot.volumeUid}`,
    `${PROPERTIES.size}=${requestedSizeBytes(dataset)}`,
    `${PROPERTIES.created}=${context.clock.now()}`,
  ].flatMap((property) => ['-o', property])

  // A thick volume needs space to rewrite every block that the snapshot references.
  const neededBytes = isThin(pool.kind) ? 0 : dataset.referencedBytes

  // Without the device, a mounted file system would go unnoticed and would not be flushed.
  const device = await waitForDevice(context, dataset, options.signal)
  const freezingRunner = await createFreezingRunner(context.runner, [device])

  await withSpace(context, pool, contents, { what: `snapshot ${snapshot.name}`, neededBytes }, () =>
    runZfsTool(
      freezingRunner ?? context.runner,
      'zfs',
      ['snapshot', ...propertyArgs, `${dataset.name}@${snapshot.uid}`],
      options,
    ),
  )
  context.step('snapshot created')

  const created = findSnapshot(await openPool(context, pool), snapshot.uid)
  if (created !== undefined) return describeSnapshot(created)
  throw new KeelsonError('DATA_LOSS', `snapshot ${snapshot.name} was removed outside Keelson`)
}

function findSnapshot(contents: ZfsPoolContents, uid: string): StoredSnapshot | undefined {
  return contents.snapshots.find((snapshot) => snapshot.uid === uid)
}

/**
 * Calls `read` with a block device that holds a snapshot's data. A ZFS snapshot has no device, so
 * concurrent readers share a temporary clone, and the last one to finish removes it.
 */
export async function readSnapshot(
  context: ZfsContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const { cloneQueue, readers } = context
  const key = `${pool.uid}/${uid}`
  const cloneUid = `${SCRATCH_PREFIX}${uid}`

  await cloneQueue.run(key, async () => {
    await ensureClone(context, pool, uid, cloneUid)
    readers.set(key, (readers.get(key) ?? 0) + 1)
  })

  try {
    const { volumes } = await openPool(context, pool)
    const clone = volumes.find((volume) => volume.uid === cloneUid)
    if (clone === undefined) throw missingSnapshotError(pool, uid)

    await read(await waitForDevice(context, clone.dataset, /* signal */ undefined))
  } finally {
    await cloneQueue.run(key, async () => {
      const otherReaders = readers.get(key)! - 1
      if (otherReaders > 0) {
        readers.set(key, otherReaders)
        return
      }

      readers.delete(key)
      await removeVolume(context, pool, cloneUid, /* options */ {})
    })
  }
}

/** Clones a snapshot for reading, unless another reader or a crash has left that clone. */
async function ensureClone(
  context: ZfsContext,
  pool: PoolConfig,
  snapshotUid: string,
  cloneUid: string,
): Promise<void> {
  const contents = await openPool(context, pool)
  const snapshot = findSnapshot(contents, snapshotUid)
  if (snapshot === undefined) throw missingSnapshotError(pool, snapshotUid)
  if (contents.volumes.some((volume) => volume.uid === cloneUid)) return

  const { sizeBytes } = describeSnapshot(snapshot)
  const clone = { uid: cloneUid, name: cloneUid, sizeBytes, sourceSnapshotUid: snapshotUid }

  // The clone is never written, so it needs no reservation in a thick pool either.
  await createVolume(context, { ...pool, kind: 'ZFS_THIN' }, contents, clone, /* options */ {})
}

/** Moves a snapshot to the trash by renaming it. Succeeds if the snapshot does not exist. */
export async function removeSnapshot(
  context: ZfsContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  checkUid('snapshot', uid)

  for (let tries = 1; ; tries++) {
    options.signal?.throwIfAborted()
    const snapshot = findSnapshot(await openPool(context, pool), uid)
    if (snapshot === undefined) return

    const { name, guid } = snapshot.dataset
    const trashedName = `${name.split('@')[0]}@${trashSnapshotName(context.clock.now(), guid)}`
    try {
      await runZfsTool(context.runner, 'zfs', ['rename', name, trashedName])
      context.step('snapshot in trash')
      return
    } catch (error) {
      // Emptying the trash may have promoted a clone, which moves the snapshot to that clone and so
      // changes its name. Look the snapshot up again and retry.
      if (!isCode(error, 'NOT_FOUND') || tries === RENAME_TRIES) throw error
    }
  }
}
