import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { describe, expect, it } from 'vitest'
import type { PoolConfig } from '../driver.ts'
import { createLoopDisks } from '../loop-disks.ts'
import type { ZfsContext } from './context.ts'
import { DATASET_COLUMNS } from './dataset.ts'
import { extendZpool, findDisksToAdd } from './extend.ts'
import { PROPERTIES } from './names.ts'
import { readZpool } from './zpool.ts'
import { readZpoolRecord } from './zpool-record.ts'

/** Fakes the output of the ZFS tools for one zpool. Other tools are real. */
function setup(disks: readonly string[], directory: string, group?: string, health = 'ONLINE') {
  const lines: string[] = []
  const members = disks.slice(0, 1)
  const local = createLocalRunner()
  const values: Record<string, string> = { name: 'tank', [PROPERTIES.madeFor]: 'p1' }
  const dataset = DATASET_COLUMNS.split(',').map((column) => values[column] ?? '-')

  const answer = ([verb, ...args]: readonly string[], file: string) => {
    if (file === 'zfs') return `${dataset.join('\t')}\n`
    if (verb === 'list') return `tank\t4711\t67108864\t1\t${health}\n`

    if (verb === 'add') {
      members.push(...args.slice(3))
    } else if (verb === 'status') {
      const row = (indent: number, name: string) => `\t${' '.repeat(indent)}${name} ${health} 0 0 0`
      const rows = [...(group ? [row(2, group)] : []), ...members.map((disk) => row(4, disk))]
      return ['config:', '', row(0, 'tank'), ...rows, '', 'errors: No known data errors'].join('\n')
    }

    return ''
  }

  const runner: CommandRunner = {
    async run(command) {
      const { args, file } = command
      if (file !== 'zfs' && file !== 'zpool') return local.run(command)
      if (args[0] === 'add') lines.push([file, ...args].join(' '))
      return { stdout: answer(args, file), stderr: '', exitCode: 0, durationMs: 0 }
    },
  }

  const parts: Partial<ZfsContext> = { runner, stateDirectory: directory, step: () => undefined }
  const context = parts as ZfsContext
  const pool: PoolConfig = {
    uid: 'p1',
    name: 'local',
    kind: 'ZFS',
    path: 'tank',
    clusterId: 'c1',
    disks,
  }

  const lacking = async () => {
    const zpool = await readZpool(context, 'tank')
    return zpool && findDisksToAdd(context, pool, zpool)
  }

  return { context, lacking, lines, pool }
}

describe('adding a disk to a ZFS pool', () => {
  it('runs "zpool add" only once when repeated, and keeps the zpool\'s GUID in the node\'s record', async () => {
    await using loops = await createLoopDisks(2)
    const [, second = ''] = loops.disks
    const { context, lacking, lines, pool } = setup(loops.disks, loops.directory)
    expect(await lacking()).toEqual([second])
    expect(await extendZpool(context, pool, {})).toBe(true)
    expect(await readZpoolRecord(context, pool)).toMatchObject({ guid: '4711', disks: [second] })
    expect(await lacking()).toEqual([])
    expect(await extendZpool(context, pool, {})).toBe(false)
    expect(lines).toEqual([`zpool add -o ashift=12 tank ${second}`])
  })

  it('is refused if the zpool would lose its redundancy', async () => {
    await using loops = await createLoopDisks(2)
    const { context, lines, pool } = setup(loops.disks, loops.directory, 'mirror-0')
    await expect(extendZpool(context, pool, {})).rejects.toThrow(
      `zpool tank would lose its redundancy by adding ${loops.disks[1]} beside mirror-0`,
    )
    expect(lines).toEqual([])
  })

  it('is not attempted while the zpool is degraded', async () => {
    await using loops = await createLoopDisks(2)
    const { lacking } = setup(loops.disks, loops.directory, undefined, 'DEGRADED')
    expect(await lacking()).toEqual([])
  })
})
