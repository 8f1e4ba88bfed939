/** Parses and formats bit rates in decimal units, such as "2.5 Gbit/s". */
import { KeelsonError } from '../errors/index.ts'

const UNITS = ['bit/s', 'kbit/s', 'Mbit/s', 'Gbit/s', 'Tbit/s']

/**
 * Bits per second of a rate such as "2Gbit/s" or "1.5 Mbit/s". Raises INVALID_ARGUMENT for anything
 * else: what has no unit, counts bytes, is nothing, or is no whole number of bits.
 */
export function parseBitRate(text: string): number {
  const match = /^\s*(\d+(?:\.\d+)?)\s*([^\s\d]+)\s*$/.exec(text)
  const power = UNITS.indexOf(match?.[2] ?? '')

  // Rounded, as 4.1 * 10^9 is no whole number to a computer; what is left over was written so.
  const exact = Number(match?.[1]) * 1000 ** power
  const rate = Math.round(exact)
  if (power < 0 || rate < 1 || Math.abs(exact - rate) > 1e-3 || !Number.isSafeInteger(rate)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `"${text}" is not a rate; write 2Gbit/s, 500Mbit/s or 64kbit/s`,
    )
  }

  return rate
}

/** Rates in the unit of the greatest of them: 3 and 25 of "Gbit/s". */
export function inOneUnit(...bitsPerSecond: readonly number[]): {
  readonly numbers: readonly number[]
  readonly unit: string
} {
  const greatest = Math.max(1, ...bitsPerSecond)
  const power = Math.min(Math.floor(Math.log10(greatest) / 3 + 1e-9), UNITS.length - 1)
  const numbers = bitsPerSecond.map((rate) => Number((rate / 1000 ** power).toFixed(3)))
  return { numbers, unit: UNITS[power]! }
}

/** A rate in the unit that suits it: "2.5 Gbit/s". */
export function formatBitRate(bitsPerSecond: number): string {
  const { numbers, unit } = inOneUnit(bitsPerSecond)
  return `${numbers[0]} ${unit}`
}
