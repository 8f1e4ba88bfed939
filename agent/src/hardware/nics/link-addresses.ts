/** IP addresses of this host's links. The kernel has no file that tells them. */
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
