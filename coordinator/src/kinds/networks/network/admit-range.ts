/** Validates the address ranges that users give for subnets, routed ranges and static routes. */

import {
  formatIpAddress,
  type IpRange,
  overlaps,
  parseCidrRange,
  parseIpAddress,
} from '@keelson/shared/ip'
import { refuseField } from '../../common/rules.ts'

/** Ranges whose addresses cannot be assigned to VMs. */
const RESERVED = Object.entries({
  '0.0.0.0/8': 'unspecified addresses',
  '127.0.0.0/8': 'loopback',
  '169.254.169.254/32': 'the metadata service',
  '169.254.253.0/30': 'links between routers',
  '169.254.254.0/30': 'links between routers',
  '224.0.0.0/4': 'multicast',
  '::/80': 'loopback and IPv4-mapped addresses',
  'fd6b:6565:6c73::/63': 'links between routers',
  'fe80::/10': 'link-local addresses',
  'ff00::/8': 'multicast',
}).map(([cidr, purpose]) => ({ cidr, purpose, range: parseCidrRange(cidr)! }))

/** A range with its canonical text. */
export interface AdmittedRange {
  readonly cidr: string
  readonly range: IpRange
}

/** INVALID_ARGUMENT for a text that is no CIDR, or that includes reserved addresses. */
export function admitRange(text: string, path: string): AdmittedRange {
  const range = parseCidrRange(text)
  if (!range) {
    return refuseField(
      path,
      `"${text.slice(0, 80)}" is not a CIDR such as "10.20.0.0/24"${nearest(text)}`,
    )
  }

  const reserved = RESERVED.find((one) => overlaps(one.range, range))
  if (reserved) {
    refuseField(
      path,
      `${text} overlaps ${reserved.cidr}, which is reserved for ${reserved.purpose}`,
    )
  }

  const length = Number(text.slice(text.indexOf('/') + 1))
  return { cidr: `${formatIpAddress(range.family, range.first)}/${length}`, range }
}

/** INVALID_ARGUMENT if two of the ranges have an address in common. */
export function checkDisjoint(ranges: readonly AdmittedRange[], path: string): void {
  for (const [index, one] of ranges.entries()) {
    const other = ranges.slice(0, index).find(({ range }) => overlaps(range, one.range))
    if (other) refuseField(`${path}[${index}]`, `${one.cidr} overlaps ${other.cidr}`)
  }
}

/** Suggests the network address when the user gives a host address. */
function nearest(cidr: string): string {
  const [address = '', length = ''] = cidr.split('/')
  const known = parseIpAddress(address)
  const bits = known?.family === 4 ? 32 : 128
  if (!known || !/^\d{1,3}$/.test(length) || Number(length) > bits) return ''

  const size = 1n << BigInt(bits - Number(length))
  return `; did you mean "${formatIpAddress(known.family, known.first - (known.first % size))}/${length}"?`
}
