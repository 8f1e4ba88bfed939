import { expect, it } from 'vitest'
import { quantityOrZero } from './quantity.ts'

it.each([
  ['250m', 0.25],
  ['2', 2],
  [2, 2],
  ['1.5Gi', 1.5 * 2 ** 30],
  ['128M', 128e6],
  ['1e3', 1_000],
  ['1E', 1e18],
  [undefined, 0],
  ['many', 0],
])('converts the Kubernetes quantity %s to the number %s', (quantity, amount) => {
  expect(quantityOrZero(quantity)).toBe(amount)
})
