/** Parses the IPv6 gateway and routed range of a cluster's first networks. */
import { isIPv6 } from 'node:net'
import { usageError } from '../../errors/index.ts'

/** An address and its prefix length. */
function split(
  text: string,
): { readonly groups: readonly number[]; readonly length: number } | undefined {
  const [, address = '', length] = /^([\da-f:]+)\/(\d{1,3})$/i.exec(text) ?? []
  if (!isIPv6(address)) return undefined

  const [head = [], tail = []] = address
    .split('::')
    .map((part) => (part === '' ? [] : part.split(':')))

  const zeros = new Array<string>(8 - head.length - tail.length).fill('0')
  return {
    groups: [...head, ...zeros, ...tail].map((group) => Number.parseInt(group, 16)),
    length: Number(length),
  }
}

/** The first 64 bits of a valid address or range. */
function upperHalf(text: string): bigint {
  return split(text)!
    .groups.slice(0, 4)
    .reduce((sum, group) => (sum << 16n) + BigInt(group), 0n)
}

/** Raises INVALID_ARGUMENT unless the text is an address in a /64 that is not link-local. */
export function checkIpv6Gateway(text: string): string {
  const parts = split(text)
  if (parts?.length === 64 && parts.groups[0]! < 0xfe80) return text
  throw usageError(`"${text}" is not a global or unique local address such as 2001:db8::1/64`)
}

/** Raises INVALID_ARGUMENT unless the text is a prefix that holds at least one /64. */
export function checkIpv6Range(text: string): string {
  const { groups = [], length = 0 } = split(text) ?? {}
  const isPrefix =
    length >= 16 &&
    length <= 64 &&
    groups.slice(4).every((group) => group === 0) &&
    upperHalf(text) % 2n ** BigInt(64 - length) === 0n
  if (isPrefix) return text
  throw usageError(`"${text}" is not a prefix from /16 to /64, such as 2001:db8:100::/48`)
}

/** Whether a routed range contains the gateway's /64. */
export function containsGateway(range: string, gateway: string): boolean {
  const hostBits = BigInt(64 - split(range)!.length)
  return upperHalf(range) >> hostBits === upperHalf(gateway) >> hostBits
}

/** The subnet of a gateway. Its low addresses are left to servers, which often have those. */
export function ipv6UplinkSubnet(gateway: string): {
  readonly cidr: string
  readonly gateway: string
  readonly excludedRanges: string[]
} {
  const prefix = split(gateway)!
    .groups.slice(0, 4)
    .map((group) => group.toString(16))
    .join(':')

  return {
    cidr: `${prefix}::/64`,
    gateway: gateway.replace(/\/.*/, ''),
    excludedRanges: [`${prefix}::-${prefix}:6b65::`],
  }
}
