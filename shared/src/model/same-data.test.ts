import { describe, expect, it } from 'vitest'
import { sameData } from './same-data.ts'

describe('sameData', () => {
  it.each([
    [1, 1, true],
    ['a', 'b', false],
    [null, undefined, false],
    [null, {}, false],
    [[], {}, false],
    [{ a: 1, b: 2 }, { b: 2, a: 1 }, true],
    [{ a: 1 }, { a: 1, b: undefined }, true],
    [{ a: 1, b: undefined }, { a: 1 }, true],
    [{ a: 1 }, { a: 1, b: 0 }, false],
    [{ a: 1, b: 0 }, { a: 1 }, false],
    [[1, { a: [2] }], [1, { a: [2] }], true],
    [[1, { a: [2] }], [1, { a: [2, 3] }], false],
    [[1, 2], [2, 1], false],
  ])('compares %j with %j and returns %s', (a, b, same) => {
    expect(sameData(a, b)).toBe(same)
  })
})

it.each<[unknown, unknown, boolean]>([
  [{}, { constructor: 'a label' }, false],
  [{ at: new Date(1) }, { at: new Date(2) }, false],
  [{ at: new Date(1) }, { at: new Date(1) }, true],
  [new Date(1), {}, false],
])('sameData of %j and %j is %s in both directions', (a, b, same) => {
  expect([sameData(a, b), sameData(b, a)]).toEqual([same, same])
})
