import { createLocalRunner } from '@keelson/shared/exec'
import { describe, expect, it } from 'vitest'
import type { PoolConfig } from '../driver.ts'
import { createLoopDisks } from '../loop-disks.ts'
import { readContents } from './contents.ts'
import type { LvmContext } from './context.ts'
import { describeExtension, extendPool } from './extend.ts'
import type { GroupDisk, VolumeGroup } from './report.ts'
import { tagsOf } from './tags.ts'

const MIB = 1024 * 1024
const SIZE_BYTES = 64 * MIB
const [uid, clusterId] = ['p1', 'c1']

/** An in-memory volume group that simulates the LVM commands. */
function fakeGroup(first: string, thin: boolean, crashAfter?: string) {
  const kind = thin ? 'LVM_THIN' : 'LVM'
  const marks = tagsOf({ pool: uid, cluster: clusterId, made: uid, kind })
  const disk = (path: string): GroupDisk => ({ path, sizeBytes: SIZE_BYTES, freeBytes: SIZE_BYTES })
  let disks = [{ ...disk(first), freeBytes: thin ? 0 : SIZE_BYTES }]
  const thinPool = { name: 'thin', isThinPool: true, tags: marks }
  let dataBytes = 48 * MIB
  let metadataBytes = 4 * MIB
  const lines: string[] = []
  const group = () =>
    ({
      name: 'fast',
      tags: marks,
      extentBytes: 4 * MIB,
      missingDiskCount: 0,
      disks,
      sizeBytes: disks.length * SIZE_BYTES,
      volumes: thin ? [{ ...thinPool, sizeBytes: dataBytes, metadataBytes }] : [],
    }) as unknown as VolumeGroup

  const change = async (_: string, [tool, ...args]: readonly string[]) => {
    lines.push([tool, ...args].join(' '))
    if (tool === 'vgextend') disks = [...disks, ...args.slice(1).map(disk)]
    if (tool !== 'lvextend') return

    const bytes = Number(args[1]?.slice(1, -1))
    if (args[0] === '--size') dataBytes += bytes
    else metadataBytes += bytes

    disks = disks.map((one) =>
      args.includes(one.path) ? { ...one, freeBytes: one.freeBytes - bytes } : one,
    )
  }

  let isWhole = true

  const step = (name: string) => {
    if (isWhole && name === crashAfter) {
      isWhole = false
      throw new Error(`crash after: ${name}`)
    }
  }

  return { group, change, lines, step }
}

async function setup(disks: readonly string[], directory: string, thin = false, crash?: string) {
  const [first = ''] = disks
  const fake = fakeGroup(first, thin, crash)
  const kind = thin ? 'LVM_THIN' : 'LVM'
  const path = thin ? 'fast/thin' : 'fast'
  const pool: PoolConfig = { uid, name: 'local', kind, path, clusterId, disks }
  const context: Partial<LvmContext> = {
    runner: createLocalRunner(),
    stateDirectory: directory,
    readGroup: async () => fake.group(),
    change: fake.change,
    step: fake.step,
  }

  const contents = () => readContents(pool, fake.group())
  return {
    pool,
    contents,
    lines: fake.lines,
    lack: () => describeExtension(pool, contents()),
    extend: () => extendPool(context as LvmContext, pool, contents(), {}),
  }
}

describe('adding a disk to an LVM pool', () => {
  it('runs vgextend for the new disk, and does nothing when repeated', async () => {
    await using loops = await createLoopDisks(2)
    const [, second = ''] = loops.disks
    const { extend, lack, lines } = await setup(loops.disks, loops.directory)
    expect(await lack()).toBe(`${second} is not in the pool yet`)
    await extend()
    expect(await lack()).toBeUndefined()
    await extend()
    expect(lines).toEqual([`vgextend fast ${second}`])
  })

  it('extends the thin pool over the whole disk, even after a crash at any step', async () => {
    await using loops = await createLoopDisks(2)
    const steps = [
      'new disks checked',
      'volume group extended',
      'metadata of the thin pool extended',
      'thin pool extended',
    ]

    for (const crash of [undefined, ...steps]) {
      const { contents, extend, lack } = await setup(loops.disks, loops.directory, true, crash)
      if (crash) await expect(extend()).rejects.toThrow('crash')

      await extend()
      expect(await lack()).toBeUndefined()
      expect(contents().thinPool).toMatchObject({
        metadataBytes: 8 * MIB,
        sizeBytes: 48 * MIB + SIZE_BYTES - 4 * MIB,
      })
    }
  })

  it('rejects a disk that is not empty, even if the pool allows wiping', async () => {
    await using loops = await createLoopDisks(2)
    const [, second = ''] = loops.disks
    const runner = createLocalRunner()
    await runner.run({ file: 'mkfs.ext4', args: ['-q', second], timeoutMs: 60_000 })

    const { extend, lines, pool } = await setup(loops.disks, loops.directory)
    Object.assign(pool, { wipe: true })
    await expect(extend()).rejects.toThrow(`disk ${second} is not empty: it has ext4`)
    expect(lines).toEqual([])
  })

  it.each([
    ['a physical volume is missing', { missingDiskCount: 1 }],
    ['the volume group was adopted', { tags: tagsOf({ pool: uid, cluster: clusterId }) }],
  ])('is not reported as a pending repair if %s', async (_, facts) => {
    await using loops = await createLoopDisks(2)
    const { contents, pool } = await setup(loops.disks, loops.directory)
    const found = contents()
    const changed = { ...found, group: { ...found.group, ...facts } }
    expect(await describeExtension(pool, changed)).toBeUndefined()
  })
})
