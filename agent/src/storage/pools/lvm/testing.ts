/**
 * Test harness for the LVM driver: a volume group on loop devices, created by the driver or
 * beforehand. Needs device mapper.
 */
import { constants, mkdtemp, open, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { StorageHarness } from '../conformance/index.ts'
import { checkDisksFree } from '../disk-check.ts'
import type { PoolConfig, StorageDriver, VolumeState } from '../driver.ts'
import type { DriverOptions } from '../driver-base.ts'
import { findLoops } from '../file/loop.ts'
import { createLvmStorage } from './lvm-storage.ts'

const CAPACITY_BYTES = 512 * 1024 * 1024
const TRASH_HOLD_MS = 5_000
const runner = createLocalRunner()

async function runTool(file: string, ...args: string[]): Promise<string> {
  return (await runner.run({ file, args, timeoutMs: 120_000 })).stdout.trim()
}

/** The conformance harness, with extra helpers for the LVM driver's own tests. */
export interface LvmHarness extends StorageHarness {
  readonly group: string
  readonly disks: readonly string[]
  /** A driver that crashes after the first step at which no earlier driver has crashed. */
  createCrashingDriver(): StorageDriver
  /** A driver whose snapshots are cancelled as soon as they have allocated space. */
  createCancelledDriver(): StorageDriver
  /** Runs a tool on the pool's node, and returns its output. */
  run(file: string, ...args: string[]): Promise<string>
  /** The tools that drivers have run since the previous call. */
  toolsRun(): Promise<string[]>
  /** Whether the pool's disks could be made into another pool. */
  areDisksFree(): Promise<boolean>
  /** Names of all logical volumes of the group. */
  names(): Promise<string[]>
}

/** A harness whose pool is created on two disks, or adopts an existing volume group. */
export async function createLvmHarness(
  kind: 'LVM' | 'LVM_THIN',
  origin: 'made' | 'adopted',
): Promise<LvmHarness> {
  const work = await mkdtemp(join(tmpdir(), 'keelson-lvm-'))
  const group = `test-${basename(work).slice('keelson-lvm-'.length)}`
  const images = [join(work, 'disk-1'), join(work, 'disk-2')]
  for (const image of images) {
    await writeFile(image, '')
    await truncate(image, CAPACITY_BYTES / images.length)
  }

  const attach = async () => {
    const devices: string[] = []
    for (const image of images) devices.push(await runTool('losetup', '--find', '--show', image))
    return devices
  }

  const disks = await attach()
  if (origin === 'adopted') {
    await runTool('vgcreate', group, ...disks)

    if (kind === 'LVM_THIN') {
      await runTool('lvcreate', '--type', 'thin-pool', '-l', '90%FREE', '-n', 'thin', group)
    }
  }

  const pool: PoolConfig = {
    uid: 'pool-a',
    name: 'local',
    kind,
    path: kind === 'LVM' ? group : `${group}/thin`,
    clusterId: 'cluster-a',
    ...(origin === 'made' && { disks }),
  }

  const deviceDirectory = join(work, 'devices')

  const detach = async () => {
    await runTool('vgchange', '--activate', 'n', group)
    await runTool('losetup', '--detach', ...disks)
  }

  let now = Date.now()
  const clock: Clock = { now: () => now, after: systemClock.after }
  let ran: string[] = []
  const recordingRunner: CommandRunner = {
    run(command) {
      ran.push(command.file)
      return runner.run(command)
    },
  }

  const crashedAfter = new Set<string>()
  const createDriver = (onStep?: DriverOptions['onStep']) =>
    createLvmStorage({
      runner: recordingRunner,
      clock,
      deviceDirectory,
      stateDirectory: join(work, 'state'),
      trashHoldMs: TRASH_HOLD_MS,
      ...(onStep && { onStep }),
    })

  return {
    pool,
    group,
    disks,
    capacityBytes: CAPACITY_BYTES,
    trashHoldMs: TRASH_HOLD_MS,
    createDriver: () => createDriver(),
    createCrashingDriver: () =>
      createDriver((step) => {
        if (crashedAfter.has(step)) return

        crashedAfter.add(step)
        throw new Error(`crash after: ${step}`)
      }),
    createCancelledDriver() {
      const abort = new AbortController()
      const driver = createDriver((step) => {
        if (step === 'space allocated') abort.abort(new KeelsonError('CANCELLED', 'enough'))
      })

      const { signal } = abort
      return {
        ...driver,
        createSnapshot: (config, snapshot) => driver.createSnapshot(config, snapshot, { signal }),
      }
    },
    run: runTool,
    async toolsRun() {
      const names = ran
      ran = []
      return names
    },
    areDisksFree: () =>
      checkDisksFree(runner, disks, { wipe: false }).then(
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
    },
    read: readDevice,
    async hold(volume) {
      const device = await open(volume.devicePath, constants.O_RDONLY | constants.O_EXCL)
      return () => device.close()
    },
    async reboot() {
      await runTool('vgchange', '--activate', 'n', group)
      await rm(deviceDirectory, { recursive: true, force: true })
    },
    async hidePool() {
      await detach()

      return async () => {
        await attach()
      }
    },
    async destroyData(volume) {
      await runTool('lvremove', '--yes', `${group}/volume.${volume.uid}`)
    },
    async addForeign() {
      const sizeArgs = kind === 'LVM' ? ['-L', '4M'] : ['-V', '4M', '--thinpool', 'thin']
      await runTool('lvcreate', '--yes', '-n', 'holiday', '--addtag', 'mine', ...sizeArgs, group)
      return 'holiday'
    },
    foreignIsUntouched: async () =>
      (await runTool('lvs', '--noheadings', '-o', 'tags', `${group}/holiday`)) === 'mine',
    async names() {
      const names = await runTool('lvs', '--noheadings', '-o', 'name', group)
      return names.split(/\s+/).filter(Boolean).sort()
    },
    async close() {
      const groups = await runTool('vgs', '--noheadings', '-o', 'name')
      if (groups.split(/\s+/).includes(group)) await runTool('vgremove', '--force', '--yes', group)

      for (const loop of findLoops((file) => file.startsWith(`${work}/`))) {
        await runTool('losetup', '--detach', loop.path)
      }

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
