/** The names of a network's ports, from which nodes answer DNS and metadata requests. */
import { flatName, localName, scopeOf } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { NetworkRecord } from './records.ts'

interface Port {
  readonly id: string
  readonly tenant: string
  readonly key: number
  readonly machine: string
  readonly interface: string
}

interface PortNames {
  readonly name: string
  readonly hostnames?: readonly string[]
}

/** Whether only the port's own tenant may resolve its names. */
function isPrivate({ meta, spec }: NetworkRecord, { tenant }: Port): boolean {
  if (spec.domain === undefined || spec.shareNames) return false
  return tenant !== '' && tenant !== meta.tenant
}

/**
 * The search domain in which a tenant finds its VMs on another's network. OVN gives all ports of a
 * network the same DNS answers, so the domain is part of a random UID that others cannot read.
 */
export function privateDomainOf(
  state: StateView,
  network: NetworkRecord,
  port: Port,
): string | undefined {
  if (!isPrivate(network, port)) return undefined

  const secret = state.table('tenant').get(port.tenant)?.meta.uid ?? port.id
  return `n${network.key}-${secret.replaceAll('-', '').slice(0, 16)}.internal`
}

/**
 * Returns the function that names one of these ports. The VM "shop/web" is "web.shop" in DNS, and
 * also "web" unless a namesake has a cluster-wide ID or was attached earlier. A private name never
 * displaces a published one.
 */
export function portNamer(
  ports: readonly Port[],
  network: NetworkRecord,
): (port: Port) => PortNames {
  const published = ports.filter((port) => !isPrivate(network, port))
  const holders = new Map([...holdersAmong(ports), ...holdersAmong(published)])

  return ({ interface: nic, machine }) => {
    const [tenant, local] = [scopeOf(machine), localName(machine)]
    if (tenant === '') return { name: `${machine}/${nic}` }

    const hostnames = [...(holders.get(local) === machine ? [local] : []), `${local}.${tenant}`]

    // `name` is part of the stored checksum of each network. The metadata service finds the VM's
    // user data by it, and there it must be unique on the node.
    return { name: `${network.spec.metadata ? flatName(machine) : hostnames[0]}/${nic}`, hostnames }
  }
}

/** The VM that gets each short name. */
function holdersAmong(ports: readonly Port[]): ReadonlyMap<string, string> {
  const holders = new Map<string, string>()
  for (const { machine } of ports.toSorted((a, b) => a.key - b.key)) {
    if (scopeOf(machine) === '' || !holders.has(localName(machine))) {
      holders.set(localName(machine), machine)
    }
  }

  return holders
}
