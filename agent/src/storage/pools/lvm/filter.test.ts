import { describe, expect, it } from 'vitest'
import { filterWarnings, lvmConfiguration, parseHostFilter } from './filter.ts'

const PLAIN = 'global_filter=["a|.*|"]\nfilter=["a|.*|"]\nuse_devicesfile=0\n'
const OURS = '"r|^/dev/drbd.*|","r|^/dev/zd[0-9].*|","r|^/dev/zvol/.*|"'

describe('the LVM configuration', () => {
  it.each([
    ['no pattern of its own', PLAIN, OURS],
    [
      'one pattern',
      String.raw`global_filter="r|/dev/sd\\.x|"`,
      String.raw`${OURS},"r|/dev/sd\\.x|"`,
    ],
    // One accepted name is enough for LVM, and every device has several.
    ['a final accept-all', 'global_filter=["r|/dev/sdz|","a/.*/"]', `${OURS},"r|/dev/sdz|"`],
  ])('excludes DRBD devices and zvols when the host filter has %s', (_, settings, filter) => {
    const configuration = lvmConfiguration(parseHostFilter(settings, true))
    expect(configuration).toContain(`devices { global_filter=[${filter}] scan_lvs=0 `)
  })
  it('disables the command log report, so that errors go to stderr', () => {
    const configuration = lvmConfiguration(parseHostFilter(PLAIN, true))
    expect(configuration).toContain('log { report_command_log=0 }')
  })
  it.each([
    [PLAIN, 1],
    ['global_filter=["r|^/dev/drbd.*|"]\nfilter=["a|.*|"]', 0],
    ['global_filter=["a|.*|"]\nfilter=["a|/dev/sd.*|","r|.*|"]', 0],
    ['global_filter=["a|.*|","r|/dev/drbd|"]\nfilter=["a|.*|"]', 1],
    ['global_filter=["a|.*|"]\nuse_devicesfile=1', 0],
  ])(
    'of the host causes a warning only if it lets LVM scan DRBD devices: %s',
    (settings, count) => {
      expect(filterWarnings(parseHostFilter(settings, true))).toHaveLength(count)
      expect(filterWarnings(parseHostFilter(settings, false))).toEqual([])
    },
  )
})
