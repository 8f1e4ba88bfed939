/**
 * Parses the text formats of /proc, /sys and udev: numbers, ranges, sizes and key-value lines. No
 * I/O.
 */
export { type Compact, compact, pciAddressOf } from '@keelson/shared/hardware'
export { byName } from '@keelson/shared/model'

/** A whole number of decimal digits; undefined for anything else, negative numbers included. */
export function uint(text: string | undefined): number | undefined {
  if (text === undefined || !/^\d{1,16}$/.test(text)) return undefined

  const value = Number(text)
  return Number.isSafeInteger(value) ? value : undefined
}

/** "1" and "0", "Y" and "N". */
export function parseBoolean(text: string | undefined): boolean | undefined {
  if (text === '1' || text === 'Y') return true
  return text === '0' || text === 'N' ? false : undefined
}

/** Text with at least one character. */
export function nonEmptyText(text: string | undefined): string | undefined {
  return text === undefined || text === '' ? undefined : text
}

/** Printable ASCII of a fixed-width field: padding and control characters go. */
export function printableAscii(raw: Buffer | string | undefined): string | undefined {
  if (raw === undefined) return undefined

  const text = typeof raw === 'string' ? raw : raw.toString('latin1')
  return nonEmptyText(
    text
      .replace(/[^\x20-\x7e]+/g, ' ')
      .replace(/ +/g, ' ')
      .trim(),
  )
}

/** Numbers of a kernel list such as "0-3,8"; a malformed part is left out. At most 65536. */
export function numberList(text: string | undefined): readonly number[] {
  const numbers: number[] = []
  for (const part of (text ?? '').split(',')) {
    const range = /^(\d+)(?:-(\d+))?$/.exec(part.trim())
    if (!range) continue

    const first = Number(range[1])
    const last = Math.min(Number(range[2] ?? range[1]), first + 65_535)
    for (let value = first; value <= last && numbers.length < 65_536; value++) numbers.push(value)
  }

  return numbers
}

/** Lines "KEY=value"; quotes around a value (os-release) go. */
export function parseKeyValueLines(text: string | undefined): ReadonlyMap<string, string> {
  const values = new Map<string, string>()
  for (const line of (text ?? '').split('\n')) {
    const at = line.indexOf('=')
    if (at <= 0) continue

    const value = line.slice(at + 1).trim()
    const quoted = /^"(.*)"$/.exec(value) ?? /^'(.*)'$/.exec(value)
    values.set(line.slice(0, at).trim(), (quoted?.[1] ?? value).replace(/\\(["'$`\\])/g, '$1'))
  }

  return values
}

/** Lines "Key: value" as in /proc/meminfo and /proc/cpuinfo. */
export function colonLines(text: string | undefined): ReadonlyMap<string, string> {
  const values = new Map<string, string>()
  for (const line of (text ?? '').split('\n')) {
    const at = line.indexOf(':')
    if (at > 0) values.set(line.slice(0, at).trim(), line.slice(at + 1).trim())
  }

  return values
}

/** Bytes of a value such as "733988 kB" or "48K". */
export function sizeBytes(text: string | undefined): number | undefined {
  const match = /^(\d+)\s*([kKMG]?)i?B?$/.exec(text ?? '')
  const unit = { '': 1, k: 2 ** 10, K: 2 ** 10, M: 2 ** 20, G: 2 ** 30 }[match?.[2] ?? '']
  const value = uint(match?.[1])
  return value === undefined || unit === undefined ? undefined : value * unit
}
