/** Prepares, lists and removes ZFS pools. */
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
  deletePoolRecord,
  readPoolRecord,
  requireNewPool,
  writePoolRecord,
} from '../pool-record.ts'
import { ALL_TRASH_CUTOFF } from '../space.ts'
import { forgetVolumes, listRecords } from '../volume-records.ts'
import { runZfsTool } from './command.ts'
import type { ZfsPoolContents } from './contents.ts'
import type { ZfsContext } from './context.ts'
import type { Dataset } from './dataset.ts'
import { extendZpool } from './extend.ts'
import { listDatasets } from './listing.ts'
import { baseOf, PROPERTIES, zpoolOf } from './names.ts'
import { checkPool, findPool, openPool } from './open-pool.ts'
import { readPoolState } from './pool-state.ts'
import { emptyTrash } from './trash.ts'
import { describeSnapshot, describeVolume } from './volume-state.ts'
import {
  createZpool,
  destroyZpool,
  importZpool,
  readKernelState,
  recordZpoolGuid,
} from './zpool.ts'
import { releaseDisks } from './zpool-disks.ts'
import { deleteZpoolRecord, readZpoolRecord, unfinishedDisks } from './zpool-record.ts'

/**
 * Makes a ZFS pool usable and returns its state. Imports its zpool, creates the pool if it is new,
 * records it on the node, and adds any disks that are new in its spec.
 */
