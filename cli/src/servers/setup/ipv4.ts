/** Validates and compares the IPv4 subnets and ranges in a setup's answers, which are text. */
import { isIPv4 } from 'node:net'
import * as ip from '@keelson/shared/ip'
import { usageError } from '../../errors/index.ts'

const toAddress = (value: bigint): string => ip.formatIpAddress(4, value)

/** Parses an address, a subnet or "FIRST-LAST". */
function rangeOf(text: string): ip.IpRange {
  const range = ip.parseSubnetOf(text) ?? ip.parseIpRange(text)
  if (!range) throw usageError(`"${text}" is not an IP address, subnet or range`)
  return range
}

/** A subnet without its network and broadcast addresses. */
function hostsOf(cidr: string): ip.IpRange {
  const { family, first, last } = rangeOf(cidr)
  return { family, first: first + 1n, last: last - 1n }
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
  if (isIPv4(first) && isIPv4(last) && ip.parseIpRange(text)) return text
  throw usageError(`"${text}" is not a range such as 192.0.2.100-192.0.2.150`)
}

/** "192.0.2.7/24" gives "192.0.2.7". */
export function addressOf(cidr: string): string {
  return cidr.replace(/\/.*/, '')
}

/** "192.0.2.7/24" gives "192.0.2.0/24". */
export function subnetOf(cidr: string): string {
  return cidr.replace(/^[^/]+/, toAddress(rangeOf(cidr).first))
}

/** The first host address of a subnet. */
export function firstHostOf(cidr: string): string {
  return toAddress(hostsOf(cidr).first)
}

/** Whether two addresses, subnets or ranges share an address. */
export function overlaps(one: string, other: string): boolean {
  return ip.overlaps(rangeOf(one), rangeOf(other))
}

/** Whether a range has only host addresses of the subnet. */
export function isHostRange(range: string, cidr: string): boolean {
  return ip.contains(hostsOf(cidr), rangeOf(range))
}

/** Whether every address of a range is in one of the `others`. */
export function isCovered(range: string, others: readonly string[]): boolean {
  return ip.subtractRanges(rangeOf(range), others.map(rangeOf)).length === 0
}

/** The host addresses of a subnet before and after a range. */
export function rangesOutside(range: string, cidr: string): string[] {
  const outside = ip.subtractRanges(hostsOf(cidr), [rangeOf(range)])
  return outside.map(({ first, last }) => `${toAddress(first)}-${toAddress(last)}`)
}
