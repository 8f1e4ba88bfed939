/**
 * LVM pools on a kernel with device mapper: the suite of all drivers, and what only they do.
 * Volumes that own their space have theirs in `lvm-thick.lab.ts`. CI runs a few short tests.
 */
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import {
  DATA,
  expectError,
  MIB,
  OTHER,
  SNAP,
  TEXT,
} from '../../../agent/src/storage/pools/conformance/harness.ts'
import { storageDriverConformance } from '../../../agent/src/storage/pools/conformance/index.ts'
import type { PoolConfig, StorageDriver } from '../../../agent/src/storage/pools/index.ts'
import type { LvmHarness } from '../../../agent/src/storage/pools/lvm/testing.ts'
import { type Lab, startLab } from '../index.ts'
import { openHarnesses } from '../storage/remote.ts'
import { describeInFull, itInFull } from './in-full.ts'
import { expectFilesInSnapshot } from './mounted.ts'

let lab: Lab
let harnesses: Awaited<ReturnType<typeof openHarnesses>>
beforeAll(async () => {
  // The disks of a pool are files in half of the memory, and one test fills them.
  lab = await startLab({ name: 'lvm', hosts: 1, memoryMiB: 1280, disks: [] })
  harnesses = await openHarnesses(lab.host('n1'), ['dm_thin_pool', 'dm_snapshot'])
})
afterAll(() => lab?.[Symbol.asyncDispose]())

let h: LvmHarness
let driver: StorageDriver
let pool: PoolConfig

function withPool(kind: 'LVM' | 'LVM_THIN', origin: 'made' | 'adopted'): void {
  beforeEach(async () => {
    h = await harnesses.lvm(kind, origin)
    driver = h.createDriver()
    pool = h.pool
  })
  afterEach(() => h.close())
}

const groups = () => h.run('vgs', '--noheadings', '-o', 'name')

describe('a volume group created from disks', () => {
  withPool('LVM', 'made')

  it('is removed with its pool, which frees the disks', async () => {
    await driver.preparePool(pool)
    await driver.removePool(pool)
    expect(await groups()).not.toContain(h.group)
    expect(await h.areDisksFree()).toBe(true)
  })
  it('is created on a non-empty disk only with wipe', async () => {
    await h.run('mkfs.ext4', '-q', h.disks[1] ?? '')
    const refused = await expectError(driver.preparePool(pool), { code: 'FAILED_PRECONDITION' })
    expect(refused.message).toBe(`disk ${h.disks[1]} is not empty: it has ext4 at offset 1080`)
    expect(await groups()).not.toContain(h.group)
    await driver.preparePool({ ...pool, wipe: true })
  })
  itInFull(
    'does not give up a disk to a second pool, even if the disk is idle and wiping is requested',
    async () => {
      await driver.preparePool(pool)
      const disks = h.disks.slice(1, 2)
      const other = { ...pool, uid: 'pool-b', path: 'other', disks, wipe: true }
      const refused = await expectError(driver.preparePool(other), { code: 'FAILED_PRECONDITION' })
      expect(refused.details).toContain(`volume group ${h.group} is a pool of Keelson`)
    },
  )
  itInFull('is refused if another of that name already exists', async () => {
    await driver.preparePool(pool)
    const message = `volume group ${h.group} already exists`
    await h.run('vgchange', '--deltag', 'keelson.pool=pool-a', h.group)
    const other = { ...pool, uid: 'pool-b' }
    await expectError(driver.preparePool(other), { code: 'FAILED_PRECONDITION', message })
  })
  itInFull('is refused if two volume groups have its name', async () => {
    await driver.preparePool(pool)
    const [ours = '', theirs = ''] = h.disks
    await h.run('vgreduce', h.group, theirs)

    const filter = `devices { global_filter=["r|${ours}$|"] }`
    await h.run('vgcreate', '--config', filter, h.group, theirs)

    const message = `several volume groups of this node are called ${h.group}`
    await expectError(driver.listPool(pool), { code: 'FAILED_PRECONDITION', message })
    await h.run('vgremove', '--config', filter, h.group)
  })
  itInFull('keeps working with a missing disk, and reports it', async () => {
    await driver.preparePool(pool)
    const volume = await driver.ensureVolume(pool, DATA)
    await h.write(volume, 0, TEXT)

    const [, second = ''] = h.disks
    await h.run('losetup', '--detach', second)

    const { state, volumes } = await driver.listPool(pool)
    expect(state.warnings[0]).toMatch(/lacks 1 of its disks/)
    expect(volumes).toMatchObject([{ uid: DATA.uid, ready: true }])
    expect(await h.read(volume, 0, TEXT.length)).toBe(TEXT)
    await h.run('vgreduce', '--removemissing', h.group)
  })
})

