import { describe, expect, it } from 'vitest'
import { explainFailure } from './command.ts'
import { parseLastHost } from './zpool.ts'

describe('a failed ZFS command', () => {
  const failures: [stderr: string, code: string, reason?: string][] = [
    ["cannot open 'tank/a': dataset does not exist", 'NOT_FOUND'],
    ["cannot import 'tank': no such pool available", 'NOT_FOUND'],
    ["cannot create 'tank/a': dataset already exists", 'ALREADY_EXISTS'],
    ["cannot create 'tank/a': out of space", 'RESOURCE_EXHAUSTED'],
    [
      "cannot set property for 'tank/a': size is greater than available space",
      'RESOURCE_EXHAUSTED',
    ],
    ["cannot destroy 'tank/a': dataset is busy", 'FAILED_PRECONDITION', 'in-use'],
    [
      'cannot destroy snapshot tank/a@b: snapshot has dependent clones',
      'FAILED_PRECONDITION',
      'in-use',
    ],
    ["cannot open 'tank': pool I/O is currently suspended", 'UNAVAILABLE'],
    ['something new', 'FAILED_PRECONDITION'],
  ]

  it.each(failures)('gets its error code from stderr: %s', (stderr, code, reason) => {
    expect(explainFailure(['zfs', 'verb', 'tank/a'], `${stderr}\nmore\n`)).toMatchObject({
      code,
      reason,
      message: `zfs verb failed: ${stderr}`,
      details: ['command: zfs verb tank/a', 'more'],
    })
  })
  it('names the Debian package to install if the ZFS kernel module is not loaded', () => {
    const stderr = "The ZFS modules are not loaded.\nTry running '/sbin/modprobe zfs' as root.\n"
    expect(explainFailure(['zfs', 'list'], stderr).message).toContain('Debian package zfs-dkms')
  })
  it('reveals which hostname last used the zpool when an import is refused', () => {
    const stderr = `cannot import 'tank': pool was previously in use from another system.
Last accessed by rack-a-1 (hostid=1f2e3d4c) at Tue May  5 10:00:00 2026
The pool can be imported, use 'zpool import -f' to import the pool.`

    expect(parseLastHost(explainFailure(['zpool', 'import', 'tank'], stderr))).toBe('rack-a-1')
  })
})
