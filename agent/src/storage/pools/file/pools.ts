/** Prepares, lists and removes file pools. */
import { readdir } from 'node:fs/promises'
import { relative } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { checkPoolEmpty } from '../checks.ts'
import type {
  CallOptions,
  PoolConfig,
  PoolInventory,
  PoolState,
  RemovePoolOptions,
} from '../driver.ts'
import { ifExists, wrapSystemErrors } from '../errno.ts'
import { ALL_TRASH_CUTOFF } from '../space.ts'
import { readPoolCapacity } from './capacity.ts'
import type { FileContext } from './context.ts'
import type { LoopDevice } from './loop.ts'
import { parseSnapshotFileName, parseTrashFileName, parseVolumeFileName } from './names.ts'
import {
  listPoolSubdirectory,
  MARKER_NAME,
  openPoolDirectory,
  type PoolDirectory,
  preparePoolDirectory,
  removePoolDirectory,
  SUBDIRECTORIES,
} from './pool-directory.ts'
import { findPoolLoops } from './pool-loops.ts'
import { readPoolState } from './pool-state.ts'
import { listSnapshots } from './snapshot-store.ts'
import { emptyTrash, isIncoming, readTrashBytes } from './trash.ts'
import { describeVolume, listRecords, listVolumes, volumeOfFile } from './volume-store.ts'

/** Creates or verifies a file pool's directory, and returns the pool's capacity and features. */
export async function preparePool(
  context: FileContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolState> {
  options.signal?.throwIfAborted()
  const directory = await preparePoolDirectory(context, pool)

  // Another file system may have been mounted at this path since the last probe.
  context.capabilities.delete(directory.root)
  return readPoolCapacity(context, pool, directory)
}

/**
 * Removes a file pool that has no volumes or snapshots, destroying its trash. If the pool's storage
 * has vanished, `options.lost` allows dropping the node's record of it.
 */
export async function removePool(
  context: FileContext,
  pool: PoolConfig,
  options: RemovePoolOptions,
): Promise<void> {
  options.signal?.throwIfAborted()

  // `removePoolDirectory` runs this before it deletes the pool's directories.
  const ensureEmpty = async (directory: PoolDirectory) => {
    await checkPoolUnused(context, pool, directory)
    await emptyTrash(context, pool, directory, ALL_TRASH_CUTOFF, options.signal)
    context.capabilities.delete(directory.root)
  }

  await removePoolDirectory(context, pool, ensureEmpty, options.lost ?? false)
}

/**
 * Throws FAILED_PRECONDITION, reason `in-use`, if the pool has volumes, snapshots or attached loop
 * devices.
 */
async function checkPoolUnused(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
): Promise<void> {
  const listIfExists = async (subdirectory: (typeof SUBDIRECTORIES)[number]) =>
    (await ifExists(readdir(directory[subdirectory]))) ?? []

  // A foreign file gives no UID, and does not keep the pool in use.
  const volumeUids = (await listIfExists('volumes')).map((name) => parseVolumeFileName(name)?.uid)
  const snapshots = (await listIfExists('snapshots')).filter(parseSnapshotFileName)

  // `records` names every volume that was created and not removed, even if its file is lost.
  const recordedUids = await listIfExists('records')
  const uids = new Set([...volumeUids, ...recordedUids].filter((uid) => uid))
  checkPoolEmpty(pool, uids.size, snapshots.length)

  const loops = await findPoolLoops(context.runner, directory)
  if (loops.length === 0) return
  throw new KeelsonError('FAILED_PRECONDITION', `files of pool ${pool.name} are attached`, {
    reason: 'in-use',
    details: loops.map((loop) => `${loop.path} over ${loop.backingFile}`),
  })
}

/**
 * Lists a file pool's capacity, volumes and snapshots. Also reports recorded volumes whose file is
 * missing, and "orphans": files and loop devices in the pool that Keelson does not manage.
 */
export async function listPool(
  context: FileContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolInventory> {
  options.signal?.throwIfAborted()
  const directory = await openPoolDirectory(pool)
  const loops = await findPoolLoops(context.runner, directory)
  const images = await listVolumes(pool, directory)
  const volumes = await Promise.all(
    images.map((image) =>
      describeVolume(context, pool, image, loopsOf(directory, loops, image.uid)),
    ),
  )

  const snapshots = (await listSnapshots(pool, directory)).map((snapshot) => snapshot.state)
  const trashBytes = await readTrashBytes(pool, directory)
  const presentUids = new Set(images.map((image) => image.uid))
  return {
    state: await readPoolState(context, pool, directory, {
      volumes: images,
      snapshots,
      trashBytes,
    }),
    volumes,
    snapshots,
    missingVolumes: (await listRecords(pool, directory)).filter((uid) => !presentUids.has(uid)),
    orphans: [
      ...(await findForeignFiles(pool, directory)),
      ...loops.filter((loop) => isStray(directory, loop)).map(describeStray),
    ],
  }
}

/** Selects the loop devices that are backed by the file of the volume `uid`. */
function loopsOf(
  directory: PoolDirectory,
  loops: readonly LoopDevice[],
  uid: string,
): LoopDevice[] {
  return loops.filter((loop) => volumeOfFile(directory, loop.backingFile)?.uid === uid)
}

/** Whether a loop device's backing file was deleted, or is not a volume. */
function isStray(directory: PoolDirectory, loop: LoopDevice): boolean {
  return loop.backingDeleted || volumeOfFile(directory, loop.backingFile) === undefined
}

/**
 * Describes a loop device that backs no existing volume, for the pool's list of unmanaged objects.
 */
function describeStray(loop: LoopDevice): string {
  return `${loop.path} over ${loop.backingFile}${loop.backingDeleted ? ' (deleted)' : ''}`
}

const IS_MANAGED_NAME: Readonly<
  Record<(typeof SUBDIRECTORIES)[number], (name: string) => boolean>
> = {
  volumes: (name) => parseVolumeFileName(name) !== undefined,
  snapshots: (name) => parseSnapshotFileName(name) !== undefined,
  records: () => true,
  incoming: isIncoming,
  trash: (name) => parseTrashFileName(name) !== undefined,
}

/** Lists the files in a pool that Keelson does not manage, as sorted paths relative to its root. */
async function findForeignFiles(pool: PoolConfig, directory: PoolDirectory): Promise<string[]> {
  // Every ext file system has a lost+found in its root.
  const expectedNames = new Set<string>([
    MARKER_NAME,
    `.${MARKER_NAME}.tmp`,
    'lost+found',
    ...SUBDIRECTORIES,
  ])

  const rootEntries = await wrapSystemErrors(`list ${directory.root}`, () =>
    readdir(directory.root),
  )

  const foreign = rootEntries.filter((name) => !expectedNames.has(name))
  for (const subdirectory of SUBDIRECTORIES) {
    const prefix = relative(directory.root, directory[subdirectory])
    const names = await listPoolSubdirectory(pool, directory, subdirectory)
    foreign.push(
      ...names
        .filter((name) => !IS_MANAGED_NAME[subdirectory](name))
        .map((name) => `${prefix}/${name}`),
    )
  }

  return foreign.sort()
}
