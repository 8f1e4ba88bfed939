/** Describes and deletes the volumes in a node's pools that its desired state lacks. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type {
  DesiredState,
  ForeignDataAnswer,
  ForeignDataQuestion,
  FoundCopy,
} from '@keelson/shared/model'
import {
  parseSuperblock,
  type ReplicationDriver,
  SUPERBLOCK_BYTES,
  type Superblock,
} from '../drbd/index.ts'
import {
  type PoolConfig,
  SCRATCH_PREFIX,
  type SnapshotState,
  type StorageDriver,
  type VolumeState,
} from '../pools/driver.ts'
import { alignedBuffer, openBlockDevice } from '../transfer/index.ts'
import { toPoolConfig } from './plan.ts'

/** The parts of a node that hold foreign data. */
export interface ForeignDataTools {
  readonly driver: StorageDriver
  readonly replication?: Pick<ReplicationDriver, 'list' | 'removeResource'> | undefined
  readonly findHolders?: (kernelDevice: string) => Promise<readonly string[]>
  desired(): DesiredState | undefined
}

/** An answer without the ID of its question. */
export type ForeignData = Omit<ForeignDataAnswer, 'id'>

interface Found {
  readonly pool: PoolConfig
  readonly volume: VolumeState
  readonly snapshots: readonly SnapshotState[]
}

/** Lists the foreign volumes, or deletes the one that the question names. Never throws. */
export async function handleForeignData(
  tools: ForeignDataTools,
  { deleteUid }: Pick<ForeignDataQuestion, 'deleteUid'>,
): Promise<ForeignData> {
  const desired = tools.desired()
  if (!desired) return { copies: [], problems: ['it has no desired state yet'] }

  const copies: FoundCopy[] = []
  const problems: string[] = []
  for (const pool of desired.pools.map((one) => toPoolConfig(desired, one))) {
    const noteProblem = (error: unknown): [] => {
      problems.push(`pool ${pool.name}: ${errorChain(error)}`)
      return []
    }

    for (const found of await findIn(tools, pool).catch(noteProblem)) {
      try {
        if (deleteUid === undefined) copies.push(await describe(tools, found))
        else if (found.volume.uid === deleteUid) await remove(tools, found)
      } catch (error) {
        noteProblem(error)
      }
    }
  }

  return { copies, problems }
}

async function findIn(tools: ForeignDataTools, pool: PoolConfig): Promise<Found[]> {
  const { snapshots, volumes } = await tools.driver.listPool(pool)

  // Read after the listing, so that a volume that was created meanwhile does not look foreign.
  const known = new Set(tools.desired()?.replicas.map(({ volumeUid }) => volumeUid))
  return volumes
    .filter(({ uid }) => !known.has(uid) && !uid.startsWith(SCRATCH_PREFIX))
    .map((volume) => ({
      pool,
      volume,
      snapshots: snapshots.filter(({ volumeUid }) => volumeUid === volume.uid),
    }))
}

async function describe(tools: ForeignDataTools, found: Found): Promise<FoundCopy> {
  const { pool, snapshots, volume } = found
  const { allocatedBytes, name, uid } = volume
  const resource = tools.replication?.list()?.get(uid)

  // LVM and ZFS round a device up, and its user may have written to all of it.
  let sizeBytes = volume.sizeBytes
  let superblock: Superblock | undefined
  await tools.driver.readVolume?.(pool, uid, async (path) => {
    await using device = await openBlockDevice(path, 'read')
    sizeBytes = await device.sizeBytes()

    const block = alignedBuffer(SUPERBLOCK_BYTES)
    await device.read(block, sizeBytes - (sizeBytes % SUPERBLOCK_BYTES) - SUPERBLOCK_BYTES)
    superblock = parseSuperblock(block, sizeBytes)
  })

  return {
    uid,
    name,
    poolUid: pool.uid,
    sizeBytes: superblock?.dataBytes ?? sizeBytes,
    allocatedBytes,
    snapshots: snapshots.length,
    holdsName: volume.ready || resource !== undefined,
    holder: await findHolder(tools, volume),
    ...(superblock && { generation: superblock.generation }),
  }
}

/** DRBD always holds its backing device, so only the users of the DRBD device count. */
async function findHolder(tools: ForeignDataTools, volume: VolumeState): Promise<string> {
  const device = tools.replication?.list()?.get(volume.uid)?.kernelDevice || volume.kernelDevice
  const [holder = ''] = (device && (await tools.findHolders?.(device))) || []
  return holder
}

async function remove(tools: ForeignDataTools, { pool, snapshots, volume }: Found): Promise<void> {
  const holder = await findHolder(tools, volume)
  if (holder !== '') {
    throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume.name} is in use: ${holder}`)
  }

  // A snapshot can stay on a node after its volume's replica has left.
  const recorded = new Set(tools.desired()?.snapshots.map(({ uid }) => uid))
  const foreignSnapshots = snapshots.filter(({ uid }) => !recorded.has(uid))

  // The volume goes last, so that a repeated request still finds the rest.
  await tools.replication?.removeResource(volume.uid)
  for (const { uid } of foreignSnapshots) await tools.driver.removeSnapshot(pool, uid)
  await tools.driver.removeVolume(pool, volume.uid)
}
