/** Parses and formats Kubernetes resource quantities, such as "500m", "2" and "10Gi". */
import { KeelsonError } from '../errors/index.ts'

/** The number `digits` × 10^`exponent`, in the unit 10^`unitExponent` × `binaryFactor`. */
interface Quantity {
  readonly digits: bigint
  readonly exponent: number
  readonly unitExponent: number
  readonly binaryFactor: bigint
}

/** Powers of 1000. */
const DECIMAL_UNITS = ['n', 'u', 'm', '', 'k', 'M', 'G', 'T', 'P', 'E']
/** Powers of 1024. */
const BINARY_UNITS = ['', 'Ki', 'Mi', 'Gi', 'Ti', 'Pi', 'Ei']

const QUANTITY = /^([+-]?)(\d*)(?:\.(\d*))?(?:[eE]([+-]?\d{1,3}))?([numk]|[MGTPE]i?|Ki)?$/

function parseExactly(quantity: string): Quantity | undefined {
  const [, sign = '', whole = '', fraction = '', power = '0', unit = ''] =
    QUANTITY.exec(quantity) ?? []
  if (whole + fraction === '') return undefined

  const isBinary = BINARY_UNITS.includes(unit)
  return {
    digits: BigInt(sign + whole + fraction),
    exponent: Number(power) - fraction.length,
    unitExponent: isBinary ? 0 : 3 * (DECIMAL_UNITS.indexOf(unit) - DECIMAL_UNITS.indexOf('')),
    binaryFactor: isBinary ? 1024n ** BigInt(BINARY_UNITS.indexOf(unit)) : 1n,
  }
}

/** Throws a RangeError if the text is not a quantity. */
export function parseQuantity(quantity: string): number {
  const value = parseExactly(quantity)
  if (!value) throw new RangeError(`"${quantity}" is not a quantity such as 10Gi`)

  // Apps' CPU requests derive from this product. Rounding it differently would restart their pods.
  const unit = Number(`${value.binaryFactor}e${value.unitExponent}`)
  return Number(`${value.digits}e${value.exponent}`) * unit
}

/**
 * A non-negative quantity times `scale`, rounded up as in Kubernetes. Also accepts "2GB" and "2K",
 * which quotas have. Throws INVALID_ARGUMENT.
 */
export function quantityToInteger(quantity: number | string, scale = 1n): bigint {
  const value = parseExactly(String(quantity).replace(/B$/, '').replace(/K$/, 'k'))
  if (!value || value.digits < 0n) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `"${quantity}" is not a quantity such as 4, 500m or 8Gi`,
    )
  }

  const scaled = value.digits * value.binaryFactor * scale
  const exponent = value.exponent + value.unitExponent
  if (exponent >= 0) return scaled * 10n ** BigInt(exponent)

  const divisor = 10n ** BigInt(-exponent)
  return (scaled + divisor - 1n) / divisor
}

/** Uses the largest binary unit that is exact, as Kubernetes does. */
export function formatByteQuantity(bytes: bigint): string {
  let value = bytes
  let unit = 0
  while (value > 0n && value % 1024n === 0n && unit < BINARY_UNITS.length - 1) {
    value /= 1024n
    unit++
  }

  return `${value}${BINARY_UNITS[unit]}`
}
