/** Parses `zpool list` and `zpool status`, and derives health warnings. Pure. */
import { KeelsonError } from '@keelson/shared/errors'

/** One line of `zpool list`. */
export interface ZpoolSummary {
  readonly name: string
  readonly guid: string
  /** Total size of the disks, including redundancy. */
  readonly rawBytes: number
  readonly usedPercent: number
  /** `ONLINE`, `DEGRADED`, `FAULTED`, `SUSPENDED` … */
  readonly health: string
}

/** Value for `zpool list -o`. */
export const ZPOOL_COLUMNS = 'name,guid,size,capacity,health'

/** Reads the output of `zpool list -Hp -o ZPOOL_COLUMNS`. */
export function parseZpools(text: string): ZpoolSummary[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => {
      const [name = '', guid = '', size, capacity, health] = line.split('\t')
      if (health === undefined) {
        throw new KeelsonError('INTERNAL', `zpool list printed ${JSON.stringify(line)}`)
      }

      return { name, guid, rawBytes: Number(size), usedPercent: Number(capacity), health }
    })
}

/** A disk, or a group of them. */
export interface Vdev {
  readonly name: string
  readonly state: string
  readonly readErrors: number
  readonly writeErrors: number
  readonly checksumErrors: number
  /** Consists of child vdevs, whose status is more specific. */
  readonly isGroup: boolean
  /** The section in `zpool status`: "" for data vdevs, or "special", "logs", "cache" … */
  readonly section: string
  /** Whether this is a top-level vdev. */
  readonly isTop: boolean
}

/** The parsed `zpool status` of one zpool. */
export interface ZpoolStatus {
  readonly state: string
  /** The tool's own explanation, on one line; empty when there is nothing to explain. */
  readonly explanation: string
  readonly vdevs: readonly Vdev[]
  /** Empty when no data is known to be damaged. */
  readonly dataErrors: string
}

const VDEV = /^\t( *)(\S+) +([A-Z]+) +(\d+) +(\d+) +(\d+)/
const SECTION = /^\t([a-z]+)\s*$/
const NO_ERRORS = 'No known data errors'

/** Reads the output of `zpool status -pP` for one zpool. */
export function parseZpoolStatus(text: string): ZpoolStatus {
  // Split the output into sections. Each starts with a title such as "state:" or "config:", and
  // continues on tab-indented lines.
  const sections = new Map<string, string[]>()
  let section: string[] = []
  for (const line of text.split('\n')) {
    const [, title, rest] = /^ *([a-z]+): ?(.*)$/.exec(line) ?? []
    if (title !== undefined && !line.startsWith('\t')) {
      section = [rest ?? '']
      sections.set(title, section)
    } else {
      section.push(line)
    }
  }

  const sectionText = (title: string) =>
    (sections.get(title) ?? []).join(' ').replace(/\s+/g, ' ').trim()

  const errors = sectionText('errors')
  return {
    state: sectionText('state'),
    explanation: sectionText('status'),
    vdevs: parseVdevs(sections.get('config') ?? []),
    dataErrors: errors === NO_ERRORS ? '' : errors,
  }
}

/**
 * Parses the vdev tree in the "config:" part of `zpool status` into a flat list. Indentation gives
 * a vdev's depth. A line with only a name, such as "logs", starts a section of special-purpose
 * vdevs.
 */
function parseVdevs(lines: readonly string[]): Vdev[] {
  // Data vdevs come first, in a section without a title.
  let section = ''
  const rows = lines.flatMap((line) => {
    section = SECTION.exec(line)?.[1] ?? section
    const row = VDEV.exec(line)
    return row === null ? [] : [{ row, section, indent: row[1]?.length ?? 0 }]
  })

  // The first row is the zpool itself, so the second row is a top-level vdev.
  const topLevelIndent = rows[1]?.indent

  // A row's capture groups are its indentation, then the columns NAME, STATE, READ, WRITE, CKSUM.
  return rows.map(({ indent, row, section }, index) => ({
    name: row[2] ?? '',
    state: row[3] ?? '',
    readErrors: Number(row[4]),
    writeErrors: Number(row[5]),
    checksumErrors: Number(row[6]),
    // A group, such as a mirror, is followed by its more deeply indented members.
    isGroup: (rows[index + 1]?.indent ?? 0) > indent,
    section,
    isTop: indent === topLevelIndent,
  }))
}

/** Losing a vdev in one of these sections loses the whole zpool. */
const ESSENTIAL_SECTIONS = ['', 'special', 'dedup']

/**
 * If the zpool survives the loss of any one disk, returns the name of its first redundant vdev,
 * such as `mirror-0`. Otherwise returns undefined. Data is striped over the top-level vdevs, so
 * each of them, apart from logs, caches and spares, must be redundant.
 */
export function redundantGroup({ vdevs }: ZpoolStatus): string | undefined {
  const essentialVdevs = vdevs.filter(
    ({ isTop, section }) => isTop && ESSENTIAL_SECTIONS.includes(section),
  )

  const isRedundant = essentialVdevs.every(
    ({ isGroup, name }) => isGroup && /^(mirror|raidz|draid)/.test(name),
  )

  return isRedundant ? essentialVdevs[0]?.name : undefined
}

const SLOW_PERCENT = 80
const FULL_PERCENT = 90

/** Warnings about a zpool's health and usage; empty for a healthy zpool. */
export function zpoolWarnings(summary: ZpoolSummary, status: ZpoolStatus): string[] {
  const { name, health, usedPercent } = summary
  const warnings: string[] = []
  if (health !== 'ONLINE') {
    warnings.push(`zpool ${name} is ${health}${status.explanation && `: ${status.explanation}`}`)
  } else if (status.explanation && /error|corrupt|fail/i.test(status.explanation)) {
    // The pattern leaves out harmless notices, such as that of an available upgrade.
    warnings.push(`zpool ${name}: ${status.explanation}`)
  }

  for (const vdev of status.vdevs.filter((vdev) => !vdev.isGroup)) {
    warnings.push(...vdevWarnings(vdev))
  }

  if (status.dataErrors !== '') warnings.push(`zpool ${name} has lost data: ${status.dataErrors}`)

  if (usedPercent > FULL_PERCENT) {
    warnings.push(`zpool ${name} is ${usedPercent} % full: writes fail when it is full`)
  } else if (usedPercent > SLOW_PERCENT) {
    warnings.push(`zpool ${name} is ${usedPercent} % full: writes get slower from here on`)
  }

  return warnings
}

function vdevWarnings(vdev: Vdev): string[] {
  const { name, state, readErrors, writeErrors, checksumErrors } = vdev
  const warnings = state === 'ONLINE' ? [] : [`${name} is ${state}`]
  if (readErrors + writeErrors + checksumErrors > 0) {
    warnings.push(
      `${name} has had errors: ${readErrors} reading, ${writeErrors} writing, ${checksumErrors} in checksums`,
    )
  }

  return warnings
}
