/**
 * Builds LVM's device filter, which adds DRBD devices and zvols to the host's own exclusions.
 * Activating a guest's volume groups would corrupt them, and opening a DRBD device can promote it.
 */

/** Never scanned, regardless of the host's configuration. */
const REJECTED = ['r|^/dev/drbd.*|', 'r|^/dev/zd[0-9].*|', 'r|^/dev/zvol/.*|']
const SAMPLE_DRBD_DEVICE = '/dev/drbd1000'

/** Filter patterns from the host's configuration. */
export interface HostFilter {
  readonly globalFilter: readonly string[]
  readonly filter: readonly string[]
  /** LVM scans only the disks in its devices file. */
  readonly usesDevicesFile: boolean
  /** The DRBD module is loaded, so DRBD devices may exist. */
  readonly canReplicate: boolean
  /** Loop devices that are volumes of FILE pools. Other loop devices may be disks of a pool. */
  readonly volumeLoops?: readonly string[]
}

/** Parses the filter settings in the output of `lvmconfig --type full`. */
export function parseHostFilter(text: string, canReplicate: boolean): HostFilter {
  const settings = new Map(
    text.split('\n').map((line) => {
      const end = line.indexOf('=')
      return [line.slice(0, end), line.slice(end + 1)] as const
    }),
  )

  return {
    globalFilter: patternsOf(settings.get('global_filter')),
    filter: patternsOf(settings.get('filter')),
    usesDevicesFile: settings.get('use_devicesfile') === '1',
    canReplicate,
  }
}

function patternsOf(value: string | undefined): string[] {
  const strings = value?.match(/"(?:[^"\\]|\\.)*"/g) ?? []
  return strings.map((text) => text.slice(1, -1).replace(/\\(.)/g, '$1'))
}

/**
 * The `--config` value for every LVM command. `issue_discards` is off so that extents zeroed in a
 * temporary LV stay zeroed when that LV is removed to grow a volume.
 */
export function lvmConfiguration(hostFilter: HostFilter): string {
  // A device is accepted as soon as one of its names is, so "accept everything else", which is the
  // default anyway, would let DRBD devices in by their other names.
  const hostPatterns = hostFilter.globalFilter.filter(
    (pattern) => !/^a(.)(\^?\/dev\/)?\.\*\1$/.test(pattern),
  )

  const loopPatterns = (hostFilter.volumeLoops ?? []).map((device) => `r|^${device}(p[0-9]+)?$|`)
  const quoted = [...REJECTED, ...loopPatterns, ...hostPatterns].map(
    (pattern) => `"${pattern.replace(/["\\]/g, (character) => `\\${character}`)}"`,
  )

  const devicesSection = `devices { global_filter=[${quoted.join(',')}] scan_lvs=0 issue_discards=0 }`

  // A write that waits for space in a thin pool blocks its VM, whereas a failed write can be
  // handled. LVM would archive its metadata for a month before each change; the latest backup is
  // still kept.
  const otherSections = 'activation { error_when_full=1 } backup { archive=0 }'

  // LVM on Debian 13 would put errors in its report, where the agent does not look for them.
  return `${devicesSection} ${otherSections} log { report_command_log=0 }`
}

/** Warnings for the administrator about the host's filter. */
export function filterWarnings(hostFilter: HostFilter): string[] {
  if (hostFilter.usesDevicesFile || !hostFilter.canReplicate) return []
  if (rejectsDrbd(hostFilter.globalFilter) || rejectsDrbd(hostFilter.filter)) return []
  return [
    'LVM on this node scans DRBD devices: ' +
      'put "r|^/dev/drbd.*|", "r|^/dev/zd.*|" first in global_filter of /etc/lvm/lvm.conf',
  ]
}

/** Whether the first pattern that matches a DRBD device rejects it. */
function rejectsDrbd(patterns: readonly string[]): boolean {
  const firstMatch = patterns.find((pattern) => {
    const end = pattern.lastIndexOf(pattern[1] ?? '')
    try {
      return new RegExp(pattern.slice(2, end)).test(SAMPLE_DRBD_DEVICE)
    } catch {
      return false
    }
  })

  return firstMatch?.startsWith('r') ?? false
}