export async function preparePool(
  context: ZfsContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolState> {
  options.signal?.throwIfAborted()
  checkPool(pool)

  const record = await readPoolRecord(context.stateDirectory, pool)
  checkPoolRecord(pool, record)
  await ensureImported(context, pool, options)

  let contents = await findPool(context, pool)
  if (contents === undefined) {
    requireNewPool(pool, record)
    await createPool(context, pool, options)
    contents = await openPool(context, pool)
  }

  // The node keeps two records: the zpool's GUID for later imports, and the pool's own `record`.
  const recordedGuid = (await readZpoolRecord(context, pool))?.guid
  if (recordedGuid === undefined) await recordZpoolGuid(context, pool)
  if (record?.phase !== 'prepared') await writePoolRecord(context.stateDirectory, pool, 'prepared')

  context.step('pool recorded')

  // Extend last, so that the pool is usable even if a new disk cannot be added.
  if (await extendZpool(context, pool, options)) contents = await openPool(context, pool)

  // The zpool record lists disks while they are being added, for cleanup after a crash. They are in
  // the zpool now, so rewrite the record with only the GUID.
  if ((await readZpoolRecord(context, pool))?.disks) await recordZpoolGuid(context, pool)
  return readPoolState(context, pool, contents)
}

/** Imports the zpool if necessary, as after a reboot or a manual export. */
async function ensureImported(
  context: ZfsContext,
  pool: PoolConfig,
  { signal }: CallOptions,
): Promise<void> {
  const zpool = zpoolOf(pool.path)
  const isImported = (await readKernelState(zpool)) !== undefined
  if (isImported) return

  // Prefer the recorded GUID to the name, which another zpool may share.
  const guid = (await readZpoolRecord(context, pool))?.guid
  const isRecorded = guid !== undefined

  // Finding no zpool is not an error here, because a new pool's zpool may not exist yet.
  if (await importZpool(context, guid ?? zpool, isRecorded, signal)) {
    context.step('zpool imported')
  }

  // An import can give the zvols different kernel devices.
  context.knownDevices.clear()
}

/**
 * Imports the pool's zpool if this node has used it before, as a recorded GUID shows. Never
 * searches for a zpool by name.
 */
async function importIfRecorded(
  context: ZfsContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<void> {
  const isImported = (await readKernelState(zpoolOf(pool.path))) !== undefined
  if (isImported) return

  const recordedGuid = (await readZpoolRecord(context, pool))?.guid
  if (recordedGuid === undefined) return

  await ensureImported(context, pool, options)
}

/**
 * Creates the pool's base dataset, `<path>/keelson`, with properties that name the pool as its
 * owner. If the pool's spec lists disks, the zpool is created on them first. Otherwise the zpool
 * and the dataset at the pool's path must already exist.
 */
async function createPool(
  context: ZfsContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<void> {
  const zpool = zpoolOf(pool.path)
  const disks = pool.disks ?? []
  const isImported = (await readKernelState(zpool)) !== undefined
  if (!isImported) {
    if (disks.length === 0) {
      throw new KeelsonError('FAILED_PRECONDITION', `there is no zpool ${zpool} on this node`, {
        details: ['specify disks to create it on, or name an existing zpool'],
      })
    }

    await createZpool(context, pool, disks, options)
  }

  // For the path "tank/vms", these are "tank", "tank/vms" and "tank/vms/keelson". A dataset's
  // `marks` are the ZFS user properties that Keelson has set on it.
  const [zpoolRoot, pathDataset, baseDataset] = await readPathDatasets(context, pool)
  const wasCreatedForPool = zpoolRoot?.marks.madeFor === pool.uid
  if (disks.length > 0 && !wasCreatedForPool) {
    throw new KeelsonError('FAILED_PRECONDITION', `zpool ${zpool} already exists`, {
      details: ['omit the disks to adopt it, or choose another zpool name'],
    })
  }

  // Properties are inherited, so any dataset inside another pool shows that pool's UID.
  if (pathDataset?.marks.pool !== undefined) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${pool.path} lies inside pool ${pathDataset.marks.pool}`,
    )
  }

  // In a zpool that Keelson created, a missing dataset is created along with the base.
  if (pathDataset === undefined && !wasCreatedForPool) {
    throw new KeelsonError('FAILED_PRECONDITION', `there is no dataset ${pool.path}`, {
      details: [`create it with: zfs create ${pool.path}`],
    })
  }

  await createBaseDataset(context, pool, baseDataset, options)
}

/**
 * Creates the dataset that holds the pool's volumes, with its ownership properties and settings.
 * If that dataset already exists as `existingBase`, only sets the properties.
 */
async function createBaseDataset(
  context: ZfsContext,
  pool: PoolConfig,
  existingBase: Dataset | undefined,
  options: CallOptions,
): Promise<void> {
  const ownership = [
    `${PROPERTIES.pool}=${pool.uid}`,
    `${PROPERTIES.cluster}=${pool.clusterId}`,
    `${PROPERTIES.name}=${pool.name}`,
    `${PROPERTIES.kind}=${pool.kind}`,
  ]

  const settings = [
    'mountpoint=none',
    'canmount=off',
    'compression=lz4',
    // The node gets no devices for a guest's partitions.
    'volmode=dev',
    // Automatic snapshots by other tools would keep deleted volumes from being destroyed.
    'com.sun:auto-snapshot=false',
  ]

  const args =
    existingBase === undefined
      ? ['create', '-p', ...[...ownership, ...settings].flatMap((property) => ['-o', property])]
      : ['set', ...ownership, ...settings]

  await runZfsTool(context.runner, 'zfs', [...args, baseOf(pool)], options)
  context.step('pool created')
}

/**
 * Reads three datasets, in this order: the zpool's root, the dataset at the pool's path, and the
 * pool's base (`<path>/keelson`). A dataset that does not exist is undefined.
 */
async function readPathDatasets(
  context: ZfsContext,
  pool: PoolConfig,
): Promise<(Dataset | undefined)[]> {
  const names = [zpoolOf(pool.path), pool.path, baseOf(pool)]
  const datasets = await listDatasets(context.runner, [...new Set(names)])
  return names.map((name) => datasets.find((dataset) => dataset.name === name))
}

/**
 * Removes a ZFS pool that has no volumes or snapshots. The zpool is destroyed too if Keelson
 * created it and it holds nothing else. Can resume after a crash.
 */
export async function removePool(
  context: ZfsContext,
  pool: PoolConfig,
  options: RemovePoolOptions,
): Promise<void> {
  options.signal?.throwIfAborted()
  checkPool(pool)

  const record = await readPoolRecord(context.stateDirectory, pool)
  await importIfRecorded(context, pool, options)

  const contents = await findPool(context, pool)
  if (contents === undefined) {
    // The pool's dataset is missing. That is expected if the pool was never prepared or its removal
    // was interrupted. Otherwise the storage has vanished, and the caller must declare it `lost`.
    const hasVanished = record !== undefined && record.phase !== 'removing'
    if (hasVanished && !options.lost) throw vanishedPoolError(pool)
    return releaseDisksAndRecords(context, pool)
  }

  await checkNoVolumesOrSnapshots(context, pool, contents)
  await emptyTrash(context, pool, ALL_TRASH_CUTOFF, options.signal)

  const remaining = await openPool(context, pool)
  await checkNothingOpen(pool, remaining)
  await writePoolRecord(context.stateDirectory, pool, 'removing')
  context.step('pool removal recorded')

  await tearDownPool(context, pool, remaining)
  await releaseDisksAndRecords(context, pool)
}

/**
 * Throws FAILED_PRECONDITION unless the pool is empty. A recorded volume counts even if its zvol is
 * lost.
 */
async function checkNoVolumesOrSnapshots(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
): Promise<void> {
  const records = await listRecords(context, pool)
  const uids = new Set([...contents.volumes.map((volume) => volume.uid), ...records])
  checkPoolEmpty(pool, uids.size, contents.snapshots.length)
}

/**
 * Checks, after a pool's trash was emptied, that no deleted dataset is left to block the pool's
 * removal. Throws an `in-use` error for datasets that are still open or have unmanaged clones. A
 * dataset that has an unmanaged snapshot is ignored: it is left in place along with that snapshot.
 */
function checkNothingOpen(pool: PoolConfig, contents: ZfsPoolContents): void {
  // `husks` are deleted volumes that were kept for their snapshots. `orphans` are the names of
  // unmanaged datasets, relative to the pool's path.
  const remaining = [...contents.trash.map((item) => item.dataset), ...contents.husks]
  const hasUnmanagedSnapshot = (name: string) =>
    contents.orphans.some((orphan) => `${pool.path}/${orphan}`.startsWith(`${name}@`))

  const blockingDatasets = remaining.filter((dataset) => !hasUnmanagedSnapshot(dataset.name))
  if (blockingDatasets.length === 0) return
  throw new KeelsonError('FAILED_PRECONDITION', `removed volumes of pool ${pool.name} are in use`, {
    reason: 'in-use',
    details: blockingDatasets.map((dataset) => `${dataset.name} is open or has clones elsewhere`),
  })
}

/** Removes the storage of an emptied pool, without destroying any unmanaged dataset. */
async function tearDownPool(
  context: ZfsContext,
  pool: PoolConfig,
  contents: ZfsPoolContents,
): Promise<void> {
  const { base, datasets } = contents

  // If the pool's base dataset still has children or snapshots, only clear its ownership property.
  if (datasets.length > 1) {
    await runZfsTool(context.runner, 'zfs', ['inherit', PROPERTIES.pool, base.name])
    return
  }

  // Destroy the whole zpool if Keelson created it for this pool and it holds nothing else.
  const [zpoolRoot] = await readPathDatasets(context, pool)
  if (zpoolRoot?.marks.madeFor === pool.uid) {
    const zpoolDatasets = await context.listTree(zpoolRoot.name)
    const isBaseOrAncestor = (name: string) =>
      name === base.name || base.name.startsWith(`${name}/`)
    if (zpoolDatasets.every((dataset) => isBaseOrAncestor(dataset.name))) {
      return destroyZpool(context, pool)
    }
  }

  await runZfsTool(context.runner, 'zfs', ['destroy', base.name])
  context.step('pool destroyed')
}

/**
 * Finishes a pool's removal: frees any disks on which an interrupted zpool operation left ZFS
 * partitions, then deletes the node's records of the pool.
 */
async function releaseDisksAndRecords(context: ZfsContext, pool: PoolConfig): Promise<void> {
  await releaseDisks(context.runner, await unfinishedDisks(context, pool))
  await forgetVolumes(context, pool)
  await deleteZpoolRecord(context, pool)
  await deletePoolRecord(context.stateDirectory, pool)
}

/**
 * Lists a ZFS pool's capacity, volumes, snapshots and unmanaged datasets (`orphans`), and recorded
 * volumes whose zvol is missing.
 */
export async function listPool(
  context: ZfsContext,
  pool: PoolConfig,
  options: CallOptions,
): Promise<PoolInventory> {
  options.signal?.throwIfAborted()
  checkPool(pool)
  await importIfRecorded(context, pool, options)

  const contents = await openPool(context, pool)
  const presentUids = new Set(contents.volumes.map((volume) => volume.uid))
  const [state, records, volumes] = await Promise.all([
    readPoolState(context, pool, contents),
    listRecords(context, pool),
    Promise.all(contents.volumes.map((volume) => describeVolume(context, pool, volume))),
  ])

  return {
    state,
    volumes,
    snapshots: contents.snapshots.map(describeSnapshot),
    missingVolumes: records.filter((uid) => !presentUids.has(uid)),
    orphans: contents.orphans,
  }
}
