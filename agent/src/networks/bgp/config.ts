/** Renders BIRD's configuration. Pure. Only validated numbers, addresses and passwords enter it. */
import { isIP } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import { BGP_PASSWORD } from '@keelson/shared/model'
import type { BgpSpec } from '@keelson/shared/node-items'

/** BIRD always listens. Speakers open their sessions, and leave port 179 to other BGP daemons. */
const LISTEN_PORT = 6_179
/** Makes peers prefer other speakers to one whose routes may be outdated. */
const STALE_MED = 100
const FAMILIES = [4, 6] as const

/** The name of the BIRD protocol for the session with a peer. */
export function sessionName(address: string): string {
  return `peer_${address.replaceAll(/\W/g, '_')}`
}

/**
 * The configuration for one or more networks. `isCurrent` says whether the node is connected to a
 * coordinator. Raises INVALID_ARGUMENT for a password that BIRD cannot quote.
 */
export function renderConfig(networks: readonly BgpSpec[], isCurrent: boolean): string {
  const med = isCurrent ? 0 : STALE_MED
  const bfd = 'protocol bfd { interface "*" { interval 300 ms; multiplier 3; }; }'

  const lines = [
    '# Written by keelson-agent, which overwrites any change.',
    'log syslog name "keelson-bird" { warning, error, fatal, auth, remote };',
    `router id ${networks[0]!.routerId};`,
    'protocol device { scan time 10; }',
    ...(networks.some((network) => network.bfd) ? [bfd] : []),
    ...networks.flatMap((network) => [
      ...FAMILIES.flatMap((family) => routeLines(network, family)),
      ...network.peers.flatMap((peer) => sessionLines(network, peer, med)),
    ]),
  ]

  return `${lines.join('\n')}\n`
}

/** Each network has its own tables, so its peers learn no routes of another. */
function tableName({ key }: BgpSpec, family: 4 | 6): string {
  return `network_${key}_ipv${family}`
}

function routeLines(network: BgpSpec, family: 4 | 6): readonly string[] {
  const table = tableName(network, family)
  const routes = network.routes.filter(({ nextHop }) => isIP(nextHop) === family)

  return [
    `ipv${family} table ${table};`,
    `protocol static routes_${table} {`,
    `  ipv${family} { table ${table}; };`,
    // The speaker does not forward, so the route needs no destination of its own.
    ...routes.map(
      ({ destination, nextHop }) =>
        `  route ${destination} blackhole { bgp_next_hop = ${nextHop}; };`,
    ),
    '}',
  ]
}

function sessionLines(
  network: BgpSpec,
  peer: BgpSpec['peers'][number],
  med: number,
): readonly string[] {
  const { asn, bfd, multihop, password } = network
  if (password !== undefined && !BGP_PASSWORD.test(password)) {
    throw new KeelsonError('INVALID_ARGUMENT', 'the BGP password has unsupported characters')
  }

  const channel = `import none; export filter { bgp_med = ${med}; accept; }; next hop keep;`
  return [
    `protocol bgp ${sessionName(peer.address)} {`,
    `  local port ${LISTEN_PORT} as ${asn};`,
    `  neighbor ${peer.address} as ${peer.asn};`,
    multihop ? '  multihop;' : '  direct;',
    ...(password === undefined ? [] : [`  password "${password}";`]),
    ...(bfd ? ['  bfd on;'] : []),
    // The defaults wait up to five minutes, and the peer cannot open the session itself.
    '  connect delay time 1; connect retry time 10; error wait time 1, 15;',
    ...FAMILIES.map(
      (family) => `  ipv${family} { table ${tableName(network, family)}; ${channel} };`,
    ),
    '}',
  ]
}