describe('a thick volume', () => {
  withPool('LVM', 'made')

  it('never exposes old disk contents, when new or after growing', async () => {
    await driver.preparePool(pool)
    const all = `${h.group}/all`
    await h.run('lvcreate', '--yes', '-l', '100%FREE', '-n', 'all', h.group)
    await h.run('dd', 'if=/dev/urandom', `of=/dev/${all}`, 'bs=1M', 'count=120', 'conv=fsync')
    await h.run('lvremove', '--yes', all)

    const zeros = async (path: string) =>
      (await h.run('cmp', '-n', '32M', path, '/dev/zero')) === ''

    const volume = await driver.ensureVolume(pool, DATA)
    const next = await driver.ensureVolume(pool, OTHER)
    const grown = await driver.ensureVolume(pool, { ...DATA, sizeBytes: 32 * MIB })
    expect(grown.kernelDevice).toBe(volume.kernelDevice)
    expect(await h.run('blockdev', '--getsize64', grown.devicePath)).toBe(String(32 * MIB))
    expect(await zeros(grown.devicePath)).toBe(true)
    expect(await h.run('cmp', '-n', '16M', next.devicePath, '/dev/zero')).toBe('')
    expect(await h.names()).toEqual([`volume.${DATA.uid}`, `volume.${OTHER.uid}`])
  })
  itInFull('is copied at a single point in time while it is being written', async () => {
    await driver.preparePool(pool)
    const volume = await driver.ensureVolume(pool, { ...DATA, sizeBytes: 64 * MIB })
    await h.write(volume, 60 * MIB, TEXT)

    const progress: number[] = []
    const copying = driver.createSnapshot(pool, SNAP, {
      onProgress: ({ copiedBytes }) => progress.push(copiedBytes),
    })

    while (!(await h.names()).includes(`cow.${SNAP.uid}`));
    await h.write(volume, 60 * MIB, TEXT.toUpperCase())
    await copying
    expect(progress.length).toBeGreaterThan(0)

    const wanted = { ...OTHER, sizeBytes: 64 * MIB, sourceSnapshotUid: SNAP.uid }
    const restored = await driver.ensureVolume(pool, wanted)
    expect(await h.read(restored, 60 * MIB, TEXT.length)).toBe(TEXT)
    expect(await h.names()).toHaveLength(3)
  })
  itInFull('leaves nothing of a copy that was cancelled', async () => {
    await driver.preparePool(pool)
    await driver.ensureVolume(pool, { ...DATA, sizeBytes: 64 * MIB })
    const copying = h.createCancelledDriver().createSnapshot(pool, SNAP)
    await expectError(copying, { code: 'CANCELLED' })
    expect(await h.names()).toEqual([`volume.${DATA.uid}`])
  })
})

describe('the backing volume of a replicated device', () => {
  withPool('LVM_THIN', 'adopted')

  it('exposes no device path to consumers while it is replicated', async () => {
    await driver.preparePool(pool)
    const plain = await driver.ensureVolume(pool, DATA)
    const backing = await driver.ensureVolume(pool, { ...DATA, backing: true })
    expect(backing).toMatchObject({
      devicePath: `/dev/${h.group}/volume.${DATA.uid}`,
      kernelDevice: plain.kernelDevice,
      ready: true,
    })
    expect((await driver.listPool(pool)).volumes).toEqual([backing])
    await expect(h.run('ls', plain.devicePath)).rejects.toThrow('exited with 2')
    expect(await driver.ensureVolume(pool, DATA)).toEqual(plain)
  })
})

describeInFull('a thin pool', () => {
  withPool('LVM_THIN', 'made')

  it('a full thin pool fails writes and warns, and has free space again after a volume is removed', async () => {
    const { warnings } = await driver.preparePool(pool)
    expect(warnings.filter((text) => text.includes('thin pool'))).toEqual([])

    const volume = await driver.ensureVolume(pool, { ...DATA, sizeBytes: 600 * MIB })
    const fill = h.run('dd', 'if=/dev/zero', `of=${volume.devicePath}`, 'bs=1M', 'oflag=direct')
    await expect(fill).rejects.toThrow()

    // The kernel writes down what is taken once a second.
    const freeBytes = async () => (await driver.listPool(pool)).state.freeBytes
    await expect.poll(freeBytes).toBeLessThan(MIB)

    const { state } = await driver.listPool(pool)
    expect(state.warnings.join('\n')).toMatch(/100 % of thin pool .* is used/)
    await driver.removeVolume(pool, DATA.uid)
    h.advance(h.trashHoldMs)
    await driver.reclaim(pool)
    expect((await driver.listPool(pool)).state.freeBytes).toBeGreaterThan(300 * MIB)
  })
})

