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

/** See StorageDriver.preparePool. */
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

/** See StorageDriver.removePool. */
export async function removePool(
  context: FileContext,
  pool: PoolConfig,
  options: RemovePoolOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  await removePoolDirectory(
    context,
    pool,
    async (directory) => {
      await checkPoolUnused(context, pool, directory)
      await emptyTrash(context, pool, directory, ALL_TRASH_CUTOFF, options.signal)
      context.capabilities.delete(directory.root)
    },
    options.lost ?? false,
  )
}

async function checkPoolUnused(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
): Promise<void> {
  const listIfExists = async (subdirectory: (typeof SUBDIRECTORIES)[number]) =>
    (await ifExists(readdir(directory[subdirectory]))) ?? []

  const volumeUids = (await listIfExists('volumes')).map((name) => parseVolumeFileName(name)?.uid)
  const snapshots = (await listIfExists('snapshots')).filter(parseSnapshotFileName)
  const uids = new Set([...volumeUids, ...(await listIfExists('records'))].filter((uid) => uid))
  checkPoolEmpty(pool, uids.size, snapshots.length)

  const loops = await findPoolLoops(context.runner, directory)
  if (loops.length === 0) return
  throw new KeelsonError('FAILED_PRECONDITION', `files of pool ${pool.name} are attached`, {
    reason: 'in-use',
    details: loops.map((loop) => `${loop.path} over ${loop.backingFile}`),
  })
}

/** See StorageDriver.listPool. */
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
