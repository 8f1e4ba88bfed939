/** Tenants share a small real file system, and none can make the writes of another fail. */
import { randomBytes } from 'node:crypto'
import { statfs, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { mountTestFilesystem, runTool } from '../../agent/src/storage/pools/file/testing.ts'
import { askerOf } from '../machines/life.ts'
import { detachLoops, startEndToEnd } from './cluster.ts'

const MIB = 2 ** 20
const SLOWLY = { interval: 1_000, timeout: 120_000 } as const

/** A cluster whose only pool is on XFS with about 430 MiB, and the 128 MiB volume "bank/books". */
async function startSmallPool(flags = '') {
  await using started = new AsyncDisposableStack()
  const { directory, unmount } = await mountTestFilesystem('xfs', 512, 512 * MIB)
  started.defer(unmount)
  started.defer(async () => void (await detachLoops(directory)))

  const cluster = started.use(await startEndToEnd())
  const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '4m'))
  const path = (name: string): string => join(cluster.directory, name)

  await ask(`pool create main --node e2e --kind FILE_THIN --path ${directory}/pool ${flags}`.trim())
  await ask(`backup-target create nas --location ${path('nas')} --save-key ${path('key')}`)
  await ask('tenant create bank')
  await ask('tenant create shop')
  await ask('volume create books --size 128MiB --tenant bank')

  const resources = started.move()
  return {
    ask,
    directory,
    path,
    [Symbol.asyncDispose]: () => resources.disposeAsync(),

    /** What a command that fails prints. */
    async refusal(line: string): Promise<string> {
      const { code, stderr } = await cluster.keelson(...line.split(' '), '--timeout', '4m')
      expect(code, line).not.toBe(0)
      return stderr
    },

    /** Writes to a volume as a guest does, and throws on an I/O error. */
    async fill(volume: string, offsetMib: number, lengthMib: number): Promise<void> {
      const device = (await ask(`volume show ${volume}`)).volume.status.replicas[0].devicePath
      const range = ['bs=1M', `seek=${offsetMib}`, `count=${lengthMib}`]
      const direct = ['iflag=fullblock', 'oflag=direct', 'conv=notrunc,fsync']
      await runTool('dd', 'if=/dev/urandom', `of=${device}`, ...range, ...direct)
    },

    async freeMib(): Promise<number> {
      const { bavail, bsize } = await statfs(directory)
      return (bavail * bsize) / MIB
    },
  }
}

it("a tenant's volumes, snapshots, backups and rewrites leave its neighbour all of its volume", async () => {
  await using pool = await startSmallPool()
  const { ask, fill, refusal } = pool
  expect(await refusal('volume create logs --size 320MiB --tenant shop')).toContain(
    'cannot be placed',
  )

  await ask('volume create logs --size 240MiB --tenant shop')
  await fill('shop/logs', 0, 16)
  await ask('snapshot create small --volume shop/logs')

  // The coordinator may not have heard of these writes when it admits the snapshot.
  await fill('shop/logs', 0, 240)
  expect(await refusal('snapshot create large --volume shop/logs')).toContain('keeps 240 MiB')
  await expect.poll(async () => (await ask('snapshot list')).snapshots.length, SLOWLY).toBe(1)

  // A backup works although its snapshot does not fit, but its base cannot stay.
  await ask('backup create monday --volume shop/logs')
  await expect
    .poll(() => runTool('find', pool.directory, '-name', '*backup-base*'), SLOWLY)
    .toBe('')
  expect(JSON.stringify(await ask('event list'))).toContain('SnapshotEvicted')

  await fill('shop/logs', 0, 240)
  await fill('bank/books', 0, 128)
  expect(await pool.freeMib()).toBeGreaterThan(16)
})

it('an overcommitted pool refuses a long backup chain and a compressed image that would fill it', async () => {
  await using pool = await startSmallPool('--overcommit 4')
  const { ask, fill, path, refusal } = pool
  await fill('bank/books', 0, 8)

  await ask('volume create logs --size 256MiB --tenant shop')

  for (const layer of [0, 1, 2]) {
    await fill('shop/logs', layer * 72, 72)
    await ask(`backup create layer-${layer} --volume shop/logs`)
  }

  const freeMib = await pool.freeMib()
  expect(freeMib).toBeLessThan(216)
  expect(await refusal('backup restore shop/layer-2 --name copy')).toMatch(/the copy needs 21\d/)

  const block = randomBytes(512)
  await writeFile(path('disk.raw'), Buffer.alloc(300 * MIB, block))
  await runTool('qemu-img', 'convert', '-c', '-O', 'qcow2', path('disk.raw'), path('disk.qcow2'))
  await ask(`image create bomb --from ${path('disk.qcow2')} --tenant shop`)
  expect(await refusal('volume create disk --size 300MiB --image bomb --tenant shop')).toContain(
    'the copy needs 300 MiB',
  )

  expect(await pool.freeMib()).toBeGreaterThan(freeMib - 4)
  await fill('bank/books', 0, 128)
})

it('a restore fails and frees its data at once when a neighbour fills the pool to its reserve', async () => {
  await using pool = await startSmallPool('--overcommit 4')
  const { ask, fill } = pool
  const copiedKib = (): Promise<number> =>
    runTool('find', pool.directory, '-name', '*copy*', '-printf', '%k').then(Number)

  const { volume } = await ask('volume create logs --size 64MiB --tenant shop')
  const compressible = Buffer.alloc(32 * MIB, 'x')
  await writeFile(volume.status.replicas[0].devicePath, compressible, { flag: 'r+', flush: true })
  await fill('shop/logs', 32, 32)
  await ask('backup create monday --volume shop/logs')

  // The first half arrives quickly, and the second takes longer than the test.
  await ask('backup-target update nas --bandwidth 128KiB')
  await ask('backup restore shop/monday --name copy --no-wait')
  await expect.poll(copiedKib, SLOWLY).toBeGreaterThan(24 * 1024)

  await ask('volume create archive --size 400MiB --tenant bank')
  await fill('bank/archive', 0, Math.floor((await pool.freeMib()) - 14))

  const restore = async (): Promise<string> => JSON.stringify(await ask('operation list'))
  await expect.poll(restore, SLOWLY).toContain('which its other volumes need')

  // The trash would keep the file for at least 30 s.
  await expect.poll(copiedKib, { interval: 500, timeout: 25_000 }).toBe(0)
  await fill('bank/books', 0, 32)
})
