import { expect, it } from 'vitest'
import { formatByteQuantity, parseQuantity, quantityToInteger } from './quantity.ts'

it.each([
  ['60', 1n, 60n],
  [60, 1000n, 60_000n],
  ['500m', 1000n, 500n],
  ['1.1', 1000n, 1_100n],
  ['.5', 1000n, 500n],
  ['128Gi', 1n, 137_438_953_472n],
  ['1.5Gi', 1n, 1_610_612_736n],
  ['2GB', 1n, 2_000_000_000n],
  ['2GiB', 1n, 2_147_483_648n],
  ['1e9', 1n, 1_000_000_000n],
  ['1E', 1n, 10n ** 18n],
  ['9007199254740993', 1n, 9_007_199_254_740_993n],
  // Rounded up, so that what is allowed is enough.
  ['1m', 1n, 1n],
])('converts the quantity %s to an integer after multiplying it by %s', (text, parts, amount) => {
  expect(quantityToInteger(text, parts)).toBe(amount)
})

it.each(['', '-5', 'many', '5X', '1.2.3', '1e'])('refuses the invalid quantity "%s"', (text) => {
  expect(() => quantityToInteger(text)).toThrow(/is not a quantity/)
})

it.each([
  [0n, '0'],
  [1_000n, '1000'],
  [1_536n * 2n ** 20n, '1536Mi'],
  [2n ** 40n, '1Ti'],
])('formats %s bytes as the quantity %s', (bytes, text) => {
  expect(formatByteQuantity(bytes)).toBe(text)
  expect(quantityToInteger(text)).toBe(bytes)
})

it.each([
  ['250m', 0.25],
  ['-1.5Ki', -1536],
  ['+2e3', 2000],
  ['3k', 3000],
])('parses the quantity %s as the number %d', (text, value) => {
  expect(parseQuantity(text)).toBe(value)
})

it.each(['2GB', '2K', '.', '-'])(
  'refuses the quantity %s where only Kubernetes syntax is allowed',
  (text) => {
    expect(() => parseQuantity(text)).toThrow(RangeError)
  },
)
