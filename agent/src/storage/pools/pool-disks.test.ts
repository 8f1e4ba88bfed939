import { describe, expect, it } from 'vitest'
import { describeAddedDisks, findAddedDisks } from './pool-disks.ts'

/** The kernel device that each path resolves to. */
const DEVICES: Readonly<Record<string, string>> = {
  '/dev/disk/by-id/one': '/dev/sdb',
  '/dev/disk/by-id/two': '/dev/sdc',
  '/dev/sdb': '/dev/sdb',
  '/dev/sdc': '/dev/sdc',
  '/dev/sdd': '/dev/sdd',
}

describe('the disks to add to an existing pool', () => {
  it.each([
    ['exclude a current member', ['/dev/disk/by-id/one'], ['/dev/sdb'], []],
    [
      'include a new disk with a stable path',
      ['/dev/disk/by-id/one', '/dev/disk/by-id/two'],
      ['/dev/sdb'],
      ['/dev/disk/by-id/two'],
    ],
    ['include a new disk with a kernel name', ['/dev/sdb', '/dev/sdc'], ['/dev/sdb'], ['/dev/sdc']],
    ['exclude a disk that does not exist', ['/dev/sdb', '/dev/disk/by-id/gone'], ['/dev/sdb'], []],
    [
      'exclude a name such as /dev/sdb if it may be the former name of a renamed pool disk',
      ['/dev/sdb'],
      ['/dev/sdc'],
      [],
    ],
    [
      'include only stable /dev/disk paths if a disk of the pool may have been renamed',
      ['/dev/sdb', '/dev/disk/by-id/two'],
      ['/dev/sdd'],
      ['/dev/disk/by-id/two'],
    ],
  ])('%s', async (_, wanted, members, added) => {
    expect(await findAddedDisks(wanted, members, async (disk) => DEVICES[disk])).toEqual(added)
  })
  it('are listed in a message such as "/dev/a, /dev/b are not in the pool yet"', () => {
    expect(describeAddedDisks([])).toBeUndefined()
    expect(describeAddedDisks(['/dev/a', '/dev/b'])).toBe('/dev/a, /dev/b are not in the pool yet')
  })
})
