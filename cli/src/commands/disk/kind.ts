/**
 * Defines the table columns and detail view of physical disks, and parses disk arguments such as
 * "n1/sdb".
 */
import type { Disk, DiskReading } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { count, size, timeAndAge } from '../../output/index.ts'
import type { Kind } from '../../resource/index.ts'
import { formatDiskMedium, formatDiskUsage } from '../node/hardware/disks.ts'
import { formatHealthVerdict, verdictTone } from '../node/hardware/health.ts'

/**
 * Splits "n1/sdb" into node and disk; the part after the first slash may be a path or serial
 * number.
 */
export function parseDisk(text: string): { readonly node: string; readonly disk: string } {
  const [node = '', ...rest] = text.split('/')
  const disk = rest.join('/')
  if (node !== '' && disk !== '') return { node, disk }
  throw usageError(`invalid disk "${text}"`, 'use node/disk, such as n1/sdb or n1/S64HNE0R500123')
}

const healthOf = ({ health }: Disk) => (health ? formatHealthVerdict(health.verdict) : '')
const bayOf = ({ disk }: Disk) => (disk?.bay ? disk.bay.slot : '')
const modelOf = ({ disk }: Disk) => [disk?.vendor, disk?.model].filter(Boolean).join(' ')

/** How disks are shown. */
export const diskKind: Kind<Disk> = {
  singular: 'disk',
  plural: 'disks',
  id: ({ disk, node }) => `${node}/${disk?.kernelName ?? ''}`,
  columns: () => [
    { title: 'DISK', cell: (one) => diskKind.id(one) },
    { title: 'SIZE', cell: ({ disk }) => size(disk?.sizeBytes), right: true },
    { title: 'USAGE', cell: ({ disk }) => (disk ? formatDiskUsage(disk) : '') },
    {
      title: 'POOL',
      cell: ({ pool, poolClosed }) => (poolClosed === '' ? pool : `${pool},closed`),
    },
    { title: 'HEALTH', cell: healthOf, tone: verdictTone },
    { title: 'WEAR', cell: ({ reading }) => percent(reading?.wearUsedPercent), right: true },
    { title: 'BAY', cell: bayOf },
    { title: 'MODEL', cell: modelOf },
    { title: 'SERIAL', cell: ({ disk }) => disk?.serial ?? '' },
    { title: 'MEDIUM', cell: ({ disk }) => (disk ? formatDiskMedium(disk) : ''), wide: true },
    {
      title: 'HOURS',
      cell: ({ reading }) => count(reading?.powerOnHours),
      right: true,
      wide: true,
    },
    { title: 'UID', cell: ({ disk }) => disk?.uid ?? '', wide: true },
  ],
  describe(one, to, nowMs) {
    const { disk, health, locateUntil, pool, poolClosed, pullBlockers, reading } = one
    const isSafe = pullBlockers.length === 0
    to.fields([
      ['Disk', diskKind.id(one)],
      ['Model', modelOf(one)],
      ['Serial', disk?.serial ?? ''],
      ['Size', size(disk?.sizeBytes)],
      ['Medium', disk ? formatDiskMedium(disk) : ''],
      ['Bay', bayOf(one)],
      ['Locate LED lit until', timeAndAge(locateUntil, nowMs)],
      ['Usage', disk ? formatDiskUsage(disk) : ''],
      ['Contents', disk?.signature ?? ''],
      ['Pool', pool],
      ['Pool is', poolClosed, 'warning'],
      ['Health', healthOf(one), verdictTone(healthOf(one))],
      ...readingFields(reading),
      ['Safe to pull', isSafe ? 'yes' : 'no', isSafe ? 'good' : 'warning'],
    ])

    const reasons = (health?.reasons ?? []).map(({ message }) => message)
    if (reasons.length > 0) to.section('Health problems:', (inner) => lines(inner, reasons))
    if (!isSafe) to.section('Do not pull it:', (inner) => lines(inner, pullBlockers))
  },
}

function lines(to: { line(text: string): void }, texts: readonly string[]): void {
  for (const text of texts) to.line(text)
}

function percent(value: number | undefined): string {
  return value === undefined ? '' : `${value}%`
}

function readingFields(reading: DiskReading | undefined): [string, string][] {
  if (!reading) return []

  const { mediaErrors, pendingSectors, powerOnHours, reallocatedSectors } = reading
  const { temperatureCelsius, wearUsedPercent } = reading
  return [
    ['Endurance used', percent(wearUsedPercent)],
    ['Temperature', temperatureCelsius === undefined ? '' : `${temperatureCelsius} °C`],
    ['Power-on hours', count(powerOnHours)],
    ['Media errors', count(mediaErrors)],
    ['Reallocated sectors', count(reallocatedSectors)],
    ['Unreadable sectors', count(pendingSectors)],
  ]
}
