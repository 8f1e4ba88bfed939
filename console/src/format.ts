/** Formats sizes, times and counts for display. Exact values belong in a tooltip. */
import { serverNow } from '@keelson/shared/web'

const DAY_MS = 86_400_000
const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB']

/** Three digits at most: "1.25 TiB", "40 GiB", "983 MiB". */
export function bytes(value: number): string {
  let size = value
  let unit = 0
  while (size >= 1000 && unit < UNITS.length - 1) {
    size /= 1024
    unit += 1
  }

  const digits = size >= 100 || unit === 0 ? 0 : size >= 10 ? 1 : 2
  return `${count(Number(size.toFixed(digits)))} ${UNITS[unit]}`
}

/** "45 s", "12 min", "3 h 5 min", "4 d". */
export function duration(ms: number): string {
  const total = Math.max(0, Math.round(ms / 1000))
  if (total < 90) return `${total} s`
  if (total < 5_400) return `${Math.round(total / 60)} min`
  if (total >= 172_800) return `${Math.round(total / 86_400)} d`

  const minutes = Math.round((total % 3_600) / 60)
  return `${Math.floor(total / 3_600)} h${minutes > 0 ? ` ${minutes} min` : ''}`
}

/** "12 min ago". */
export const ago = (time: number) => `${duration(serverNow() - time)} ago`
/** "42 %" of 0.42. */
export const percent = (part: number) => `${Math.round(part * 100)} %`
/** "212 W", "2.18 kW". */
export const watts = (value: number) =>
  value < 1000 ? `${Math.round(value)} W` : `${Number((value / 1000).toPrecision(3))} kW`
const NUMBERS = new Intl.NumberFormat('en')
/** With commas. */
export const count = (value: number) => NUMBERS.format(value)
/** Three digits at most. */
export const roundedNumber = (value: number) => count(Number(value.toPrecision(3)))
/** "volumes", "storage classes". */
export const pluralOf = (noun: string): string => (noun.endsWith('s') ? `${noun}es` : `${noun}s`)
/** "1 volume", "7 volumes". */
export const countWithNoun = (value: number, one: string, more = pluralOf(one)) =>
  `${count(value)} ${value === 1 ? one : more}`
/** Time of day in UTC. */
export const clock = (time: number) => new Date(time).toISOString().slice(11, 19)
/** With the date, for what is not of today. */
export const formatDateTime = (time: number) =>
  new Date(time).toISOString().slice(0, 16).replace('T', ' ')

/** The time of day for the last 24 hours, and otherwise also the date. */
export function eventTime(time: number): string {
  return serverNow() - time < DAY_MS ? clock(time) : formatDateTime(time)
}

/** "VolumeMove" as "Volume move". */
export function humanizeName(name: string): string {
  const text = name.replace(/([a-z])([A-Z])/g, '$1 $2').toLowerCase()
  return text.charAt(0).toUpperCase() + text.slice(1)
}

/** What fits into a drawing; the rest belongs in a title. */
export const truncateLabel = (text: string, most: number) =>
  text.length > most ? `${text.slice(0, most - 1)}…` : text

/** "500 IOPS, 100 MiB/s", or "none". */
export function diskLimits({ bytesPerSecond = 0, iops = 0 } = {}): string {
  const limits = [iops && `${count(iops)} IOPS`, bytesPerSecond && `${bytes(bytesPerSecond)}/s`]
  return limits.filter(Boolean).join(', ') || 'none'
}
