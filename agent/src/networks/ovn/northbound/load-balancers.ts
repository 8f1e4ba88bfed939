/**
 * Builds the OVN northbound rows of load balancers. Each node balances its own guests' traffic, and
 * the gateway node balances external traffic.
 */
import { isIP, isIPv6 } from 'node:net'
import type { BalancedPortSpec, BalancerSpec } from '@keelson/shared/node-items'
import type { Router, RouterInterface } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { marksOf } from './ports.ts'

/** Three questions without an answer, and a guest gets nothing; two answers, and it does. */
const CHECK = { interval: '2', timeout: '2', failure_count: '3', success_count: '2' } as const

/** A router with its ways into networks. */
type Owner = Pick<Router, 'spec' | 'interfaces'>

/** A router's load balancers: a row per protocol, and one per health-checked port. */
export function balancerRows(router: Owner): readonly Row[] {
  return (router.spec.balancers ?? []).flatMap((balancer) =>
    (['Tcp', 'Udp'] as const).flatMap((protocol): readonly Row[] => {
      const ports = balancer.ports.filter((port) => port.protocol === protocol)
      if (ports.length === 0) return []

      const uid = markOf(balancer, protocol)
      const vips = Object.fromEntries(ports.map((port) => [frontOf(balancer, port), dealt(port)]))
      const checks = balancer.isChecked ? Object.keys(vips).map((vip) => checkRow(uid, vip)) : []
      const columns = {
        name: uid,
        protocol: [protocol.toLowerCase()],
        vips,
        ip_port_mappings: balancer.isChecked ? probesOf(router, ports) : {},
        // Rejects connections immediately if there is no backend.
        options: { reject: 'true' },
      }

      const links = { health_check: marksOf(checks) }
      return [{ table: 'Load_Balancer', uid, columns, links }, ...checks]
    }),
  )
}

/** Marks of a router's load balancers, or of those that `isMeant` chooses. */
export function balancerRowTags(
  { spec }: Pick<Router, 'spec'>,
  isMeant: (balancer: BalancerSpec) => boolean = () => true,
): readonly string[] {
  return (spec.balancers ?? []).filter(isMeant).flatMap((balancer) => {
    const protocols = new Set(balancer.ports.map(({ protocol }) => protocol))
    return [...protocols].map((protocol) => markOf(balancer, protocol))
  })
}

/**
 * Addresses of load balancers in a network, as a router's port there has them: it answers for them,
 * and what it is sent has been given to a guest by then.
 */
export function balancedAddresses(
  { spec }: Pick<Router, 'spec'>,
  network: string,
): readonly string[] {
  return (spec.balancers ?? [])
    .filter((balancer) => balancer.network === network)
    .map(({ address }) => `${address}/${isIPv6(address) ? 128 : 32}`)
}

/** An address and port as OVN writes them. */
export function formatEndpoint(address: string, port: unknown): string {
  return `${inBrackets(address)}:${port}`
}

function markOf({ uid }: BalancerSpec, protocol: string): string {
  return `${uid}/${protocol}`
}

function frontOf({ address }: BalancerSpec, { port }: BalancedPortSpec): string {
  return formatEndpoint(address, port)
}

function dealt({ targets }: BalancedPortSpec): string {
  return targets.join(',')
}

const inBrackets = (address: string) => (isIPv6(address) ? `[${address}]` : address)

function checkRow(balancer: string, vip: string): Row {
  const columns = { vip, options: CHECK }
  return { table: 'Load_Balancer_Health_Check', uid: `${balancer}/${vip}`, columns }
}

/**
 * Source addresses of health checks. Remote VMs are checked on their own node, but OVN omits any
 * backend that has no check configured.
 */
function probesOf(
  { interfaces }: Owner,
  ports: readonly BalancedPortSpec[],
): Readonly<Record<string, string>> {
  const asked = new Set(ports.flatMap(({ targets }) => targets.map(withoutPort)))
  return Object.fromEntries(interfaces.flatMap((one) => guestsOf(one, asked)))
}

function guestsOf({ network, spec }: RouterInterface, asked: ReadonlySet<string>) {
  return network.ports.flatMap(({ spec: port, uid }) =>
    port.addresses.flatMap((address) => {
      const from = spec.probeAddresses?.find((one) => isIP(one) === isIP(address))
      const own = inBrackets(address)
      return from && asked.has(own) ? [[own, `${uid}:${inBrackets(from)}`]] : []
    }),
  )
}

const withoutPort = (end: string) => end.slice(0, end.lastIndexOf(':'))
