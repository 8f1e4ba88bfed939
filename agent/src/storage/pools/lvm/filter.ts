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

/** Parses the filter settings from the `name=value` lines that `lvmconfig --type full` prints. */
export function parseHostFilter(text: string, isDrbdLoaded: boolean): HostFilter {
  const settings = new Map(
    text.split('\n').map((line) => {
      const separator = line.indexOf('=')
      return [line.slice(0, separator), line.slice(separator + 1)] as const
    }),
  )

  return {
    globalFilter: patternsOf(settings.get('global_filter')),
    filter: patternsOf(settings.get('filter')),
    usesDevicesFile: settings.get('use_devicesfile') === '1',
    canReplicate: isDrbdLoaded,
  }
}

/**
 * Extracts and unescapes the quoted strings of an lvmconfig value such as
 * `["r|/dev/sdz|","a|.*|"]`.
 */
function patternsOf(value: string | undefined): string[] {
  const strings = value?.match(/"(?:[^"\\]|\\.)*"/g) ?? []
  return strings.map((text) => text.slice(1, -1).replace(/\\(.)/g, '$1'))
}

/**
 * Builds the `--config` value for every LVM command. Its device filter adds DRBD devices, zvols and
 * the loop devices of volumes to the host's exclusions, so that LVM never scans a guest's data.
 */
export function lvmConfiguration(hostFilter: HostFilter): string {
  // Drop the host's accept-all patterns, such as "a|.*|". LVM accepts a device if any of its names
  // is accepted, so they would admit a DRBD device through one of its symlinks. Devices that match
  // no pattern are accepted anyway.
  const acceptsEverything = (pattern: string) => /^a(.)(\^?\/dev\/)?\.\*\1$/.test(pattern)
  const hostPatterns = hostFilter.globalFilter.filter((pattern) => !acceptsEverything(pattern))

  const loopPatterns = (hostFilter.volumeLoops ?? []).map((device) => `r|^${device}(p[0-9]+)?$|`)
  const quoted = [...REJECTED, ...loopPatterns, ...hostPatterns].map(
    (pattern) => `"${pattern.replace(/["\\]/g, (character) => `\\${character}`)}"`,
  )

  // issue_discards=0: a thick volume grows onto extents that were zeroed in a temporary LV, and
  // they must stay zeroed when that LV is removed.
  const devicesSection = `devices { global_filter=[${quoted.join(',')}] scan_lvs=0 issue_discards=0 }`

  // error_when_full=1: a write to a full thin pool fails instead of blocking its VM.
  // archive=0: keep only the latest metadata backup, not a month of copies from every change.
  const otherSections = 'activation { error_when_full=1 } backup { archive=0 }'

  // LVM on Debian 13 would put errors in its report, where the agent does not look for them.
  return `${devicesSection} ${otherSections} log { report_command_log=0 }`
}

/**
 * Returns a warning if DRBD is loaded (`canReplicate`) and the host's own LVM configuration would
 * scan DRBD devices. With a devices file, LVM scans only the disks listed there.
 */
export function filterWarnings(hostFilter: HostFilter): string[] {
  if (hostFilter.usesDevicesFile || !hostFilter.canReplicate) return []
  if (rejectsDrbd(hostFilter.globalFilter) || rejectsDrbd(hostFilter.filter)) return []
  return [
    'LVM on this node scans DRBD devices: ' +
      'put "r|^/dev/drbd.*|", "r|^/dev/zd.*|" first in global_filter of /etc/lvm/lvm.conf',
  ]
}

/**
 * Whether an LVM device filter excludes DRBD devices. As in LVM, the first matching pattern
 * decides.
 */
function rejectsDrbd(patterns: readonly string[]): boolean {
  const firstMatch = patterns.find((pattern) => {
    // A pattern is `a` (accept) or `r` (reject), then a regex between delimiters: `r|^/dev/drbd|`.
    const delimiter = pattern[1] ?? ''
    const end = pattern.lastIndexOf(delimiter)
    try {
      return new RegExp(pattern.slice(2, end)).test(SAMPLE_DRBD_DEVICE)
    } catch {
      // A pattern that JavaScript cannot parse counts as not matching.
      return false
    }
  })

  return firstMatch?.startsWith('r') ?? false
}
