/** Lists the IP addresses of the node's interfaces, which sysfs does not expose. */
import { networkInterfaces } from 'node:os'
import { cidrsOf, parseSubnetOf } from '@keelson/shared/ip'

/** The addresses of one link. */
export interface LinkAddresses {
  readonly ipAddresses: readonly string[]
  readonly ipSubnets: readonly string[]
}

/** By the names of links; those that only count on the link, and "lo", are left out. */
export function linkAddresses(): ReadonlyMap<string, LinkAddresses> {
  return new Map(
    Object.entries(networkInterfaces()).flatMap(([name, known = []]) => {
      const own = known.filter(({ address, internal }) => !internal && !/^fe80:/i.test(address))
      const ipAddresses = own.map(({ address }) => address).sort()
      const subnets = own.flatMap(({ cidr }) => parseSubnetOf(cidr ?? '') ?? []).flatMap(cidrsOf)
      const ipSubnets = [...new Set(subnets)].sort()
      return own.length > 0 ? [[name, { ipAddresses, ipSubnets }] as const] : []
    }),
  )
}
