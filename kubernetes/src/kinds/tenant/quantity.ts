/** Converts Kubernetes quantities to and from exact integers. */
import { KeelsonError } from '@keelson/shared/errors'

/** Powers of ten, and of 1024. */
const UNITS: Readonly<Record<string, readonly [ten: number, binary: number]>> = {
  '': [0, 0],
  n: [-9, 0],
  u: [-6, 0],
  m: [-3, 0],
  k: [3, 0],
  K: [3, 0],
  M: [6, 0],
  G: [9, 0],
  T: [12, 0],
  P: [15, 0],
  E: [18, 0],
  Ki: [0, 1],
  Mi: [0, 2],
  Gi: [0, 3],
  Ti: [0, 4],
  Pi: [0, 5],
  Ei: [0, 6],
}

/**
 * An amount such as "1.5Gi", "2GB", "1e9" or 4 in parts of one, of which there are `parts`; rounded
 * up, as Kubernetes does. Raises INVALID_ARGUMENT.
 */
export function quantityToInteger(quantity: number | string, parts = 1n): bigint {
  const [, whole = '', fraction = '', exponent = '0', unit = ''] =
    /^\+?(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,3}))?([A-Za-z]*)$/.exec(String(quantity)) ?? []

  const powers = UNITS[unit.replace(/B$/, '')]
  if (!powers || whole + fraction === '') {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `"${quantity}" is not a quantity such as 4, 500m or 8Gi`,
    )
  }

  const ten = powers[0] + Number(exponent) - fraction.length
  const amount = BigInt(whole + fraction) * parts * 1024n ** BigInt(powers[1])
  if (ten >= 0) return amount * 10n ** BigInt(ten)

  const divisor = 10n ** BigInt(-ten)
  return (amount + divisor - 1n) / divisor
}

/** Bytes as Kubernetes writes them: in the largest unit that loses nothing. */
export function formatByteQuantity(bytes: bigint): string {
  const units = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi']
  let [value, unit] = [bytes, 0]
  while (value > 0n && value % 1024n === 0n && unit < units.length - 1) {
    value /= 1024n
    unit++
  }

  return `${value}${units[unit]}`
}
