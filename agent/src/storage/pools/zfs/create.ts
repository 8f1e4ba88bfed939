/** Creates a zvol, empty or from a snapshot. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { isThin } from '@keelson/shared/model'
import { checkSource, lostVolumeError } from '../checks.ts'
import type { CallOptions, PoolConfig, VolumeConfig } from '../driver.ts'
import { listRecords } from '../volume-records.ts'
import { runZfsTool } from './command.ts'
import { snapshotsOn, type ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import { baseOf, PROPERTIES, volumeName } from './names.ts'
import { openPool } from './open-pool.ts'
import { withSpace } from './trash.ts'
import { BLOCK_BYTES, describeSnapshot, deviceBytes, reservationBytes } from './volume-state.ts'

/** Number of attempts to find a source that has moved to another dataset in the meantime. */
const SOURCE_TRIES = 3

/** Upper bound on the metadata of a zvol that was never written. */
const MAX_EMPTY_ZVOL_BYTES = 256 * 1024

/**
 * Creates the zvol with Keelson's properties. A clone may still need to be grown and given its
 * reservation. Throws the same errors as StorageDriver.ensureVolume.
 */
export async function createVolume(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  volume: VolumeConfig,
  options: CallOptions,
): Promise<void> {
  // If the coordinator (`provisioned`) or the node's records say that the volume has existed, its
  // data is lost. An empty replacement would hide that loss.
  if (volume.provisioned || (await listRecords(context, pool)).includes(volume.uid)) {
    throw lostVolumeError(pool, volume.uid, /* recoveryHints */ [])
  }

  const target = `${baseOf(pool)}/${volumeName(volume.uid)}`
  const assignments = volumeProperties(context, volume)
  if (isInterruptedCreation(contents, target, volume)) {
    // The zvol already exists, and lacks only its properties.
    await runZfsTool(context.runner, 'zfs', ['set', ...assignments, target], options)
    return
  }

  const propertyArgs = assignments.flatMap((assignment) => ['-o', assignment])
  const neededBytes = isThin(pool.kind) ? 0 : reservationBytes(volume.sizeBytes)
  await withSpace(context, pool, contents, { what: `volume ${volume.name}`, neededBytes }, () =>
    volume.sourceSnapshotUid === undefined
      ? createEmpty(context, pool, volume, [...propertyArgs, target], options)
      : cloneSource(context, pool, contents, volume, { properties: propertyArgs, target }, options),
  )
  context.step('volume created')
}

/**
 * The `property=value` assignments that mark a new zvol as a Keelson volume and store its metadata.
 */
function volumeProperties(context: ZfsContext, volume: VolumeConfig): string[] {
  return [
    `${PROPERTIES.volume}=${volume.uid}`,
    `${PROPERTIES.name}=${volume.name}`,
    `${PROPERTIES.size}=${volume.sizeBytes}`,
    `${PROPERTIES.backing}=${volume.backing ? 'yes' : 'no'}`,
    `${PROPERTIES.created}=${context.clock.now()}`,
  ]
}

/**
 * Whether a power failure left an unwritten zvol at `target` without Keelson's properties. ZFS
 * writes the properties shortly after the dataset, even though one command sets both.
 */
function isInterruptedCreation(
  contents: ZfsPoolContents,
  target: string,
  volume: VolumeConfig,
): boolean {
  const existing = contents.datasets.find((dataset) => dataset.name === target)

  // A completely created zvol has its volume's UID in a ZFS user property (`marks.volume`).
  if (existing?.type !== 'volume' || existing.marks.volume !== undefined) return false

  // The zvol must be a clone of the requested snapshot. For an empty volume, neither the source nor
  // the origin is defined, which also counts as a match.
  const source = contents.snapshots.find((snapshot) => snapshot.uid === volume.sourceSnapshotUid)
  const hasSameOrigin = existing.origin === source?.dataset.name
  return (
    hasSameOrigin &&
    existing.writtenBytes <= MAX_EMPTY_ZVOL_BYTES &&
    snapshotsOn(contents, target).length === 0
  )
}

/**
 * Creates an empty zvol, which is sparse in a thin pool. `trailingArgs` are the `-o` property
 * options followed by the dataset's name.
 */
async function createEmpty(
  context: ZfsContext,
  pool: PoolConfig,
  volume: VolumeConfig,
  trailingArgs: readonly string[],
  { signal }: CallOptions,
): Promise<void> {
  const sparse = isThin(pool.kind) ? ['-s'] : []
  const size = String(deviceBytes(volume.sizeBytes))
  const args = ['create', ...sparse, '-b', String(BLOCK_BYTES), '-V', size, ...trailingArgs]
  await runZfsTool(context.runner, 'zfs', args, { signal })
}

/** Clones the volume's source snapshot. The clone has the source's size and no reservation. */
async function cloneSource(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  volume: VolumeConfig,
  clone: { readonly properties: readonly string[]; readonly target: string },
  { signal }: CallOptions,
): Promise<void> {
  let currentContents = contents
  for (let tries = 1; ; tries++) {
    const source = currentContents.snapshots.find(
      (snapshot) => snapshot.uid === volume.sourceSnapshotUid,
    )
    if (source === undefined) {
      const problem = `volume ${volume.name} starts from snapshot ${volume.sourceSnapshotUid}`
      throw new KeelsonError('NOT_FOUND', `${problem}, which is not in pool ${pool.name}`)
    }

    checkSource(volume, describeSnapshot(source))

    const args = ['clone', ...clone.properties, source.dataset.name, clone.target]
    try {
      await runZfsTool(context.runner, 'zfs', args, { signal })
      return
    } catch (error) {
      // Emptying the trash may have promoted a clone, which moves the snapshot to that clone and so
      // changes its name. Look the snapshot up again and retry.
      if (!isCode(error, 'NOT_FOUND') || tries === SOURCE_TRIES) throw error
    }

    currentContents = await openPool(context, pool)
  }
}
