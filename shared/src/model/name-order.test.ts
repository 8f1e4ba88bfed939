import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { byName } from './name-order.ts'

describe('the order of names', () => {
  it('compares digits by their numeric value', () => {
    const names = ['dm-2', 'dm-10', 'nvme0n1p2', 'nvme0n1p10', 'nvme10n1', 'sda', 'sda2', 'sdaa']
    expect(names.toReversed().sort(byName)).toEqual(names)
  })

  it('matches Intl.Collator for any names, also on the fast path', async () => {
    const { compare } = new Intl.Collator('en', { numeric: true })
    const unit = fc.constantFrom(...' _-:./+0019aAbZzé\u0301٢\0', '9007199254740992')
    const text = fc.string({ unit, maxLength: 4 })
    await fc.assert(
      fc.property(text, text, text, (start, one, other) => {
        const [a, b] = [start + one, start + other]
        expect(byName(a, b)).toBe(compare(a, b))
      }),
      { seed: 1, numRuns: 20_000 },
    )
  })
})
