/** Snapshots of mounted volumes, in pools that share blocks and in those that copy them. */
import { mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import {
  createFileHarness,
  type FileHarness,
  mountTestFilesystem,
  runTool,
  type TestFilesystem,
} from './testing.ts'

const DATA = { uid: 'volume-a', name: 'data', sizeBytes: 320 * 1024 * 1024 } as const
const SNAP = { uid: 'snap-a', name: 'before', volumeUid: DATA.uid } as const
/** Increments a counter file, syncing each value, while the file `go-on` exists. */
const COUNT = `cd "$1"; i=0
while [ -e go-on ]; do i=$((i + 1)); echo $i >next; sync next; mv next count; done`

describe.each([
  { pool: 'ext4', volume: 'xfs', options: 'nouuid' },
  { pool: 'xfs', volume: 'ext4', options: 'defaults' },
] as const)('a mounted $volume volume in a pool on $pool', ({ pool, volume: kind, options }) => {
  let h: FileHarness
  let mounted: TestFilesystem
  const mountPoints: string[] = []

  const mount = async (device: string, name: string) => {
    const mountPoint = join(mounted.directory, name)
    await mkdir(mountPoint)
    await runTool('mount', '-o', options, device, mountPoint)
    mountPoints.push(mountPoint)
    return mountPoint
  }

  afterEach(async () => {
    for (const mountPoint of mountPoints.splice(0)) await runTool('umount', mountPoint)
    await h.close()
    await mounted.unmount()
  })

  it('yields a snapshot with all previously completed writes, even while a process keeps writing', async () => {
    mounted = await mountTestFilesystem(pool)
    h = await createFileHarness(mounted.directory, 'FILE_THIN')

    const driver = h.createDriver()
    await driver.preparePool(h.pool)

    const volume = await driver.ensureVolume(h.pool, DATA)
    await runTool(`mkfs.${kind}`, '-q', volume.devicePath)

    const place = await mount(volume.devicePath, 'used')
    await writeFile(join(place, 'go-on'), '')

    const counting = runTool('sh', '-c', COUNT, 'count', place)
    const count = async (directory: string) =>
      Number(await readFile(join(directory, 'count'), 'utf8').catch(() => 0))

    await expect.poll(() => count(place)).toBeGreaterThan(3)

    // This file is deliberately not synced.
    await writeFile(join(place, 'letter'), 'dear reader '.repeat(50_000))

    const counted = await count(place)

    await driver.createSnapshot(h.pool, SNAP)

    // This would hang if the file system were still frozen.
    await rm(join(place, 'go-on'))
    await counting

    const copy = { ...DATA, uid: 'volume-b', name: 'copy', sourceSnapshotUid: SNAP.uid }
    const restored = await mount((await driver.ensureVolume(h.pool, copy)).devicePath, 'copy')
    expect(await readFile(join(restored, 'letter'), 'utf8')).toHaveLength(600_000)
    expect(await count(restored)).toBeGreaterThanOrEqual(counted)
  })
})
