/**
 * Sets up the storage drivers of a real node: one for each pool kind whose tools and kernel modules
 * are installed.
 */
import { join } from 'node:path'
import { type CommandRunner, exists, findTool, missingTool } from '@keelson/shared/exec'
import type { StoragePoolKind } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import {
  createFileDriver,
  createLvmStorage,
  createPoolKeys,
  createStorageByKind,
  createZfsStorage,
  type PoolKeys,
  type StorageDriver,
  withEncryption,
} from '../storage/pools/index.ts'

/** Options for opening a node's storage. */
export interface NodeStorageOptions {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly dataDirectory: string
  readonly deviceDirectory: string
}

/** A node's storage drivers and the pool kinds that they support. */
export interface NodeStorage {
  readonly driver: StorageDriver
  readonly poolKeys: PoolKeys
  readonly poolKinds: ReadonlySet<StoragePoolKind>
  /** What the other kinds lack, such as "lvm2 is not installed". */
  readonly missing: ReadonlyMap<StoragePoolKind, string>
}

/** Detects the supported pool kinds. A tool that is installed later is found at the next start. */
export async function openNodeStorage(options: NodeStorageOptions): Promise<NodeStorage> {
  const { clock, dataDirectory, deviceDirectory, runner } = options
  const stateDirectory = join(dataDirectory, 'storage')
  const parts = { runner, clock, deviceDirectory, stateDirectory }
  const drivers = new Map<StoragePoolKind, StorageDriver>()

  // On some nodes only the agent creates loop devices, so the module may not be loaded yet.
  await loadModule(runner, 'loop')

  const file = createFileDriver(parts)
  drivers.set('FILE', file).set('FILE_THIN', file)

  const lvm = createLvmStorage(parts)
  const zfs = createZfsStorage(parts)
  const missing = new Map<StoragePoolKind, string>()
  const add = (kind: StoragePoolKind, driver: StorageDriver, lack: string | undefined) =>
    lack === undefined ? drivers.set(kind, driver) : missing.set(kind, lack)

  const lvmLack = (await lackOfTool('lvm')) ?? (await lackOfModule(runner, DEVICE_MAPPER))
  const zfsLack = (await lackOfTool('zpool')) ?? (await lackOfModule(runner, ZFS))
  add('LVM', lvm, lvmLack)
  add('LVM_THIN', lvm, lvmLack ?? (await lackOfTool('thin_check')))
  add('ZFS', zfs, zfsLack)
  add('ZFS_THIN', zfs, zfsLack)

  const driver = withEncryption(createStorageByKind(drivers, stateDirectory), parts)
  return { driver, poolKeys: createPoolKeys(parts), poolKinds: new Set(drivers.keys()), missing }
}

/** A part of the kernel, and a path that shows that it is there, built in or loaded. */
interface KernelPart {
  readonly module: string
  readonly path: string
}

const DEVICE_MAPPER: KernelPart = { module: 'dm_mod', path: '/sys/class/misc/device-mapper' }
const ZFS: KernelPart = { module: 'zfs', path: '/sys/module/zfs' }

async function lackOfTool(file: string): Promise<string | undefined> {
  return (await findTool(file)) === undefined ? missingTool(file).message : undefined
}

/** Tries to load the module, which nothing else does on a node whose first pool is Keelson's. */
async function lackOfModule(
  runner: CommandRunner,
  { module, path }: KernelPart,
): Promise<string | undefined> {
  if (!(await exists(path))) await loadModule(runner, module)
  return (await exists(path)) ? undefined : `its kernel has no ${module}`
}

/** Loads a module if it can be had; what needs it says so when it is not there. */
async function loadModule(runner: CommandRunner, name: string): Promise<void> {
  if ((await exists(`/sys/module/${name}`)) || !(await findTool('modprobe'))) return

  const args = ['--quiet', name]
  await runner.run({ file: 'modprobe', args, timeoutMs: 30_000 }).catch(() => undefined)
}
