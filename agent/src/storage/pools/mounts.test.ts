import { describe, expect, it } from 'vitest'
import { parseDeviceMounts, parseMountinfo } from './mounts.ts'

const MOUNTINFO = `22 27 0:21 / /proc rw,relatime - proc proc rw
40 27 7:3 / /srv/a\\040b rw,relatime shared:1 - ext4 /dev/loop3 rw
41 27 0:50 / /srv/btrfs rw,relatime - btrfs /dev/loop4 rw,space_cache=v2
42 27 7:3 /sub /srv/bind rw,relatime shared:1 master:2 - ext4 /dev/loop3 rw
43 27 7:30 / /srv/other rw,relatime - ext4 /dev/loop30 rw
`

describe('the mounts of a device', () => {
  it.each([
    [
      'are found by device number, including bind mounts',
      '7:3',
      '/dev/loop3',
      ['/srv/a b', '/srv/bind'],
    ],
    [
      'are found by device path if the mount has an anonymous device number, as with btrfs',
      '7:4',
      '/dev/loop4',
      ['/srv/btrfs'],
    ],
    [
      "exclude mounts of other devices whose path merely starts with this device's path",
      '7:0',
      '/dev/loop',
      [],
    ],
  ])('%s', (_, number, path, mountPoints) => {
    const found = parseDeviceMounts(MOUNTINFO, [number], path)
    expect(found.map(({ mountPoint }) => mountPoint)).toEqual(mountPoints)
  })
})

describe('parseMountinfo', () => {
  it('returns the device number, mount point, file system and source, and decodes escaped spaces', () => {
    const line = '36 35 98:0 /mnt1 /mnt\\0402 rw,noatime master:1 - ext3 /dev/ro\\040ot rw'
    expect(parseMountinfo(line)).toEqual({
      deviceNumber: '98:0',
      mountPoint: '/mnt 2',
      fileSystem: 'ext3',
      source: '/dev/ro ot',
    })
  })
  it('rejects a truncated line', () => expect(parseMountinfo('36 35 98:0 /')).toBeUndefined())
})
