import { describe, expect, it } from 'vitest'
import { volumeGroupUses } from './disk-use.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

const OURS = ['keelson', 'keelson.pool=p1']
const volume = (name: string, tags: string[], isActive: boolean) =>
  ({ name, tags, isActive }) as unknown as LogicalVolume

describe('the disks of a volume group', () => {
  it.each<[what: string, tags: string[], volumes: LogicalVolume[], uses: string[]]>([
    ['are free if the group is empty and unmanaged', ['theirs'], [], []],
    ['are free if all LVs are inactive and unmanaged', [], [volume('old', [], false)], []],
    [
      'are in use if the group is a Keelson pool',
      OURS,
      [],
      ['volume group vg is a pool of Keelson'],
    ],
    [
      'are in use if the group has a Keelson volume',
      [],
      [volume('a', OURS, false)],
      ["volume vg/a is Keelson's"],
    ],
    [
      'are in use if the group has an active LV',
      [],
      [volume('root', [], true)],
      ['volume vg/root is active'],
    ],
  ])('%s', (_, tags, volumes, uses) => {
    expect(volumeGroupUses({ name: 'vg', tags, volumes } as unknown as VolumeGroup)).toEqual(uses)
  })
})
