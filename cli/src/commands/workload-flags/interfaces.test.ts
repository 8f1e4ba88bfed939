import { describe, expect, it } from 'vitest'
import { network } from './interfaces.ts'

const parse = (text: string) => network.parse(text, [])[0]

describe('a VM network interface on the command line', () => {
  it.each([
    ['lan', [], '', undefined],
    ['lan=10.1.0.5', ['10.1.0.5'], '', undefined],
    ['lan,reserve=2Gbit/s', [], '', 2_000_000_000n],
    ['lan=10.1.0.5,reserve=500Mbit/s', ['10.1.0.5'], '', 500_000_000n],
    [
      'lan=02:00:00:00:00:AB,reserve=1.5Gbit/s,fd00::5',
      ['fd00::5'],
      '02:00:00:00:00:ab',
      1_500_000_000n,
    ],
  ])(
    '"%s" is parsed into network, addresses and reserved bandwidth',
    (text, ipAddresses, macAddress, reservedBitsPerSecond) => {
      expect(parse(text)).toEqual({
        network: 'lan',
        macAddress,
        ipAddresses,
        ...(reservedBitsPerSecond !== undefined && { reservedBitsPerSecond }),
      })
    },
  )

  it.each([
    ['lan,reserve=2GB/s', '"2GB/s" is not a rate; write 2Gbit/s, 500Mbit/s or 64kbit/s'],
    ['lan,reserve=', '"" is not a rate'],
    ['lan,reserve=0Gbit/s', '"0Gbit/s" is not a rate'],
    ['lan,reserve=1Gbit/s,reserve=2Gbit/s', 'only once per interface'],
    ['lan,10.1.0.5', 'addresses come after "=", such as lan=10.1.0.5'],
    ['lan=', '"" is neither an IP nor a MAC address'],
    ['lan=there', '"there" is neither an IP nor a MAC address'],
  ])('"%s" is refused as malformed', (text, said) => {
    expect(() => parse(text)).toThrow(said)
  })
})
