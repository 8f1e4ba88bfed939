/**
 * Creates, reads and removes snapshots in file pools, as reflinks or copies. A reflink is atomic,
 * because the kernel locks the file. A copy is consistent only without concurrent writes, which the
 * loop device's write counters prove. Mounted file systems are flushed first, and a continuous
 * writer is blocked during a short copy.
 */
import { chmod } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { checkSnapshot, checkUid, missingSnapshotError, requireSameSnapshot } from '../checks.ts'
import type { CallOptions, PoolConfig, SnapshotConfig, SnapshotState } from '../driver.ts'
import { createFreezingRunner, syncFilesystems } from '../fs-freeze.ts'
import { readPoolCapacity } from './capacity.ts'
import type { FileContext } from './context.ts'
import { copySparsely, makeImage, readImage, reflink } from './image.ts'
import {
  describeWrites,
  enableWriteAccounting,
  flushDevice,
  type LoopDevice,
  readWriteCounters,
} from './loop.ts'
import { snapshotFileName } from './names.ts'
import { openPoolDirectory, type PoolDirectory } from './pool-directory.ts'
import { readCapabilities } from './pool-state.ts'
import { findSnapshot } from './snapshot-store.ts'
import { ensureFreeSpace, moveToTrash, withSpace } from './trash.ts'
import { findVolume, findVolumeLoops, type VolumeImage } from './volume-store.ts'

const COPY_TRIES = 3

/**
 * Takes a crash-consistent snapshot of a volume's file, or returns the snapshot if it already
 * exists.
 */
export async function createSnapshot(
  context: FileContext,
  pool: PoolConfig,
  snapshot: SnapshotConfig,
  options: CallOptions,
): Promise<SnapshotState> {
  options.signal?.throwIfAborted()
  checkSnapshot(snapshot)

  const directory = await openPoolDirectory(pool)
  const existing = await findSnapshot(pool, directory, snapshot.uid)
  if (existing !== undefined) return requireSameSnapshot(existing.state, snapshot)

  const volume = await findVolume(pool, directory, snapshot.volumeUid)
  if (volume === undefined) {
    const problem = `volume ${snapshot.volumeUid} is not in pool ${pool.name}`
    throw new KeelsonError('NOT_FOUND', problem)
  }

  await createSnapshotFile(context, pool, directory, snapshot, volume, options)

  const created = await findSnapshot(pool, directory, snapshot.uid)
  if (created !== undefined) return created.state
  throw new KeelsonError('DATA_LOSS', `snapshot ${snapshot.name} was removed outside Keelson`)
}

/**
 * Writes a snapshot's read-only file: as a reflink of the volume's file if the file system supports
 * that, and otherwise as a copy.
 */
async function createSnapshotFile(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  snapshot: SnapshotConfig,
  volume: VolumeImage,
  options: CallOptions,
): Promise<void> {
  const { supportsReflink } = await readCapabilities(context, directory)
  const method = supportsReflink ? 'Reflink' : 'Copy'
  const { uid, name, volumeUid } = snapshot
  const fileName = snapshotFileName({ uid, name, volumeUid, method })
  const loops = await findVolumeLoops(context, directory, volumeUid)
  const poolSpace = await readPoolCapacity(context, pool, directory)
  const isThickPool = pool.kind === 'FILE'
  const spaceRequestFor = (neededBytes: number) => ({
    what: `snapshot ${name}`,
    neededBytes,
    state: poolSpace,
  })

  // Lets `fill` write a temporary file, which is then made read-only and moved into place.
  const createImage = (fill: (path: string) => Promise<void>) =>
    makeImage(context, directory, 'snapshots', fileName, async (path) => {
      await fill(path)
      await chmod(path, 0o400)
      context.step('snapshot filled')
    })

  if (method === 'Reflink') {
    return createImage(async (path) => {
      for (const loop of loops) await flushDevice(loop)

      // Undefined if no file system is mounted from the volume.
      const freezingRunner = await createFreezingRunner(context.runner, pathsOf(loops))
      await reflink(volume.path, path, freezingRunner)

      // Shared blocks use no space until the volume overwrites them. A thick pool guarantees that
      // such writes succeed, so it needs free space for all shared blocks.
      const sharedBytes = isThickPool ? ((await readImage(path))?.allocatedBytes ?? 0) : 0
      await ensureFreeSpace(context, pool, directory, spaceRequestFor(sharedBytes))
    })
  }

  // The copy takes only the written data. In a thick pool, preallocation hides how much that is, so
  // no space is checked in advance and the copy itself fails if the pool fills up.
  const neededBytes = isThickPool ? 0 : volume.allocatedBytes
  await withSpace(context, pool, directory, spaceRequestFor(neededBytes), () =>
    createImage((path) => copyConsistently(context, volume, loops, path, options)),
  )
}

const pathsOf = (loops: readonly LoopDevice[]) => loops.map(({ path }) => path)

/**
 * Copies a volume, and retries if it was written meanwhile. The last try freezes its file systems,
 * if any is mounted. Throws FAILED_PRECONDITION, reason `in-use`, if no copy is consistent.
 */
async function copyConsistently(
  context: FileContext,
  volume: VolumeImage,
  loops: readonly LoopDevice[],
  path: string,
  options: CallOptions,
): Promise<void> {
  const observedWrites: string[] = []
  for (const loop of loops) await enableWriteAccounting(loop)

  for (let tries = 1; tries <= COPY_TRIES; tries++) {
    // A frozen file system cannot write, so a copy made while it is frozen needs no check.
    const isLastTry = tries === COPY_TRIES
    const freezingRunner = isLastTry && (await createFreezingRunner(context.runner, pathsOf(loops)))
    if (freezingRunner) {
      return copySparsely({ ...context, runner: freezingRunner }, volume.path, path, options)
    }

    await syncFilesystems(context.runner, pathsOf(loops))
    for (const loop of loops) await flushDevice(loop)

    // The copy is consistent if the loop devices' write counters do not change during it.
    const before = loops.map(readWriteCounters)
    await copySparsely(context, volume.path, path, options)
    context.step('snapshot copied')

    const after = loops.map(readWriteCounters)
    const writes = loops.flatMap((loop, i) => describeWrites(loop, before[i], after[i]))
    if (writes.length === 0) return

    observedWrites.push(...writes.map((text) => `try ${tries}: ${text}`))
  }

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume ${volume.name} was written during each of ${COPY_TRIES} tries to copy it`,
    {
      reason: 'in-use',
      details: [
        ...observedWrites,
        'unmount it or stop its writers, or keep the pool on xfs or btrfs, which need no copy',
      ],
    },
  )
}

/**
 * Calls `read` with the path of a snapshot's file. Throws NOT_FOUND if there is no such snapshot.
 */
export async function readSnapshot(
  _: FileContext,
  pool: PoolConfig,
  uid: string,
  read: (path: string) => Promise<void>,
): Promise<void> {
  const snapshot = await findSnapshot(pool, await openPoolDirectory(pool), uid)
  if (snapshot === undefined) throw missingSnapshotError(pool, uid)

  await read(snapshot.path)
}

/** Moves a snapshot's file to the pool's trash. Succeeds if the snapshot does not exist. */
export async function removeSnapshot(
  context: FileContext,
  pool: PoolConfig,
  uid: string,
  options: CallOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkUid('snapshot', uid)

  const directory = await openPoolDirectory(pool)
  const snapshot = await findSnapshot(pool, directory, uid)
  if (snapshot !== undefined) await moveToTrash(context, directory, 'snapshot', snapshot.fileName)
}
