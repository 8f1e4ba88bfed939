/** Generates cloud-init's network configuration, as JSON, which is valid YAML. */
import ipaddr from 'ipaddr.js'

/** Longest name that Linux gives to a link. */
const LINK_CHARACTERS = 15

interface GuestInterface {
  readonly name: string
  readonly network: string
  readonly macAddress: string
  readonly ipAddresses: readonly string[]
  readonly portKey?: number | undefined
}

interface GuestSubnet {
  readonly cidr: string
  readonly dhcp?: object | undefined
  readonly gateway: string
}

/** What a guest needs to know of a Keelson network. */
export interface GuestNetworkSettings {
  readonly spec: { readonly subnets: readonly GuestSubnet[]; readonly slaac?: boolean | undefined }
  readonly status: { readonly mtuBytes: number }
}

/** The contents of the file `network-config`. */
export function buildNetworkConfig(
  interfaces: readonly GuestInterface[],
  networks: { get(name: string): GuestNetworkSettings | undefined },
): string {
  const ethernets = interfaces.map((one, index) => {
    const name = one.name.length > LINK_CHARACTERS ? `net${index}` : one.name
    return [name, ethernetOf(one, name, networks.get(one.network))]
  })

  return `${JSON.stringify({ version: 2, ethernets: Object.fromEntries(ethernets) }, null, 2)}\n`
}

/** The netplan settings of one interface. */
function ethernetOf(
  { ipAddresses, macAddress, portKey }: GuestInterface,
  name: string,
  network: GuestNetworkSettings | undefined,
): object {
  // Not every distribution finds an interface again that keeps the kernel's name.
  const link = { match: { macaddress: macAddress }, 'set-name': name }

  // The subnets of an unmanaged network are unknown, so DHCP is used.
  if (!network || portKey === undefined) return { ...link, dhcp4: true }

  const subnets = ipAddresses.flatMap((address) => {
    const subnet = network.spec.subnets.find(({ cidr }) => contains(cidr, address))
    return subnet ? [{ address, family: address.includes(':') ? 6 : 4, ...subnet }] : []
  })

  const fixed = subnets.filter(({ dhcp }) => !dhcp)
  const usesDhcp = (family: 4 | 6): boolean =>
    subnets.some((one) => one.dhcp && one.family === family)

  // cloud-init 22.4 turns a route to "::/0" into one to "::/64", so this sets gateways instead.
  const gateways = fixed.flatMap(({ family, gateway }) =>
    gateway === '' ? [] : [[`gateway${family}`, gateway]],
  )

  return {
    ...link,
    mtu: network.status.mtuBytes,
    dhcp4: usesDhcp(4),
    dhcp6: usesDhcp(6) && !network.spec.slaac,
    ...(fixed.length > 0 && {
      addresses: fixed.map(({ address, cidr }) => `${address}/${cidr.split('/')[1]}`),
    }),
    ...Object.fromEntries(gateways),
  }
}

function contains(cidr: string, address: string): boolean {
  const [first, prefixBits] = ipaddr.parseCIDR(cidr)
  const parsed = ipaddr.parse(address)
  return parsed.kind() === first.kind() && parsed.match(first, prefixBits)
}
