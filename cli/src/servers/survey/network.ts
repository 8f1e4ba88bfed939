/** Surveys a server's interfaces, routes and ports, and the coordinators that it reaches. */
import { isIPv4 } from 'node:net'
import type { SurveySection } from './survey-host.ts'

/** A network interface. */
export interface LinkFacts {
  readonly name: string
  readonly mtuBytes: number
  /** Global IPv4 addresses with their prefix lengths. */
  readonly addresses: readonly string[]
  /** The addresses that come from DHCP, without prefix lengths. */
  readonly leased: readonly string[]
}

/** An IPv4 route, as `ip -j route` prints it. */
export interface RouteFacts {
  readonly dst: string
  readonly dev?: string
  readonly gateway?: string
}

/** A server's network. */
export interface NetworkFacts {
  readonly runsOvn: boolean
  /** Such as "tcp/22". */
  readonly listening: readonly string[]
  readonly links: readonly LinkFacts[]
  readonly routes: readonly RouteFacts[]
  readonly dns: readonly string[]
  /** The coordinators to which it cannot connect. */
  readonly unreachable: readonly string[]
}

interface IpLink {
  readonly ifname: string
  readonly mtu: number
  readonly addr_info: readonly { local: string; prefixlen: number; scope: string; dynamic?: true }[]
}

const SCRIPT = `
  ! systemctl -q is-active ovn-controller ovn-northd || say ovn yes
  ss -Hlntu | while read -r protocol _ _ _ address _; do say listening "$protocol $address"; done
  say links "$(ip -j address)"
  say routes "$(ip -j -4 route)"
  cat /etc/resolv.conf /run/systemd/resolve/resolv.conf |
    while read -r key value _; do [ "$key" != nameserver ] || say dns "$value"; done`

/** `coordinators` have the form "host:port", and must have passed `checkServer`. */
export function networkSection(coordinators: readonly string[]): SurveySection<NetworkFacts> {
  return {
    script: [SCRIPT, ...coordinators.map(connectionTest)].join('\n'),

    parse: ({ all, has, one }) => ({
      runsOvn: has('ovn'),
      listening: [...new Set(all('listening').map((socket) => socket.replace(/ .*:/, '/')))],
      links: (JSON.parse(one('links') || '[]') as IpLink[]).map(linkOf),
      routes: JSON.parse(one('routes') || '[]'),
      dns: [...new Set(all('dns'))].filter((ip) => isIPv4(ip) && !/^(127|169\.254)\./.test(ip)),
      unreachable: all('unreachable'),
    }),
  }
}

function connectionTest(endpoint: string): string {
  const path = endpoint.replace(/:(\d+)$/, '/$1').replace(/[[\]]/g, '')
  return `timeout 5 bash -c '</dev/tcp/${path}' || say unreachable '${endpoint}'`
}

function linkOf(link: IpLink): LinkFacts {
  const addresses = link.addr_info
    .filter(({ local, scope }) => isIPv4(local) && scope === 'global')
    .map(({ local, prefixlen }) => `${local}/${prefixlen}`)

  const leased = link.addr_info.filter(({ dynamic }) => dynamic).map(({ local }) => local)
  return { name: link.ifname, mtuBytes: link.mtu, addresses, leased }
}
