/**
 * Imports, creates and destroys zpools. It never destroys one that this node did not create, or
 * imports one that another system may be using.
 */
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath } from 'node:fs/promises'
import { hostname } from 'node:os'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { checkDisksFree, wipeDisk } from '../disk-check.ts'
import type { CallOptions, PoolConfig } from '../driver.ts'
import { ifExists } from '../errno.ts'
import { listNodeDevices } from '../node-devices.ts'
import { runZfsTool } from './command.ts'
import type { ZfsContext } from './context.ts'
import { PROPERTIES, zpoolOf } from './names.ts'
import { disksOfVdevs, releaseDisks } from './zpool-disks.ts'
import { recordDisks, recordZpool, unfinishedDisks } from './zpool-record.ts'
import {
  parseZpoolStatus,
  parseZpools,
  ZPOOL_COLUMNS,
  type ZpoolStatus,
  type ZpoolSummary,
} from './zpool-status.ts'

const IMPORT_TIMEOUT_MS = 10 * 60_000

/** Directories to search for disks, with stable names first. */
const DISK_DIRECTORIES = ['/dev/disk/by-id', '/dev']

/** The state of an imported zpool as the kernel has it, such as `ONLINE`; starts no process. */
export async function readKernelState(zpool: string): Promise<string | undefined> {
  const text = await ifExists(readFile(`/proc/spl/kstat/zfs/${zpool}/state`, 'utf8'))
  return text?.trim()
}

/** A zpool that is imported. */
export interface Zpool {
  readonly facts: ZpoolSummary
  readonly status: ZpoolStatus
}

/** The results of `zpool list` and `zpool status`; undefined if the zpool is not imported. */
export async function readZpool(context: ZfsContext, zpool: string): Promise<Zpool | undefined> {
  const [list, status] = await Promise.all([
    ifFound(runZfsTool(context.runner, 'zpool', ['list', '-Hp', '-o', ZPOOL_COLUMNS, zpool])),
    ifFound(runZfsTool(context.runner, 'zpool', ['status', '-pP', zpool])),
  ])

  const [facts] = parseZpools(list ?? '')
  return facts && status !== undefined ? { facts, status: parseZpoolStatus(status) } : undefined
}

/**
 * Imports a zpool by name or GUID, without mounting anything. Returns false if no disk has it.
 * `isRecorded` means that it is the GUID that this node recorded when it prepared the pool.
 * Throws FAILED_PRECONDITION if another system may be using the zpool.
 */
export async function importZpool(
  context: ZfsContext,
  nameOrGuid: string,
  isRecorded: boolean,
  signal?: AbortSignal,
): Promise<boolean> {
  // A search by name must leave out volumes, because a guest may have a zpool of the same name.
  const paths = isRecorded ? DISK_DIRECTORIES.filter(existsSync) : await listDiskPaths()
  const searchArgs = paths.flatMap((path) => ['-d', path])
  const runImport = (forceArgs: readonly string[]) =>
    runZfsTool(context.runner, 'zpool', ['import', '-N', ...forceArgs, ...searchArgs, nameOrGuid], {
      signal,
      timeoutMs: IMPORT_TIMEOUT_MS,
    }).then(() => true)

  try {
    return (await ifFound(runImport(/* forceArgs */ []))) ?? false
  } catch (error) {
    // ZFS refuses a zpool that was last used under another host ID. If this node recorded the zpool
    // and the hostname matches, only the node's host ID has changed, so force the import.
    const lastHost = error instanceof KeelsonError ? parseLastHost(error) : undefined
    const wasLastUsedHere = isRecorded && lastHost === hostname()
    if (!wasLastUsedHere) throw error
    return (await ifFound(runImport(['-f']))) ?? false
  }
}

/**
 * The device paths to search when importing a zpool by name. Volumes are left out, because a guest
 * may have a zpool of the same name on its disk.
 */
async function listDiskPaths(): Promise<string[]> {
  const devices = await listNodeDevices()
  const paths: string[] = []
  for (const directory of DISK_DIRECTORIES) {
    for (const name of (await ifExists(readdir(directory))) ?? []) {
      const path = `${directory}/${name}`
      if (devices.has(await realpath(path).catch(() => ''))) paths.push(path)
    }
  }

  return paths
}

/** The hostname that a refused import reports as the zpool's last user. */
export function parseLastHost(error: KeelsonError): string | undefined {
  const text = [error.message, ...error.details].join('\n')
  return /Last accessed by (\S+) \(hostid=/.exec(text)?.[1]
}

/**
 * Creates a zpool from free disks. Multiple disks are striped, so losing one loses the pool:
 * redundancy comes from replicas on other nodes. The zpool is added to the host's cache file for
 * import at the next boot.
 */
export async function createZpool(
  context: ZfsContext,
  pool: PoolConfig,
  disks: readonly string[],
  { signal }: CallOptions,
): Promise<void> {
  // An earlier attempt that crashed may have left ZFS partitions, which would fail the check below.
  await releaseDisks(context.runner, await unfinishedDisks(context, pool))

  const wipe = pool.wipe ?? false

  // The record holds the disks' kernel paths, while ZFS gets the paths from the spec.
  const kernelPaths = await checkDisksFree(context.runner, disks, { wipe, signal })
  await recordDisks(context, pool, kernelPaths)
  context.step('disks recorded')

  if (wipe) {
    for (const device of kernelPaths) await wipeDisk(context.runner, device, signal)
  }

  const zpoolProperties = ['-o', 'ashift=12', '-o', 'autotrim=on']
  const rootDatasetProperties = [
    'compression=lz4',
    'mountpoint=none',
    'canmount=off',
    `${PROPERTIES.madeFor}=${pool.uid}`,
  ].flatMap((property) => ['-O', property])

  const args = [
    'create',
    ...zpoolProperties,
    ...rootDatasetProperties,
    zpoolOf(pool.path),
    ...disks,
  ]

  await runZfsTool(context.runner, 'zpool', args, { signal, timeoutMs: IMPORT_TIMEOUT_MS })
  context.step('zpool created')
}

/** Destroys a zpool that was created for this pool, and erases its labels and partitions. */
export async function destroyZpool(context: ZfsContext, pool: PoolConfig): Promise<void> {
  const zpool = zpoolOf(pool.path)
  const vdevs = (await readZpool(context, zpool))?.status.vdevs ?? []
  const disks = await disksOfVdevs(vdevs.map((vdev) => vdev.name))

  // Record the disks first, so that their labels can still be erased after a crash.
  await recordDisks(context, pool, disks)

  await runZfsTool(context.runner, 'zpool', ['destroy', zpool])
  context.step('zpool destroyed')
  await releaseDisks(context.runner, disks)
}

/** Records the zpool's GUID, so that later imports do not depend on its name. */
export async function recordZpoolGuid(context: ZfsContext, pool: PoolConfig): Promise<void> {
  const zpool = await readZpool(context, zpoolOf(pool.path))
  if (zpool !== undefined) await recordZpool(context, pool, zpool.facts.guid)
}
