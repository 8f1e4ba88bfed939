import { describe, expect, it } from 'vitest'
import { renderResource } from './render.ts'
import { configFixture } from './testing.ts'
import { parseToolsVersion, profileOf, whyUnsupported } from './versions.ts'

describe('the features of a DRBD version', () => {
  it.each([
    ['8.4.11', 2, 'skip', 'data only'],
    ['9.1.20', 8, 'copy', 'data only'],
    ['9.2.16', 8, 'copy', 'data only'],
    ['9.2.17', 8, 'skip', 'data only'],
    ['9.2.19', 8, 'skip', 'anywhere'],
    ['9.3.2', 8, 'copy', 'data only'],
    ['9.3.3', 8, 'skip', 'anywhere'],
    ['9.4.0-rc.1', 8, 'skip', 'anywhere'],
  ])(
    'DRBD %s supports %i replicas (initial sync: %s; nodes that may be Primary: %s)',
    (version, replicas, first, used) => {
      const profile = profileOf(version, '9.34.0')
      expect(profile.abilities.maximumReplicas).toBe(replicas)
      expect(profile.canSkipFirstSync).toBe(first === 'skip')
      expect(profile.canPromoteDiskless).toBe(used === 'anywhere')

      const isLimited = first === 'copy' || used === 'data only'
      expect(profile.abilities.limits.length > 0).toBe(isLimited)
    },
  )
  it.each([
    ['9.2.19', '9.22.0', { isSet: false, isWarned: false }],
    ['9.2.19', '9.34.0', { isSet: false, isWarned: false }],
    ['9.3.3', '9.31.0', { isSet: false, isWarned: true }],
    ['9.3.3', '9.32.0', { isSet: true, isWarned: false }],
  ])(
    'turns off resync-without-replication, or warns: DRBD %s, tools %s',
    (module, tools, expected) => {
      const profile = profileOf(module, tools)
      const text = renderResource(configFixture(), { profile, hostName: 'n1', twoPrimaries: false })

      expect({
        isSet: text.includes('resync-without-replication no;'),
        isWarned: profile.abilities.limits.join().includes('install drbd-utils 9.32'),
      }).toEqual(expected)
    },
  )
  it.each(['8.3.16', '9.0.30', 'unknown'])(
    'rejects kernel module version %s as too old',
    (version) => {
      expect(() => profileOf(version, '9.22.0')).toThrow(/too old/)
    },
  )
  it('explains why a configuration is unsupported', () => {
    const old = profileOf('8.4.11', '9.22.0')
    const full = profileOf('9.2.17', '9.22.0')
    const noData = { disk: undefined }
    expect(whyUnsupported(old, configFixture(1))).toBe(undefined)
    expect(whyUnsupported(old, configFixture(2))).toMatch(/diskless peer/)
    expect(whyUnsupported(old, configFixture(1, {}, { quorum: true }))).toMatch(/quorum/)
    expect(whyUnsupported(old, configFixture(3))).toMatch(/3 replicas/)
    expect(whyUnsupported(full, configFixture(2, noData))).toBe(undefined)
    expect(whyUnsupported(full, configFixture(2, noData, { primary: true }))).toMatch(/9\.2\.17/)
  })
  it('parses the drbd-utils version from the output of drbdadm --version', () => {
    expect(parseToolsVersion('DRBD_KERNEL_VERSION=0\nDRBDADM_VERSION=9.22.0\n')).toBe('9.22.0')
  })
})
