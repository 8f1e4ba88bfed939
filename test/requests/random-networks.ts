/** Random specs of networks, routers, load balancers, security groups and bridges. */
import type { Draw } from './draw.ts'

const SELECTORS = ['', 'app=a', 'app=b']

function subnet({ chance, list, maybe, pick }: Draw, prefix: string): object {
  const isIpv6 = prefix.includes(':')
  const cidr = `${prefix}0/${isIpv6 ? 64 : pick([24, 24, 28])}`
  return {
    cidr,
    gateway: chance(0.8)
      ? `${prefix}1`
      : pick(['', '', `${prefix}0`, `${prefix}3`, `${prefix}255`]),
    ...maybe(0.1, () => ({ excludedRanges: [`${prefix}2-${prefix}6`] })),
    ...maybe(0.3, () => ({
      dhcp: {
        leaseSeconds: chance(0.8) ? 0 : pick([30, 60, 2 ** 31, 2 ** 32 - 1]),
        dnsServers: list(1, 64, (index) => `${prefix}${index}`),
        searchDomains: list(1, 64, (index) => `zone${index}.example`),
        routes: list(1, 64, () => ({
          destination: cidr,
          nextHop: `${prefix}1${chance(0.05) ? '%eth0' : ''}`,
        })),
      },
    })),
  }
}

/** An update mostly keeps the network's type and prefixes. */
export function networkSpec(draw: Draw, name: string): object {
  const { chance, maybe, pick, state, tenant } = draw
  const before = chance(0.9) ? state.table('network').get(name)?.spec : undefined
  const isExternal = before ? before.kind !== 'Geneve' : chance(tenant === '' ? 0.5 : 0.05)
  const number = pick([...'0123456789'])
  const prefixes =
    before?.subnets.map(({ cidr }) => cidr.replace(/0?\/\d+$/, '')) ??
    [`10.${number}.0.`, `fd00:${number}::`].filter((_, index) => chance(index === 0 ? 0.9 : 0.3))

  return {
    subnets: prefixes.map((prefix) => subnet(draw, prefix)),
    sharedWithChildren: chance(0.7),
    isolatePorts: chance(0.1),
    allowSpoofing: chance(0.05),
    metadata: chance(0.1),
    ...maybe(0.1, () => ({ mtuBytes: pick([1_280, 1_442, 1_500, 9_216]) })),
    ...(isExternal && {
      kind: `NETWORK_KIND_${before?.kind.toUpperCase() ?? pick(['FLAT', 'VLAN'])}`,
      physicalNetwork: 'public',
      ...maybe(0.3, () => ({
        bridgeMappings: [
          { bridge: pick(['br-ex', 'br-ex', 'missing', 'a,b']), nodeSelector: pick(['', 'app=a']) },
        ],
      })),
    }),
  }
}

/** An update mostly keeps the router's networks. */
export function routerSpec(
  { address, chance, existing, list, maybe, pick, state }: Draw,
  name: string,
): object {
  const before = chance(0.7) ? state.table('router').get(name)?.spec.networks : undefined
  const networks = before ?? [existing('network'), ...list(1, 63, () => existing('network'))]
  const external = [...state.table('network').values()].filter(({ spec }) => spec.kind !== 'Geneve')
  const network = pick(external)?.meta.name ?? existing('network')
  const ports = networks.flatMap((one) => [...state.plugged.of(one).ports.values()])
  return {
    networks,
    peers: list(2, 16, () => existing('router')),
    ...maybe(0.6, () => ({
      exit: {
        network,
        keepSources: chance(0.05),
        floatingAddresses: list(2, 200, () => ({
          virtualMachine: pick(ports)?.machine ?? existing('virtualMachine'),
          address: chance(0.2) ? address(network) : '',
        })),
      },
    })),
  }
}

/** An update keeps the network. */
export function floatingIpSpec(
  { address, chance, existing, pick, state }: Draw,
  name: string,
): object {
  const external = [...state.table('network').values()].filter(({ spec }) => spec.kind !== 'Geneve')
  const network =
    state.table('floatingIp').get(name)?.spec.network ?? pick(external)?.meta.name ?? ''

  return {
    network,
    address: chance(0.2) ? address(network) : '',
    virtualMachine: chance(0.6) ? existing('virtualMachine') : '',
  }
}

/** An update keeps the router and the network, which cannot change. */
export function balancerSpec(
  { address, chance, existing, list, pick, state }: Draw,
  name: string,
): object {
  const before = state.table('loadBalancer').get(name)?.spec
  const router = before?.router ?? existing('router')
  const { exit, networks = [] } = state.table('router').get(router)?.spec ?? {}
  const network = before?.network ?? pick(['', ...networks])
  return {
    router,
    network,
    address: chance(0.3) ? address(network || (exit?.network ?? '')) : '',
    machineSelector: pick(SELECTORS),
    unchecked: chance(0.3),
    ports: [65_535, ...list(1, 63, (index) => index + 1)].map((port) => ({
      port,
      protocol: `TRAFFIC_PROTOCOL_${pick(['TCP', 'UDP'])}`,
    })),
  }
}

/** All rules have the same peers, so that the largest group is drawn now and then. */
export function groupSpec({ chance, existing, list, pick }: Draw): object {
  const odd = ['::/0', 'FD00::/8', 'fe80::%eth0/64', '10.0.0.0/008', '::ffff:10.0.0.0/120']
  const cidrs = chance(0.1) ? [pick(odd)] : list(2, 64, (index) => `10.${index}.0.0/24`)
  const groups = list(1, 64, () => existing('securityGroup'))
  return {
    machineSelector: pick(SELECTORS),
    rules: list(3, 64, () => ({
      direction: `TRAFFIC_DIRECTION_${pick(['INGRESS', 'EGRESS'])}`,
      protocol: 'TRAFFIC_PROTOCOL_TCP',
      fromPort: pick([0, 80, 65_535]),
      cidrs,
      groups,
    })),
  }
}

/** Some ports have the name of their bridge, or one that Linux refuses. */
export function bridgeSpec({ existing, list, maybe, pick }: Draw): object {
  return {
    node: existing('node'),
    ports: list(1, 64, () => pick(['eth1', 'eth2', 'br0', '..', 'constructor'])),
    ...maybe(0.2, () => ({ bonds: [{ name: pick(['bond0', 'br0']), links: ['eth2', 'eth3'] }] })),
  }
}
