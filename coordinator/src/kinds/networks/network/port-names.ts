/** The names of a network's ports, from which nodes answer DNS and metadata requests. */
import { flatName, localName, scopeOf } from '@keelson/shared/model'

interface Port {
  readonly key: number
  readonly machine: string
  readonly interface: string
}

interface PortNames {
  readonly name: string
  readonly hostnames?: readonly string[]
}

/**
 * Returns the function that names one of these ports. The VM "shop/web" is "web.shop" in DNS, and
 * also "web" unless a namesake has a cluster-wide ID or was attached earlier.
 */
export function portNamer(ports: readonly Port[], hasMetadata: boolean): (port: Port) => PortNames {
  const holders = new Map<string, string>()
  for (const { machine } of ports.toSorted((a, b) => a.key - b.key))
    if (scopeOf(machine) === '' || !holders.has(localName(machine)))
      holders.set(localName(machine), machine)
  return ({ interface: nic, machine }) => {
    const [tenant, local] = [scopeOf(machine), localName(machine)]
    if (tenant === '') return { name: `${machine}/${nic}` }
    const hostnames = [...(holders.get(local) === machine ? [local] : []), `${local}.${tenant}`]
    // Agents of 0.2.0 take the DNS name from `name`. The metadata service finds the VM's user data
    // by it, and there it must be unique on the node.
    return { name: `${hasMetadata ? flatName(machine) : hostnames[0]}/${nic}`, hostnames }
  }
}
