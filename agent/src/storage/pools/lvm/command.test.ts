import { describe, expect, it } from 'vitest'
import { explainFailure } from './command.ts'

const WARNING = `  WARNING: VG name a is used by VGs x and y.
  Fix duplicate VG names with vgrename uuid.
  Please remove the lvm.conf filter, it is ignored with the devices file.
  Please remove the lvm.conf global_filter, it is ignored with the devices file.
  Devices file sys_wwid naa.5000 PVID none last seen on /dev/sdb already exists.
`

describe('a failed LVM command', () => {
  it.each([
    ['  Volume group "fast" not found\n  Cannot process volume group fast', 'NOT_FOUND', undefined],
    ['  Failed to find logical volume "fast/x"', 'NOT_FOUND', undefined],
    ['  Logical Volume "x" already exists in volume group "fast"', 'ALREADY_EXISTS', undefined],
    ['  Logical volume fast/x in use.', 'FAILED_PRECONDITION', 'in-use'],
    [
      '  Volume group "fast" has insufficient free space (247 extents): 2560 required.',
      'RESOURCE_EXHAUSTED',
      undefined,
    ],
    [
      '  Cannot create new thin volume, free space in thin pool fast/thin reached threshold.',
      'RESOURCE_EXHAUSTED',
      undefined,
    ],
    ['  Something new', 'FAILED_PRECONDITION', undefined],
  ])('gets its error code from stderr: %s', (stderr, code, reason) => {
    const error = explainFailure(['lvcreate', '-n', 'x'], WARNING + stderr)
    const [first = ''] = stderr.trim().split('\n')
    expect(error).toMatchObject({ code, reason, message: `lvcreate failed: ${first}` })
  })
  it('uses a warning as its error message if stderr contains nothing but warnings', () => {
    const { message } = explainFailure(['vgchange'], '  WARNING: lvmlockd is not running.\n')
    expect(message).toBe('vgchange failed: WARNING: lvmlockd is not running.')
  })
  it('reports missing device-mapper support in the kernel', () => {
    const text =
      '/dev/mapper/control: open failed\nFailure to communicate with kernel device-mapper driver.'

    expect(explainFailure(['lvcreate'], text).message).toBe(
      'the kernel lacks the device-mapper support that LVM needs',
    )
  })
})
