/** Lists the IP addresses of the node's interfaces, which sysfs does not expose. */
import { networkInterfaces } from 'node:os'

/** By the names of links; those that only count on the link, and "lo", are left out. */
export function linkAddresses(): ReadonlyMap<string, readonly string[]> {
  return new Map(
    Object.entries(networkInterfaces()).flatMap(([name, known = []]) => {
      const own = known.filter(({ address, internal }) => !internal && !/^fe80:/i.test(address))
      return own.length > 0 ? [[name, own.map(({ address }) => address).sort()] as const] : []
    }),
  )
}
