/** Traces packets from a VM to a destination, and explains what forwards or drops them. */

import { canonicalIpAddress, overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type { SecurityGroup, SecurityRule, TraceStep } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { describeClosed } from '../../common/closed-vms.ts'
import { findVm, isOnline } from '../../common/lookup.ts'
import { routedNetworks } from './routed-networks.ts'
import { isInRoutedRange, networksWithPrefixFrom } from './routed-ranges.ts'
import { selectsPort } from './security-groups.ts'
import { isConfined, stopsConnection, tenantEgress } from './tenant-egress.ts'
import { type Trace, type TracedPackets, traceLoadBalancer } from './trace-load-balancer.ts'
import {
  afterDnat,
  afterSnat,
  afterStaticRoute,
  findExternalNetwork,
  findPort,
  prefixSource,
  routeStep,
  type TraceEndpoint,
  unassignedStep,
} from './trace-route.ts'

type Packet = Pick<TracedPackets, 'protocol' | 'port'>

/** Follows packets. Raises NOT_FOUND for a VM that is not there. */
export function tracePackets(state: StateView, { from, port, protocol, to }: TracedPackets): Trace {
  const packet = { port, protocol }
  const sources = endsOf(state, from)
  const near = sources.flatMap(({ network }) => routersNear(state, network))
  const balanced =
    parseIpAddress(to) &&
    traceLoadBalancer(state, near, { from, ...packet, to: canonicalIpAddress(to) }, (forwarded) =>
      tracePackets(state, forwarded),
    )
  if (balanced) return balanced

  const targets = parseIpAddress(to)
    ? endsAt(state, sources, canonicalIpAddress(to))
    : endsOf(state, to)
  if (sources.length === 0) {
    return stopped(`vm/${from}`, 'the VM is not attached to a Keelson network')
  }

  if (targets.length === 0) {
    return stopped(`vm/${to}`, 'the VM is not attached to a Keelson network')
  }

  const ways = sources.flatMap((source) =>
    targets
      .filter((target) => source.address.includes(':') === target.address.includes(':'))
      .map((target) => follow(state, source, target, packet)),
  )

  // Users trace because traffic does not arrive, so the path that gets farthest is the most useful.
  const [best] = ways.sort(
    (a, b) => Number(b.arrives) - Number(a.arrives) || b.steps.length - a.steps.length,
  )

  return best ?? stopped(`vm/${from}`, `the VM has no address in the same IP family as ${to}`)
}

function stopped(subject: string, message: string): Trace {
  return { arrives: false, steps: [{ subject, passes: false, message }] }
}

/** The router of a network, and its peers. */
function routersNear(state: StateView, network: string): readonly string[] {
  const router = state.table('router').get(state.plugged.of(network).router)
  return router ? [router.meta.name, ...(router.status.connectedPeers ?? [])] : []
}

function endsOf(state: StateView, vm: string): readonly TraceEndpoint[] {
  return findVm(state, vm).status.interfaces.flatMap(({ ipAddresses, network, portKey }) => {
    const port = state.plugged.of(network).ports.get(portKey ?? 0)
    return port ? ipAddresses.map((address) => ({ network, address, port })) : []
  })
}

/** Who has an address in the networks that the sources reach; else it is outside of them. */
function endsAt(
  state: StateView,
  sources: readonly TraceEndpoint[],
  address: string,
): readonly TraceEndpoint[] {
  const near = new Set(sources.flatMap(({ network }) => routedNetworks(state, network)))
  for (const { network } of sources) near.add(findExternalNetwork(state, network) ?? network)
  const owner = findPort(state, near, address)
  if (owner) return [owner]

  const range = parseIpAddress(address)!
  const inside = [...near].find((name) =>
    (state.table('network').get(name)?.spec.subnets ?? []).some(({ cidr }) =>
      overlaps(parseCidrRange(cidr)!, range),
    ),
  )
  if (inside !== undefined) return [{ network: inside, address }]

  const external = [...near].find((name) =>
    isInRoutedRange(state.table('network').get(name)!.spec, address),
  )
  if (external === undefined) return [{ network: '', address }]

  const routed = networksWithPrefixFrom(state, external).map(({ meta }) => meta.name)
  return [findPort(state, routed, address) ?? { network: external, address }]
}

function follow(state: StateView, from: TraceEndpoint, to: TraceEndpoint, packet: Packet): Trace {
  // A static route leads the packet to a forwarding VM, and a floating IP to the VM behind it. Only
  // the route changes where the packet is routed: a floating IP is translated when it arrives.
  const staticRoute = afterStaticRoute(state, from, to)
  const redirect = staticRoute ?? afterDnat(state, to)
  const nextHop = staticRoute?.end ?? to
  const receiver = redirect?.end ?? to

  // The receiver sees the sender's own address, unless the packet leaves through the router's NAT.
  const isRouted = routedNetworks(state, from.network).includes(nextHop.network)
  const source = isRouted ? from : afterSnat(state, from)
  const checks = [
    () => nodeStep(state, from),
    () => groupStep(state, from, to, packet, 'Egress'),
    () => (staticRoute ? undefined : lanStep(state, from, to, packet)),
    () => routeStep(state, from, nextHop),
    () => redirect?.step ?? unassignedStep(state, to),
    () => nodeStep(state, receiver),
    () =>
      groupStep(state, receiver, source, packet, 'Ingress') ?? publicStep(state, receiver, source),
  ]

  const steps: TraceStep[] = []
  for (const check of checks) {
    const step = check()
    if (step) steps.push(step)
    if (step?.passes === false) return { arrives: false, steps }
  }

  return { arrives: true, steps }
}

/** Stops a tenant's connections to the servers' own network. */
function lanStep(
  state: StateView,
  from: TraceEndpoint,
  to: TraceEndpoint,
  { port, protocol }: Packet,
): TraceStep | undefined {
  const egress = isConfined(from.port?.tenant ?? '') ? tenantEgress(state) : undefined
  const isOnWire = state.table('network').get(from.network)!.spec.kind !== 'Geneve'
  const isInside = isOnWire
    ? to.port !== undefined && to.network === from.network
    : !findExternalNetwork(state, from.network) ||
      state.table('network').get(to.network)?.spec.kind === 'Geneve'

  const hasPort = protocol === 'Tcp' || protocol === 'Udp'
  if (!egress || isInside || !stopsConnection(egress, to.address, hasPort ? port : 0)) {
    return undefined
  }

  const message = `tenants do not reach private addresses or the nodes' subnets; an administrator can add ${to.address} to the setting network.tenant-lan-access`
  return { subject: `vm/${from.port!.machine}`, passes: false, message }
}

/** Stops connections from outside to the routed IPv6 address of a VM that is in no group. */
function publicStep(
  state: StateView,
  to: TraceEndpoint,
  from: TraceEndpoint,
): TraceStep | undefined {
  if (!to.port || prefixSource(state, to) === undefined) return undefined
  if (routedNetworks(state, to.network).includes(from.network)) return undefined

  const message = 'it accepts IPv6 connections from outside only if a security group allows them'
  return { subject: `vm/${to.port.machine}`, passes: false, message }
}

/** Whether an endpoint's node has its network. */
function nodeStep(state: StateView, { network, port }: TraceEndpoint): TraceStep | undefined {
  if (!port) return undefined

  const { machine, node } = port
  if (node === '') {
    return { subject: `vm/${machine}`, passes: false, message: 'the VM is not placed on a node' }
  }

  const subject = `node/${node}`
  if (!isOnline(state, node)) return { subject, passes: false, message: 'the node is offline' }

  const said = state
    .table('hostItem')
    .get(assignmentRecordId(node, { kind: 'network', name: network }))

  const passes = said?.phase === 'Ready'
  const why = said?.message || 'not yet'
  const message = passes
    ? `${machine} is attached to "${network}"`
    : `has not set up network "${network}": ${why}`

  return { subject, passes, message }
}

/** What the security groups of one end say of the other. */
function groupStep(
  state: StateView,
  { network, port }: TraceEndpoint,
  other: TraceEndpoint,
  packet: Packet,
  direction: SecurityRule['direction'],
): TraceStep | undefined {
  if (!port) return undefined

  const groups = [...state.table('securityGroup').values()].filter((one) => selectsPort(one)(port))
  const rules = groups.flatMap(({ meta, spec }) =>
    spec.rules
      .filter((rule) => rule.direction === direction)
      .map((rule) => ({ group: meta.name, rule })),
  )

  if (groups.length === 0 && port.closed?.includes(direction)) {
    return { subject: `vm/${port.machine}`, passes: false, message: describeClosed(port.closed) }
  }

  const isOpen = groups.length === 0 || (direction === 'Egress' && rules.length === 0)
  if (isOpen) return undefined

  const isRouted = routedNetworks(state, network).includes(other.network)
  const peer = isRouted ? other : { network: other.network, address: other.address }
  const found = rules.find(({ rule }) => lets(state, rule, peer, packet, groups))
  const way = direction === 'Ingress' ? `into ${port.machine}` : `out of ${port.machine}`
  if (found) {
    return {
      subject: `security-group/${found.group}`,
      passes: true,
      message: `allows traffic ${way}`,
    }
  }

  const names = groups.map(({ meta }) => meta.name)
  const message = `no rule of ${names.join(', ')} allows traffic ${way}`
  return { subject: `security-group/${names[0]}`, passes: false, message }
}

function lets(
  state: StateView,
  { cidrs, fromPort, groups, protocol, toPort }: SecurityRule,
  { address, port }: TraceEndpoint,
  packet: Packet,
  [own]: readonly SecurityGroup[],
): boolean {
  if (protocol !== 'Any' && protocol !== packet.protocol) return false
  if (fromPort > 0 && (packet.port < fromPort || packet.port > (toPort || fromPort))) return false
  if (cidrs.length + groups.length === 0) return true

  const range = parseIpAddress(address)!
  if (cidrs.some((cidr) => overlaps(parseCidrRange(cidr)!, range))) return true
  return groups.some((name) => {
    const group = state.table('securityGroup').get(name)
    return port && group && group.meta.tenant === own?.meta.tenant && selectsPort(group)(port)
  })
}
