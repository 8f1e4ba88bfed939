/**
 * Test fixtures for file pools: a fresh file system in an image file, mounted in the temporary
 * directory, with real loop devices.
 */
import { constants } from 'node:fs'
import {
  access,
  mkdir,
  mkdtemp,
  open,
  readdir,
  readFile,
  rename,
  rm,
  statfs,
  unlink,
  writeFile,
} from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import type { StoragePoolKind } from '@keelson/shared/model'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { StorageHarness } from '../conformance/index.ts'
import type { PoolConfig, StorageDriver, VolumeState } from '../driver.ts'
import type { DriverOptions } from '../driver-base.ts'
import { createFileDriver } from './file-driver.ts'
import { findLoops } from './loop.ts'

const CAPACITY_BYTES = 400 * 1024 * 1024
const TRASH_HOLD_MS = 5_000
const runner = createLocalRunner()

/** Runs a tool as a test's helper. */
export async function runTool(file: string, ...args: string[]): Promise<string> {
  return (await runner.run({ file, args, timeoutMs: 60_000 })).stdout.trim()
}

/** A runner that calls `action` before each run of the tool `file`. */
export function runnerWithHook(file: string, action: () => Promise<void> | void): CommandRunner {
  return {
    async run(command) {
      if (command.file === file) await action()
      return runner.run(command)
    },
  }
}

/** A mounted file system that is private to a test. */
export interface TestFilesystem {
  readonly directory: string
  unmount(): Promise<void>
}

/** Creates and mounts a file system on a loop device with a sector size of `sectorBytes`. */
export async function mountTestFilesystem(
  kind: 'btrfs' | 'ext4' | 'xfs',
  sectorBytes = 512,
  capacityBytes: number = CAPACITY_BYTES,
): Promise<TestFilesystem> {
  const base = await mkdtemp(join(tmpdir(), `keelson-${kind}-`))
  const image = join(base, 'image')
  const directory = join(base, 'mount')
  await mkdir(directory)
  await runTool('truncate', '--size', String(capacityBytes), image)

  const size = ['--sector-size', String(sectorBytes)]
  const device = await runTool('losetup', '--find', '--show', ...size, image)
  await runTool(`mkfs.${kind}`, '-q', device)
  await runTool('mount', device, directory)
  return {
    directory,
    async unmount() {
      await runTool('umount', directory)
      await runTool('losetup', '--detach', device)
      await rm(base, { recursive: true })
    },
  }
}

/** The conformance harness, with extra helpers for the file driver's own tests. */
export interface FileHarness extends StorageHarness {
  readonly deviceDirectory: string
  readonly stateDirectory: string
  /** A driver with some of its dependencies replaced. */
  createDriver(overrides?: Partial<DriverOptions>): StorageDriver
  /** Loop devices over anything in the pool, as `/dev/loop3 <path in the pool>`. */
  loops(): Promise<string[]>
  /** Relative paths of all files in the pool, except the volume records. */
  files(): Promise<string[]>
}

/** A pool of `kind` in a directory of its own under `directory`. */
export async function createFileHarness(
  directory: string,
  kind: StoragePoolKind,
): Promise<FileHarness> {
  const freeBlocks = (await statfs(directory)).bavail
  const base = await mkdtemp(join(directory, 'pool-'))
  const work = await mkdtemp(join(tmpdir(), 'keelson-file-driver-'))
  const path = join(base, 'local')
  const pool: PoolConfig = { uid: 'pool-a', name: 'local', kind, path, clusterId: 'cluster-a' }
  const deviceDirectory = join(work, 'devices')
  const stateDirectory = join(work, 'state')
  const foreign = join(path, 'volumes', 'holiday.img')

  // Starts at the real time, because tests also make calls from processes with the real clock.
  let now = Date.now()
  const clock: Clock = { now: () => now, after: systemClock.after }
  const loops = () => findLoops((file) => file.startsWith(`${base}/`))

  const detachAll = async () => {
    for (const loop of loops()) await runTool('losetup', '--detach', loop.path)
  }

  return {
    pool,
    capacityBytes: CAPACITY_BYTES,
    trashHoldMs: TRASH_HOLD_MS,
    deviceDirectory,
    stateDirectory,
    createDriver: (overrides = {}) =>
      createFileDriver({
        runner,
        clock,
        deviceDirectory,
        stateDirectory,
        trashHoldMs: TRASH_HOLD_MS,
        ...overrides,
      }),
    advance(durationMs) {
      now += durationMs
    },
    async write(volume, offsetBytes, data) {
      await using device = await open(volume.devicePath, 'r+')
      await device.write(Buffer.from(data), 0, data.length, offsetBytes)
      await device.sync()
    },
    read: readDevice,
    async hold(volume) {
      const device = await open(volume.devicePath, constants.O_RDONLY | constants.O_EXCL)
      return () => device.close()
    },
    async reboot() {
      await detachAll()
      await rm(deviceDirectory, { recursive: true, force: true })
    },
    async hidePool() {
      await rename(path, `${path}-hidden`)
      return async () => rename(`${path}-hidden`, path)
    },
    async destroyData(volume) {
      await unlink(join(path, 'volumes', `${volume.name}.${volume.uid}.img`))
    },
    async addForeign() {
      await writeFile(foreign, 'mine')
      return 'volumes/holiday.img'
    },
    foreignIsUntouched: async () => (await readFile(foreign, 'utf8')) === 'mine',
    async loops() {
      return loops().map((loop) => `${loop.path} ${loop.backingFile.slice(path.length + 1)}`)
    },
    async files() {
      const entries = await readdir(path, { recursive: true, withFileTypes: true })
      return entries
        .filter((entry) => entry.isFile() && !entry.parentPath.endsWith('/records'))
        .map((entry) => join(entry.parentPath, entry.name).slice(path.length + 1))
        .sort()
    },
    async close() {
      // The kernel defers detaching a device that a test left mounted until it is unmounted.
      await detachAll()
      await unmountUnder(directory)
      while (loops().length > 0) await delay(5)
      await rm(base, { recursive: true, force: true })
      await rm(work, { recursive: true, force: true })
      await waitForFree(directory, freeBlocks)
    },
  }
}

/** Unmounts everything that a test left mounted below `directory`. */
async function unmountUnder(directory: string): Promise<void> {
  const mounts = (await readFile('/proc/self/mounts', 'utf8')).split('\n')
  const inside = mounts
    .map((line) => line.split(' ')[1]?.replaceAll('\\040', ' ') ?? '')
    .filter((mountPoint) => mountPoint.startsWith(`${directory}/`))

  for (const mountPoint of inside.reverse()) await runTool('umount', mountPoint)
}

/** XFS frees the blocks of deleted files asynchronously, and the next test needs the space. */
async function waitForFree(directory: string, freeBlocks: number): Promise<void> {
  const tolerance = 256
  while ((await statfs(directory)).bavail < freeBlocks - tolerance) await delay(5)
}

async function readDevice(
  volume: VolumeState,
  offsetBytes: number,
  lengthBytes: number,
): Promise<string> {
  await using device = await open(volume.devicePath, 'r')
  const { buffer } = await device.read(Buffer.alloc(lengthBytes), 0, lengthBytes, offsetBytes)
  return buffer.toString('latin1')
}

/** Whether a path exists. */
export async function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  )
}
