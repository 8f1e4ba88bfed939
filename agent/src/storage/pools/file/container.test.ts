/** The file driver in a container that can be replaced at any time. */
import { mkdir, readFile, symlink, unlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest'
import type { StorageDriver, VolumeState } from '../driver.ts'
import { isOnEphemeralMount } from './ephemeral.ts'
import { readLoopAt } from './loop.ts'
import {
  createFileHarness,
  exists,
  type FileHarness,
  mountTestFilesystem,
  runTool,
  type TestFilesystem,
} from './testing.ts'

const DATA = { uid: `pod-${process.pid}`, name: 'data', sizeBytes: 16 * 2 ** 20 }
const FILE = `volumes/data.${DATA.uid}.img`

let mounted: TestFilesystem
let h: FileHarness
let driver: StorageDriver
beforeAll(async () => {
  mounted = await mountTestFilesystem('ext4')
})
afterAll(() => mounted.unmount())
beforeEach(async () => {
  h = await createFileHarness(mounted.directory, 'FILE_THIN')
  driver = h.createDriver()
  await driver.preparePool(h.pool)
})
afterEach(async () => {
  vi.unstubAllEnvs()
  await h.close()
})

describe("the file driver, after the agent's pod is replaced,", () => {
  let volume: VolumeState
  let device: string
  const isAttached = (): boolean => readLoopAt(device)?.kernelPath === `/${FILE}`

  beforeEach(async () => {
    const inPod = join(mounted.directory, 'pod')
    await mkdir(inPod, { recursive: true })
    await runTool('mount', '--bind', h.pool.path, inPod)
    volume = await h.createDriver().ensureVolume({ ...h.pool, path: inPod }, DATA)
    device = volume.kernelDevice!
    await runTool('umount', '--lazy', inPod)
    expect(isAttached()).toBe(true)
  })
  afterEach(async () => {
    if (isAttached()) await runTool('losetup', '--detach', device)
  })

  it('reuses the loop device that the old pod attached, and can grow and detach that device', async () => {
    const same = { kernelDevice: device, ready: true, warnings: [] }
    expect(await driver.listPool(h.pool)).toMatchObject({ volumes: [same], orphans: [] })

    const larger = { ...DATA, sizeBytes: 2 * DATA.sizeBytes }
    expect(await driver.ensureVolume(h.pool, larger)).toMatchObject(same)
    await driver.removeVolume(h.pool, DATA.uid)
    expect(isAttached()).toBe(false)
  })

  it('still flushes a mounted volume before a snapshot, so that the snapshot includes unsynced files', async () => {
    const place = join(mounted.directory, 'claim')
    await runTool('mkfs.ext4', '-q', device)
    await runTool('mount', '--mkdir', device, place)
    await writeFile(join(place, 'fresh'), 'not synced')
    await driver.createSnapshot(h.pool, { uid: 'snap', name: 'snap', volumeUid: DATA.uid })
    await runTool('umount', place)

    const restored = { ...DATA, uid: 'copy', name: 'copy', sourceSnapshotUid: 'snap' }
    await runTool('mount', (await driver.ensureVolume(h.pool, restored)).devicePath, place)
    expect(await readFile(join(place, 'fresh'), 'utf8')).toBe('not synced')
  })

  it("repoints a volume's symlink from a duplicate loop device to the loop device that is mounted", async () => {
    await runTool('mkfs.ext4', '-q', device)
    await runTool('mount', '--mkdir', device, join(mounted.directory, 'claim'))

    const duplicate = await runTool('losetup', '--find', '--show', join(h.pool.path, FILE))
    await unlink(volume.devicePath)
    await symlink(duplicate, volume.devicePath)
    expect((await driver.listPool(h.pool)).volumes[0]?.repair).toContain(device)
    expect(await driver.ensureVolume(h.pool, DATA)).toMatchObject({ kernelDevice: device })
    expect((await driver.listPool(h.pool)).volumes[0]?.repair).toBeUndefined()
  })

  it('fails for a volume whose file was deleted, with an error that names the loop device that still has the data', async () => {
    await h.destroyData(volume)
    const details = expect.arrayContaining([expect.stringContaining(`${device} still has`)])
    await expect(driver.ensureVolume(h.pool, DATA)).rejects.toMatchObject({ details })
  })

  it("does not reuse the old pod's loop device for a volume file of the same name in another pool", async () => {
    const other = { ...h.pool, uid: 'pool-b', path: `${h.pool.path}-b` }
    await driver.preparePool(other)
    expect((await driver.ensureVolume(other, DATA)).kernelDevice).not.toBe(device)
  })
})

describe('a pool path in a container', () => {
  it('is refused if its data would be lost with the container, and accepted on a persistent mount', async () => {
    vi.stubEnv('KEELSON_CONTAINER', '1')
    const prepare = (path: string) => driver.preparePool({ ...h.pool, uid: 'pool-b', path })
    const path = `/keelson-test-${process.pid}`
    await expect(prepare(path)).rejects.toThrow("is inside the agent's container")
    await symlink('/', `${h.pool.path}-link`)
    await expect(prepare(`${h.pool.path}-link${path}`)).rejects.toThrow('container')
    expect(await exists(path)).toBe(false)
    expect(await prepare(`${h.pool.path}-b`)).toMatchObject({ warnings: [] })
  })

  it('is classified as ephemeral or persistent by the mount that contains it', () => {
    const mountinfo = `1 0 0:50 / / rw - overlay overlay rw
2 1 8:1 /srv/pool /srv/pool rw - ext4 /dev/sda1 rw
3 1 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/a /scratch rw - ext4 /dev/sda1 rw
4 1 0:23 / /run rw - tmpfs tmpfs rw`

    const paths = ['/srv', '/srv/pool', '/srv/pool/a', '/srv/pool2', '/scratch/a', '/run/a']
    const lasting = paths.filter((path) => !isOnEphemeralMount(mountinfo, path))
    expect(lasting).toEqual(['/srv/pool', '/srv/pool/a'])
  })
})
