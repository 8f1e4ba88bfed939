import { describe, expect, it } from 'vitest'
import { parseZpoolStatus, parseZpools, redundantGroup, zpoolWarnings } from './zpool-status.ts'

const HEALTHY = `  pool: tank
 state: ONLINE
config:

	NAME         STATE     READ WRITE CKSUM
	tank         ONLINE       0     0     0
	  /dev/sdb1  ONLINE       0     0     0

errors: No known data errors
`

const DEGRADED = `  pool: tank
 state: DEGRADED
status: One or more devices could not be used because the label is
	missing or invalid.  The pool continues  in a degraded state.
action: Replace the device using 'zpool replace'.
   see: https://openzfs.github.io/openzfs-docs/msg/ZFS-8000-4J
  scan: resilvered 1.20G in 00:01:10 with 0 errors on Tue May  5 10:00:00 2026
config:

	NAME                                STATE     READ WRITE CKSUM
	tank                                DEGRADED     0     0     0
	  mirror-0                          DEGRADED     0     0     0
	    /dev/disk/by-id/ata-one-part1   ONLINE       3     0    12
	    7654321                         UNAVAIL      0     0     0  was /dev/sdc1

errors: 2 data errors, use '-v' for a list
`

const facts = (text: string) => {
  const [zpool] = parseZpools(text)
  if (zpool === undefined) throw new Error('no zpool')
  return zpool
}

describe('the health check of a zpool', () => {
  it.each([
    ['gives no warnings for a healthy zpool', 'tank\t17\t2013265920\t1\tONLINE\n', HEALTHY, []],
    [
      'warns of slower writes above 80 percent usage',
      'tank\t17\t2013265920\t81\tONLINE\n',
      HEALTHY,
      ['zpool tank is 81 % full: writes get slower from here on'],
    ],
    [
      'warns of failing writes above 90 percent usage',
      'tank\t17\t2013265920\t91\tONLINE\n',
      HEALTHY,
      ['zpool tank is 91 % full: writes fail when it is full'],
    ],
    [
      'warns of a degraded state, each faulty disk and lost data',
      'tank\t17\t2013265920\t1\tDEGRADED\n',
      DEGRADED,
      [
        'zpool tank is DEGRADED: One or more devices could not be used because the label is ' +
          'missing or invalid. The pool continues in a degraded state.',
        '/dev/disk/by-id/ata-one-part1 has had errors: 3 reading, 0 writing, 12 in checksums',
        '7654321 is UNAVAIL',
        "zpool tank has lost data: 2 data errors, use '-v' for a list",
      ],
    ],
  ])('%s', (_, list, status, warnings) => {
    expect(zpoolWarnings(facts(list), parseZpoolStatus(status))).toEqual(warnings)
  })
  it('throws if the output of "zpool list" is malformed', () => {
    expect(() => parseZpools('tank\t17\n')).toThrow('zpool list printed "tank\\t17"')
  })
})

describe('a zpool', () => {
  /** Disks and groups, each with its depth; a section stands alone on its line. */
  const zpool = (...lines: readonly string[]) =>
    ['config:', '', '\tNAME  STATE  READ WRITE CKSUM', '\ttank  ONLINE  0  0  0', ...lines].join(
      '\n',
    )

  const disk = (name: string, depth = 1) => `\t${'  '.repeat(depth)}${name}  ONLINE  0  0  0`
  const group = (name: string) => [disk(name), disk(`/dev/${name}a`, 2), disk(`/dev/${name}b`, 2)]

  it.each<[string, readonly string[], string | undefined]>([
    ['is redundant with several mirrors', [...group('mirror-0'), ...group('mirror-1')], 'mirror-0'],
    [
      'is redundant with raidz data and a single log disk',
      [...group('raidz1-0'), '\tlogs\t', disk('/dev/c')],
      'raidz1-0',
    ],
    ['is not redundant with striped single disks', [disk('/dev/a'), disk('/dev/b')], undefined],
    [
      'is not redundant with a mirror and a single disk',
      [...group('mirror-0'), disk('/dev/c')],
      undefined,
    ],
    [
      'is not redundant if only its special vdev is mirrored',
      [disk('/dev/a'), disk('/dev/b'), '\tspecial\t', ...group('mirror-2')],
      undefined,
    ],
    [
      'is not redundant with mirrored data and a single special disk',
      [...group('mirror-0'), '\tspecial', disk('/dev/c')],
      undefined,
    ],
    ['is not redundant while its only disk is being replaced', group('replacing-0'), undefined],
  ])('%s', (_, lines, expected) => {
    expect(redundantGroup(parseZpoolStatus(zpool(...lines)))).toBe(expected)
  })
})
