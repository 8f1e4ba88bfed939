import { describe, expect, it } from 'vitest'
import {
  cowSnapshotName,
  parseItemName,
  parsePoolLocation,
  temporaryVolumeName,
  trashName,
  zeroedName,
} from './names.ts'

describe('the name of a logical volume', () => {
  it.each([
    ['volume.a-1', { role: 'volume', uid: 'a-1' }],
    ['snap.a-1', { role: 'snap', uid: 'a-1' }],
    [trashName('volume.a', 17, 1025), { role: 'trash', removedAt: 17, takenBytes: 2048 }],
    [trashName('snap.a', 17, 0), { role: 'trash', removedAt: 17, takenBytes: 0 }],
    [temporaryVolumeName('snap.a'), { role: 'unfinished' }],
    [cowSnapshotName('a'), { role: 'unfinished' }],
    [zeroedName('a'), { role: 'unfinished' }],
    ['root', undefined],
    ['volume.', undefined],
    ['volume.a.b', undefined],
    ['trash.17.volume.a', undefined],
  ])(
    'is parsed as a volume, snapshot, trash entry or temporary LV only if it follows the naming scheme: %s',
    (name, expected) => {
      expect(parseItemName(name)).toEqual(expected)
    },
  )
})

describe('the path of a pool', () => {
  it.each([
    ['LVM', 'fast', { group: 'fast' }],
    ['LVM', 'fast/thin', undefined],
    ['LVM_THIN', 'fast/thin', { group: 'fast', thinPool: 'thin' }],
    ['LVM_THIN', 'fast', undefined],
    ['LVM_THIN', 'fast/', undefined],
    ['LVM_THIN', 'a/b/c', undefined],
    ['LVM', '/dev/fast', undefined],
    ['LVM', '--force', undefined],
    ['LVM', '..', undefined],
  ] as const)(
    'must be "group" for LVM and "group/thin-pool" for LVM_THIN (kind %s, path %s)',
    (kind, path, place) => {
      expect(parsePoolLocation({ kind, path })).toEqual(place)
    },
  )
})
