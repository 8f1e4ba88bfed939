import { describe, expect, it } from 'vitest'
import { formatBitRate, inOneUnit, parseBitRate } from './index.ts'

describe('a bit rate', () => {
  it.each([
    ['2Gbit/s', 2e9, '2 Gbit/s'],
    ['1.5 Gbit/s', 1.5e9, '1.5 Gbit/s'],
    ['4.1Gbit/s', 4.1e9, '4.1 Gbit/s'],
    ['1000Mbit/s', 1e9, '1 Gbit/s'],
    ['64kbit/s', 64_000, '64 kbit/s'],
    ['9bit/s', 9, '9 bit/s'],
    ['0.4Tbit/s', 4e11, '400 Gbit/s'],
  ])('%s is parsed and formatted', (text, rate, told) => {
    expect(parseBitRate(text)).toBe(rate)
    expect(formatBitRate(rate)).toBe(told)
  })

  it.each([
    '2',
    '2GB/s',
    '2gbit/s',
    '2G',
    'fast',
    '',
    '0Gbit/s',
    '-1Gbit/s',
    '0.5bit/s',
    '99999Tbit/s',
  ])('"%s" is refused with a hint on the valid syntax', (text) =>
    expect(() => parseBitRate(text)).toThrow(/is not a rate; write 2Gbit\/s/),
  )

  it('is formatted in the unit of the largest rate when several rates are listed together', () => {
    expect(inOneUnit(3e9, 25e9, 5e8)).toEqual({ numbers: [3, 25, 0.5], unit: 'Gbit/s' })
    expect(inOneUnit(0, 0)).toEqual({ numbers: [0, 0], unit: 'bit/s' })
  })
})
