/** Checks of CIDRs for app templates. */
import { BlockList, type IPVersion, isIP } from 'node:net'

interface Range {
  readonly address: string
  readonly prefix: number
  readonly family: IPVersion
}

/** A bare address is a range of one. */
function parse(text: string): Range | undefined {
  const [, address = '', length] = /^([\da-f.:]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? []
  const version = isIP(address)
  const bits = version === 4 ? 32 : 128
  const prefix = Number(length ?? bits)
  if (version === 0 || prefix > bits) return undefined
  return { address, prefix, family: version === 4 ? 'ipv4' : 'ipv6' }
}

/** 4 or 6 for an address or a CIDR, and 0 for any other text. */
export function ipVersion(text: string): number {
  return isIP(parse(text)?.address ?? '')
}

/** Whether two CIDRs or addresses share an address. Invalid ones share none. */
export function cidrsOverlap(first: string, second: string): boolean {
  const [a, b] = [parse(first), parse(second)]
  if (!a || !b || a.family !== b.family) return false

  const wider = new BlockList()
  wider.addSubnet(a.address, Math.min(a.prefix, b.prefix), a.family)
  return wider.check(b.address, b.family)
}
