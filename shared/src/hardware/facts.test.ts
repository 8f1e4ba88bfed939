import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { canonicalJson } from './facts.ts'

describe('canonical JSON', () => {
  it('is the same whatever the order of keys, and parses back', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue()), (value) => {
        const turned = Object.fromEntries(Object.entries(value).reverse())
        expect(canonicalJson(turned)).toBe(canonicalJson(value))
        expect(JSON.parse(canonicalJson(value))).toEqual(JSON.parse(JSON.stringify(value)))
      }),
    )
  })

  it('drops undefined keys and keeps the order of lists', () => {
    expect(canonicalJson({ b: [2, 1], a: undefined })).toBe('{"b":[2,1]}')
  })
})
