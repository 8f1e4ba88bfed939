/** Parses and compares the IPv4 subnets and ranges of a cluster's first networks. */
import { isIPv4 } from 'node:net'
import { usageError } from '../../errors/index.ts'

type Bounds = readonly [first: number, last: number]

function toNumber(address: string): number {
  return Buffer.from(address.split('.').map(Number)).readUInt32BE()
}

function toAddress(value: number): string {
  return [24, 16, 8, 0].map((shift) => (value >>> shift) & 255).join('.')
}

function boundsOf(text: string): Bounds {
  const [first = '', last] = text.split('-')
  if (last !== undefined) return [toNumber(first), toNumber(last)]

  const [address = '', length = '32'] = text.split('/')
  const size = 2 ** (32 - Number(length))
  const start = Math.floor(toNumber(address) / size) * size
  return [start, start + size - 1]
}

/** Raises INVALID_ARGUMENT unless the text is an IPv4 address. */
export function checkAddress(text: string): string {
  if (isIPv4(text)) return text
  throw usageError(`"${text}" is not an IPv4 address`)
}

/** Raises INVALID_ARGUMENT unless the text is an address with a prefix length. */
export function checkCidr(text: string): string {
  const [, address = '', length] = /^(.*)\/([1-9]\d?)$/.exec(text) ?? []
  if (isIPv4(address) && Number(length) >= 8 && Number(length) <= 29) return text
  throw usageError(`"${text}" is not an IPv4 address with a prefix length from /8 to /29`)
}

/** Raises INVALID_ARGUMENT unless the text is "FIRST-LAST". */
export function checkRange(text: string): string {
  const [, first = '', last = ''] = /^(.*)-(.*)$/.exec(text) ?? []
  if (isIPv4(first) && isIPv4(last) && toNumber(first) <= toNumber(last)) return text
  throw usageError(`"${text}" is not a range such as 192.0.2.100-192.0.2.150`)
}

/** "192.0.2.7/24" gives "192.0.2.7". */
export function addressOf(cidr: string): string {
  return cidr.replace(/\/.*/, '')
}

/** "192.0.2.7/24" gives "192.0.2.0/24". */
export function subnetOf(cidr: string): string {
  return cidr.replace(/^[^/]+/, toAddress(boundsOf(cidr)[0]))
}

/** The first host address of a subnet. */
export function firstHostOf(cidr: string): string {
  return toAddress(boundsOf(cidr)[0] + 1)
}

/** Whether two addresses, subnets or ranges share an address. */
export function overlaps(one: string, other: string): boolean {
  const [a, b] = [boundsOf(one), boundsOf(other)]
  return a[0] <= b[1] && b[0] <= a[1]
}

/** Whether a range has only host addresses of the subnet. */
export function isHostRange(range: string, cidr: string): boolean {
  const [inner, outer] = [boundsOf(range), boundsOf(cidr)]
  return inner[0] > outer[0] && inner[1] < outer[1]
}

/** Whether every address of a range is in one of the `others`. */
export function isCovered(range: string, others: readonly string[]): boolean {
  const [first, last] = boundsOf(range)
  let next = first
  for (const [start, end] of others.map(boundsOf).sort((a, b) => a[0] - b[0])) {
    if (start <= next) next = Math.max(next, end + 1)
  }

  return next > last
}

/** The host addresses of a subnet before and after a range. */
export function rangesOutside(range: string, cidr: string): string[] {
  const [inner, outer] = [boundsOf(range), boundsOf(cidr)]
  const before: Bounds = [outer[0] + 1, inner[0] - 1]
  const after: Bounds = [inner[1] + 1, outer[1] - 1]
  return [before, after]
    .filter(([first, last]) => first <= last)
    .map((bounds) => bounds.map(toAddress).join('-'))
}
