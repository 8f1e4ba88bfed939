/** Tests whether a CIDR contains an address or another CIDR. */
import { BlockList, isIPv6 } from 'node:net'

/** Whether a CIDR contains an address or a whole other CIDR; false if either is invalid. */
export function cidrContains(cidr: string, inner: string): boolean {
  const [network = '', length] = cidr.split('/')
  const [address = '', innerLength = length] = inner.split('/')
  const family = isIPv6(network) ? 'ipv6' : 'ipv4'
  const range = new BlockList()
  try {
    range.addSubnet(network, Number(length), family)
  } catch {
    return false
  }

  return Number(length) <= Number(innerLength) && range.check(address, family)
}
