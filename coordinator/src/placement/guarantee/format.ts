/** Formats resource amounts and failure domains for messages. */
import { formatBitRate } from '@keelson/shared/bit-rate'
import { formatSize, plural } from '@keelson/shared/model'
import { LINK_COLUMN } from '../fleet/index.ts'

/** Converts a column name to the name used in `Shortage.resource`. */
export function columnResourceName(column: string): string {
  if (column === 'memory') return 'memory_bytes'
  if (column === 'cpu') return 'cpu_millis'
  if (column.startsWith('hugepages')) return 'hugepage_bytes'
  if (column.startsWith(LINK_COLUMN)) return 'link_bits_per_second'
  return column.replace(/^device\//, '')
}

/** An amount of a column with its unit: "12 GiB of memory", "3.5 CPUs", "2 of nvidia.com/T4". */
export function formatColumnAmount(column: string, amount: number): string {
  const resource = columnResourceName(column)
  if (resource === 'cpu_millis') return plural(Math.round(amount / 100) / 10, 'CPU')
  if (resource === 'memory_bytes') return `${formatSize(amount)} of memory`
  if (resource === 'hugepage_bytes') return `${formatSize(amount)} of ${column}`
  if (resource === 'link_bits_per_second') return `${formatBitRate(amount)} of bandwidth`
  return `${amount} of ${resource}`
}

/** A domain: "n3" for a node, "rack=a" for "topology.kubernetes.io/rack", "no rack" without one. */
export function domainName(label: string, value: string): string {
  if (label === '') return value

  const short = label.slice(label.lastIndexOf('/') + 1)
  return value === '' ? `no ${short}` : `${short}=${value}`
}