describeInFull('a pool that gets one more disk', () => {
  withPool('LVM_THIN', 'made')

  it('grows in data and metadata space although the driver crashes, and releases the added disk when the pool is removed', async () => {
    const before = await driver.preparePool(pool)
    const volume = await driver.ensureVolume(pool, DATA)
    await h.write(volume, 0, TEXT)

    // Large enough for the metadata to grow too; of the file there is only what is written.
    const image = '/run/one-more'
    await h.run('truncate', '--size', '8G', image)

    const added = await h.run('losetup', '--find', '--show', image)
    const larger = { ...pool, disks: [...h.disks, added] }
    expect((await driver.listPool(larger)).state.repair).toBe(`${added} is not in the pool yet`)

    const crash = () => h.createCrashingDriver().preparePool(larger).then(String, String)
    while ((await crash()).includes('crash after'));
    await driver.preparePool(larger)

    const { state, volumes } = await driver.listPool(larger)
    expect(state).not.toHaveProperty('repair')
    expect(state.totalBytes).toBeGreaterThan(before.totalBytes + 7.9 * 1024 * MIB)
    expect(state.metadata?.totalBytes).toBeGreaterThan(2 * (before.metadata?.totalBytes ?? 0))
    expect(volumes).toMatchObject([{ uid: DATA.uid, ready: true }])
    expect(await h.read(volume, 0, TEXT.length)).toBe(TEXT)
    await driver.removeVolume(larger, DATA.uid)
    await driver.removePool(larger)
    expect(await h.areDisksFree()).toBe(true)
    expect(await h.run('wipefs', '--noheadings', added)).toBe('')
    await h.run('losetup', '--detach', added)
    await h.run('rm', image)
  })
})

describeInFull('volumes created concurrently', () => {
  withPool('LVM_THIN', 'made')

  it('creating ten volumes at once runs one lvcreate for each, and at most two other commands in total', async () => {
    await driver.preparePool(pool)
    await h.toolsRun()

    const volumes = Array.from({ length: 10 }, (_, index) => ({
      uid: `volume-${index}`,
      name: `data-${index}`,
      sizeBytes: 64 * MIB,
    }))

    const made = await Promise.all(volumes.map((volume) => driver.ensureVolume(pool, volume)))
    expect(made.every((volume) => volume.ready)).toBe(true)

    const ran = await h.toolsRun()
    expect(ran.filter((file) => file === 'lvcreate')).toHaveLength(10)
    expect(ran.length).toBeLessThanOrEqual(12)
  })
})

for (const kind of ['LVM', 'LVM_THIN'] as const) {
  describeInFull(`a crash after any step, with ${kind}`, () => testCrashes(kind))
}

function testCrashes(kind: 'LVM' | 'LVM_THIN'): void {
  withPool(kind, 'made')

  it('a storage driver call that crashes after any step succeeds when it is repeated', async () => {
    const larger = { ...DATA, sizeBytes: 24 * MIB }
    const life: ((driver: StorageDriver) => Promise<unknown>)[] = [
      (driver) => driver.preparePool(pool),
      (driver) => driver.ensureVolume(pool, DATA),
      (driver) => driver.ensureVolume(pool, larger),
      (driver) => driver.createSnapshot(pool, SNAP),
      (driver) => driver.ensureVolume(pool, { ...larger, ...OTHER_FROM_SNAP }),
      (driver) => driver.removeVolume(pool, DATA.uid),
      (driver) => driver.removeSnapshot(pool, SNAP.uid),
      (driver) => driver.removeVolume(pool, OTHER.uid),
      (driver) => driver.removePool(pool),
    ]

    let crashes = 0
    for (const call of life) {
      const next = () =>
        call(h.createCrashingDriver()).then(
          () => 'done',
          (error: Error) => error.message,
        )

      let ending = await next()
      for (; ending.includes('crash after'); ending = await next()) crashes++
      expect(ending).toBe('done')
    }

    expect(crashes).toBeGreaterThan(12)
    expect(await groups()).not.toContain(h.group)
    expect(await h.areDisksFree()).toBe(true)
  })
}

const OTHER_FROM_SNAP = { uid: OTHER.uid, name: OTHER.name, sourceSnapshotUid: SNAP.uid }

describe('a mounted volume', () => {
  withPool('LVM_THIN', 'adopted')

  it('can be snapshotted with all its files', () => expectFilesInSnapshot(h.run, driver, pool))
})

describeInFull('the driver conformance suite', () => {
  storageDriverConformance('LVM_THIN in a thin pool that is there', 'LVM_THIN', () =>
    harnesses.lvm('LVM_THIN', 'adopted'),
  )
})
