import { describe, expect, it } from 'vitest'
import { volumeGroupUses } from './disk-use.ts'
import type { LogicalVolume, VolumeGroup } from './report.ts'

const OURS = ['keelson', 'keelson.pool=p1']
const volume = (name: string, tags: string[], isActive: boolean) =>
  ({ name, tags, isActive }) as unknown as LogicalVolume

describe('the disks of a volume group', () => {
  it.each<[what: string, tags: string[], volumes: LogicalVolume[], uses: string[]]>([
    ['are free when it is empty and not ours', ['theirs'], [], []],
    ['are free when nobody uses what is in it', [], [volume('old', [], false)], []],
    ['are not, as a pool of ours', OURS, [], ['volume group vg is a pool of Keelson']],
    [
      'are not, under a volume of ours',
      [],
      [volume('a', OURS, false)],
      ["volume vg/a is Keelson's"],
    ],
    [
      'are not, under an active volume',
      [],
      [volume('root', [], true)],
      ['volume vg/root is active'],
    ],
  ])('%s', (_, tags, volumes, uses) => {
    expect(volumeGroupUses({ name: 'vg', tags, volumes } as unknown as VolumeGroup)).toEqual(uses)
  })
})
