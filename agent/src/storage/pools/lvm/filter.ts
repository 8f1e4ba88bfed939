/**
 * Builds LVM's device filter, which adds DRBD devices and zvols to the host's own exclusions.
 * Activating a guest's volume groups would corrupt them, and opening a DRBD device can promote it.
 */

/** Never scanned, regardless of the host's configuration. */
const REJECTED = ['r|^/dev/drbd.*|', 'r|^/dev/zd[0-9].*|', 'r|^/dev/zvol/.*|']
const EXAMPLE = '/dev/drbd1000'

/** Filter patterns from the host's configuration. */
export interface HostFilter {
  readonly globalFilter: readonly string[]
  readonly filter: readonly string[]
  /** LVM knows its disks by a list and looks at no others. */
  readonly usesDevicesFile: boolean
  /** The kernel can replicate, so there may be replicated devices. */
  readonly canReplicate: boolean
  /** Loop devices that are volumes of FILE pools. Other loop devices may be disks of a pool. */
  readonly volumeLoops?: readonly string[]
}

/** Reads the output of `lvmconfig --type full` for the three settings. */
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
 * Configuration for every run of an LVM tool. Without discards, space that was zeroed for a volume
 * stays so on its way there.
 */
export function lvmConfiguration(host: HostFilter): string {
  // A device is accepted as soon as one of its names is, so "accept everything else", which is the
  // default anyway, would let replicated devices in by their other names.
  const own = host.globalFilter.filter((pattern) => !/^a(.)(\^?\/dev\/)?\.\*\1$/.test(pattern))
  const loops = (host.volumeLoops ?? []).map((device) => `r|^${device}(p[0-9]+)?$|`)
  const quoted = [...REJECTED, ...loops, ...own].map(
    (pattern) => `"${pattern.replace(/["\\]/g, (character) => `\\${character}`)}"`,
  )

  const devices = `devices { global_filter=[${quoted.join(',')}] scan_lvs=0 issue_discards=0 }`

  // A write that waits for space in a thin pool blocks its VM, whereas a failed write can be
  // handled. LVM would archive its metadata for a month before each change; the latest backup is
  // still kept.
  const others = 'activation { error_when_full=1 } backup { archive=0 }'

  // LVM on Debian 13 would put errors in its report, where the agent does not look for them.
  return `${devices} ${others} log { report_command_log=0 }`
}

/** Warnings for the administrator about the host's filter. */
export function filterWarnings(host: HostFilter): string[] {
  if (host.usesDevicesFile || !host.canReplicate) return []
  if (rejects(host.globalFilter) || rejects(host.filter)) return []
  return [
    'LVM on this node scans DRBD devices: ' +
      'put "r|^/dev/drbd.*|", "r|^/dev/zd.*|" first in global_filter of /etc/lvm/lvm.conf',
  ]
}

/** Whether the first pattern that matches a replicated device rejects it. */
function rejects(patterns: readonly string[]): boolean {
  const decisive = patterns.find((pattern) => {
    const end = pattern.lastIndexOf(pattern[1] ?? '')
    try {
      return new RegExp(pattern.slice(2, end)).test(EXAMPLE)
    } catch {
      return false
    }
  })

  return decisive?.startsWith('r') ?? false
}
