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

/** What an empty volume takes at most, for its records. */
const EMPTY_BYTES = 256 * 1024

/**
 * Makes the volume's dataset with its marks. It may still lack size and space. Errors as
 * StorageDriver.ensureVolume.
 */
export async function createVolume(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  volume: VolumeConfig,
  options: CallOptions,
): Promise<void> {
  if (volume.provisioned || (await listRecords(context, pool)).includes(volume.uid)) {
    throw lostVolumeError(pool, volume.uid, [])
  }

  const target = `${baseOf(pool)}/${volumeName(volume.uid)}`
  const marks = markVolume(context, volume)
  if (isBegun(contents, target, volume)) {
    await runZfsTool(context.runner, 'zfs', ['set', ...marks, target], options)
    return
  }

  const properties = marks.flatMap((mark) => ['-o', mark])
  const neededBytes = isThin(pool.kind) ? 0 : reservationBytes(volume.sizeBytes)
  await withSpace(context, pool, contents, { what: `volume ${volume.name}`, neededBytes }, () =>
    volume.sourceSnapshotUid === undefined
      ? createEmpty(context, pool, volume, [...properties, target], options)
      : cloneSource(context, pool, contents, volume, { properties, target }, options),
  )
  context.step('volume created')
}

function markVolume(context: ZfsContext, volume: VolumeConfig): string[] {
  return [
    `${PROPERTIES.volume}=${volume.uid}`,
    `${PROPERTIES.name}=${volume.name}`,
    `${PROPERTIES.size}=${volume.sizeBytes}`,
    `${PROPERTIES.backing}=${volume.backing ? 'yes' : 'no'}`,
    `${PROPERTIES.created}=${context.clock.now()}`,
  ]
}

/**
 * Whether a power cut left the volume without its marks: ZFS writes them a moment after the
 * dataset, though one command does both. It has the volume's name, and nothing was written to it.
 */
function isBegun(contents: ZfsPoolContents, target: string, volume: VolumeConfig): boolean {
  const begun = contents.datasets.find((dataset) => dataset.name === target)
  if (begun?.type !== 'volume' || begun.marks.volume !== undefined) return false

  const source = contents.snapshots.find((snapshot) => snapshot.uid === volume.sourceSnapshotUid)
  const isSame = begun.origin === source?.dataset.name
  return isSame && begun.writtenBytes <= EMPTY_BYTES && snapshotsOn(contents, target).length === 0
}

async function createEmpty(
  context: ZfsContext,
  pool: PoolConfig,
  volume: VolumeConfig,
  rest: readonly string[],
  { signal }: CallOptions,
): Promise<void> {
  const sparse = isThin(pool.kind) ? ['-s'] : []
  const size = String(deviceBytes(volume.sizeBytes))
  const args = ['create', ...sparse, '-b', String(BLOCK_BYTES), '-V', size, ...rest]
  await runZfsTool(context.runner, 'zfs', args, { signal })
}

/** A clone shares the blocks of its source; it has the source's size, and no space of its own. */
async function cloneSource(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
  volume: VolumeConfig,
  clone: { readonly properties: readonly string[]; readonly target: string },
  { signal }: CallOptions,
): Promise<void> {
  let now = contents
  for (let tries = 1; ; tries++) {
    const source = now.snapshots.find((snapshot) => snapshot.uid === volume.sourceSnapshotUid)
    if (source === undefined) {
      const what = `volume ${volume.name} starts from snapshot ${volume.sourceSnapshotUid}`
      throw new KeelsonError('NOT_FOUND', `${what}, which is not in pool ${pool.name}`)
    }

    checkSource(volume, describeSnapshot(source))

    const args = ['clone', ...clone.properties, source.dataset.name, clone.target]
    try {
      await runZfsTool(context.runner, 'zfs', args, { signal })
      return
    } catch (error) {
      // Emptying the trash may have moved the snapshot to another volume.
      if (!isCode(error, 'NOT_FOUND') || tries === SOURCE_TRIES) throw error
    }

    now = await openPool(context, pool)
  }
}
