/** The storage of a real host: a driver for each kind of pool it has the tools and modules for. */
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

/** What a host's storage is opened with. */
export interface HostStorageOptions {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly dataDirectory: string
  readonly deviceDirectory: string
}

/** Drivers of a host, and what they can keep. */
export interface HostStorage {
  readonly driver: StorageDriver
  readonly poolKeys: PoolKeys
  readonly poolKinds: ReadonlySet<StoragePoolKind>
  /** What the other kinds lack, such as "lvm2 is not installed". */
  readonly missing: ReadonlyMap<StoragePoolKind, string>
}

/** Finds out what the host can keep. A tool that is installed later is found at the next start. */
export async function openHostStorage(options: HostStorageOptions): Promise<HostStorage> {
  const { clock, dataDirectory, deviceDirectory, runner } = options
  const stateDirectory = join(dataDirectory, 'storage')
  const parts = { runner, clock, deviceDirectory, stateDirectory }
  const drivers = new Map<StoragePoolKind, StorageDriver>()
  // Nothing but an agent makes loop devices on some hosts, so nobody else has loaded their module.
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

/** The module is loaded if it can be: nobody else does it on a host whose first pool is ours. */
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
