import { describe, expect, it } from 'vitest'
import { describeAddedDisks, findAddedDisks } from './pool-disks.ts'

/** What the names of this host lead to. */
const DEVICES: Readonly<Record<string, string>> = {
  '/dev/disk/by-id/one': '/dev/sdb',
  '/dev/disk/by-id/two': '/dev/sdc',
  '/dev/sdb': '/dev/sdb',
  '/dev/sdc': '/dev/sdc',
  '/dev/sdd': '/dev/sdd',
}

describe('disks that were named for a pool after it was made', () => {
  it.each([
    ['none', ['/dev/disk/by-id/one'], ['/dev/sdb'], []],
    ['one', ['/dev/disk/by-id/one', '/dev/disk/by-id/two'], ['/dev/sdb'], ['/dev/disk/by-id/two']],
    ['one by its kernel name', ['/dev/sdb', '/dev/sdc'], ['/dev/sdb'], ['/dev/sdc']],
    ['one that is not there', ['/dev/sdb', '/dev/disk/by-id/gone'], ['/dev/sdb'], []],
    ['none, as the kernel calls the member sdc by now', ['/dev/sdb'], ['/dev/sdc'], []],
    [
      'one of two, as /dev/sdb may have been the name of sdd',
      ['/dev/sdb', '/dev/disk/by-id/two'],
      ['/dev/sdd'],
      ['/dev/disk/by-id/two'],
    ],
  ])('%s', async (_, wanted, members, added) => {
    expect(await findAddedDisks(wanted, members, async (disk) => DEVICES[disk])).toEqual(added)
  })
  it('are told in a sentence', () => {
    expect(describeAddedDisks([])).toBeUndefined()
    expect(describeAddedDisks(['/dev/a', '/dev/b'])).toBe('/dev/a, /dev/b are not part of it yet')
  })
})
