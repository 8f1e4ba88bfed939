/**
 * Test harness for the ZFS driver: a zpool on a loop device, created by the driver or beforehand.
 * Needs the ZFS module.
 */
import { constants, mkdtemp, open, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import type { StoragePoolKind } from '@keelson/shared/model'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { StorageHarness } from '../conformance/index.ts'
import { checkDisksFree } from '../disk-check.ts'
import type { PoolConfig, StorageDriver, VolumeState } from '../driver.ts'
import type { DriverOptions } from '../driver-base.ts'
import { createZfsStorage } from './zfs-storage.ts'

const CAPACITY_BYTES = 1024 ** 3
const TRASH_HOLD_MS = 5_000
const runner = createLocalRunner()

async function runTool(file: string, ...args: string[]): Promise<string> {
  return (await runner.run({ file, args, timeoutMs: 120_000 })).stdout.trim()
}

/** The conformance harness, with extra helpers for the ZFS driver's own tests. */
export interface ZfsHarness extends StorageHarness {
  readonly zpool: string
  /** A driver that crashes after the first step at which no earlier driver has crashed. */
  createCrashingDriver(): StorageDriver
  /** Runs a tool on the pool's node, and returns its output. */
  run(file: string, ...args: string[]): Promise<string>
  /** Whether the pool's disk could be made into another pool. */
  isDiskFree(): Promise<boolean>
  /** Every dataset and snapshot below the pool's path, as paths in it. */
  datasets(): Promise<string[]>
}

/** A harness whose pool is created on a disk, or adopts an existing dataset. */
export async function createZfsHarness(
  kind: StoragePoolKind,
  origin: 'made' | 'adopted',
): Promise<ZfsHarness> {
  const work = await mkdtemp(join(tmpdir(), 'keelson-zfs-'))
  const zpool = `test-${basename(work).slice('keelson-zfs-'.length)}`
  const image = join(work, 'image')
  await writeFile(image, '')
  await truncate(image, CAPACITY_BYTES)

  const attach = () => runTool('losetup', '--find', '--show', '--partscan', image)
  let disk = await attach()
  if (origin === 'adopted') {
    await runTool('zpool', 'create', '-O', 'mountpoint=none', zpool, disk)
    await runTool('zfs', 'create', `${zpool}/vm`)
  }

  const pool: PoolConfig = {
    uid: 'pool-a',
    name: 'local',
    kind,
    path: origin === 'made' ? zpool : `${zpool}/vm`,
    clusterId: 'cluster-a',
    ...(origin === 'made' && { disks: [disk] }),
  }

  const deviceDirectory = join(work, 'devices')
  const foreign = `${pool.path}/keelson/holiday`
  let now = Date.now()
  const clock: Clock = { now: () => now, after: systemClock.after }
  const crashedAfter = new Set<string>()
  const createDriver = (onStep?: DriverOptions['onStep']) =>
    createZfsStorage({
      runner,
      clock,
      deviceDirectory,
      stateDirectory: join(work, 'state'),
      trashHoldMs: TRASH_HOLD_MS,
      ...(onStep && { onStep }),
    })

  return {
    pool,
    zpool,
    capacityBytes: CAPACITY_BYTES,
    trashHoldMs: TRASH_HOLD_MS,
    createDriver: () => createDriver(),
    createCrashingDriver: () =>
      createDriver((step) => {
        if (crashedAfter.has(step)) return

        crashedAfter.add(step)
        throw new Error(`crash after: ${step}`)
      }),
    run: runTool,
    isDiskFree: () =>
      checkDisksFree(runner, [disk], { wipe: false }).then(
        () => true,
        () => false,
      ),
    advance(durationMs) {
      now += durationMs
    },
    async write(volume, offsetBytes, data) {
      await using device = await open(volume.devicePath, 'r+')
      await device.write(Buffer.from(data), 0, data.length, offsetBytes)
      await device.sync()

      // ZFS counts the space of a write when it has left the log, some seconds later.
      await runTool('zpool', 'sync', zpool)
    },
    read: readDevice,
    async hold(volume) {
      const device = await open(volume.devicePath, constants.O_RDONLY | constants.O_EXCL)
      return () => device.close()
    },
    async reboot() {
      await runTool('zpool', 'export', zpool)
      await rm(deviceDirectory, { recursive: true, force: true })
    },
    async hidePool() {
      await runTool('zpool', 'export', zpool)
      await runTool('losetup', '--detach', disk)

      return async () => {
        disk = await attach()
      }
    },
    async destroyData(volume) {
      await runTool('zfs', 'destroy', `${pool.path}/keelson/volume.${volume.uid}`)
    },
    async addForeign() {
      await runTool('zfs', 'create', '-o', 'test:owner=me', foreign)
      return 'keelson/holiday'
    },
    foreignIsUntouched: async () =>
      (await runTool('zfs', 'get', '-H', '-o', 'value', 'test:owner', foreign)) === 'me',
    async datasets() {
      const types = 'filesystem,volume,snapshot'
      const names = await runTool('zfs', 'list', '-H', '-r', '-t', types, '-o', 'name', pool.path)
      return names.split('\n').map((name) => name.slice(pool.path.length + 1))
    },
    async close() {
      const imported = await runTool('zpool', 'list', '-H', '-o', 'name')
      if (imported.split('\n').includes(zpool)) await runTool('zpool', 'destroy', '-f', zpool)

      await runTool('losetup', '--detach', disk)
      await rm(work, { recursive: true, force: true })
    },
  }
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
