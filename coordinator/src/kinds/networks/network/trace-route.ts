/** Simulates the switching, routing and NAT between the two ends of a packet trace. */

import { contains, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type { TraceStep } from '@keelson/shared/model'
import type { Port, StateView } from '../../../state/index.ts'
import { gatewayFor, storedRecords } from './dependents.ts'
import { natMappings } from './nat.ts'
import type { RouterRecord } from './records.ts'
import { nextHopOf } from './static-routes.ts'
import { gatewayFailure, uplinkFailure } from './uplink.ts'

/** One end of a trace: the port of a VM, or only an address. */
export interface TraceEndpoint {
  /** Empty for an address outside all networks that the source can reach. */
  readonly network: string
  readonly address: string
  readonly port?: Port
}

function routerOf(state: StateView, network: string): RouterRecord | undefined {
  return state.table('router').get(state.plugged.of(network).router)
}

/** The external network of the router that a network is connected to. */
export function findExternalNetwork(state: StateView, network: string): string | undefined {
  return routerOf(state, network)?.spec.exit?.network
}

/** The source of packets after they have left through its router's NAT gateway. */
export function afterSnat(state: StateView, from: TraceEndpoint): TraceEndpoint {
  const router = routerOf(state, from.network)
  if (!router?.spec.exit) return from

  const { exit } = router.spec
  if (from.address.includes(':')) return { network: exit.network, address: from.address }

  const floating = natMappings(state, router).find(({ inside }) => inside === from.address)
  const address = floating?.outside ?? (exit.keepSources ? from.address : router.status.exitAddress)
  return { network: exit.network, address }
}

/** The VM behind a floating IP; undefined for any other destination. */
export function afterDnat(
  state: StateView,
  to: TraceEndpoint,
): { readonly step: TraceStep; readonly end: TraceEndpoint } | undefined {
  for (const router of state.table('router').values()) {
    const { meta, spec } = router
    if (spec.exit?.network !== to.network) continue

    const floating = natMappings(state, router).find(({ outside }) => outside === to.address)
    if (!floating) continue

    const end = findPort(state, spec.networks, floating.inside)
    const failure = gatewayFailure(state, router)
    const passes = end !== undefined && failure === undefined
    const message = `${passes ? 'forwards' : 'cannot forward'} floating IP ${to.address} to ${floating.virtualMachine}${failure ? `: ${failure}` : ''}`
    return { step: { subject: `router/${meta.name}`, passes, message }, end: end ?? to }
  }

  return undefined
}

/** The VM that a static route of the source's router leads to; undefined if no route matches. */
export function afterStaticRoute(
  state: StateView,
  from: TraceEndpoint,
  to: TraceEndpoint,
): { readonly step: TraceStep; readonly end: TraceEndpoint } | undefined {
  const router = routerOf(state, from.network)
  const route = router?.spec.routes?.find(({ destination }) =>
    contains(parseCidrRange(destination)!, parseIpAddress(to.address)!),
  )
  if (!router || !route) return undefined

  const nextHop = nextHopOf(storedRecords(state), router, route)
  const end = findPort(state, router.spec.networks, nextHop ?? '')
  const message = `routes ${route.destination} to ${route.virtualMachine}, which has to forward it`
  return end && { step: { subject: `router/${router.meta.name}`, passes: true, message }, end }
}

/** The VM port with this address in one of the networks. */
export function findPort(
  state: StateView,
  networks: Iterable<string>,
  address: string,
): TraceEndpoint | undefined {
  for (const network of networks) {
    for (const port of state.plugged.of(network).ports.values()) {
      if (port.ipAddresses.includes(address)) return { network, address, port }
    }
  }

  return undefined
}

/** How the networks of both ends are connected. */
export function routeStep(state: StateView, from: TraceEndpoint, to: TraceEndpoint): TraceStep {
  const { spec } = state.table('network').get(from.network)!
  const subject = `network/${from.network}`
  const brokenUplink = uplinkStep(state, from, to) ?? uplinkStep(state, to, from)
  if (brokenUplink) return brokenUplink

  if (from.network === to.network) {
    if (spec.isolatePorts && to.port) {
      return { subject, passes: false, message: 'its VMs are isolated from each other' }
    }

    return { subject, passes: true, message: `${from.address} to ${to.address}` }
  }

  const router = routerOf(state, from.network)
  const gateway = gatewayFor(spec, from.address)
  const leavesCluster =
    spec.kind !== 'Geneve' && state.table('network').get(to.network)?.spec.kind !== 'Geneve'
  if (leavesCluster && gateway !== '') {
    return { subject, passes: true, message: `through its external gateway ${gateway}` }
  }

  if (!router) {
    const target = to.network === '' ? to.address : `"${to.network}"`
    return { subject, passes: false, message: `no router connects it to ${target}` }
  }

  return missingGateway(state, from) ?? routerStep(state, router, from, to)
}

/** Stops packets that must cross the failed uplink of a VM on an external network. */
function uplinkStep(
  state: StateView,
  { network, port }: TraceEndpoint,
  other: TraceEndpoint,
): TraceStep | undefined {
  if (!port || (other.network === network && other.port?.node === port.node)) return undefined

  const message = uplinkFailure(state, network, port.node)
  return message ? { subject: `node/${port.node}`, passes: false, message } : undefined
}

function routerStep(
  state: StateView,
  router: RouterRecord,
  from: TraceEndpoint,
  to: TraceEndpoint,
): TraceStep {
  const { meta, spec, status } = router
  const subject = `router/${meta.name}`
  const next = state.plugged.of(to.network).router
  if (next === meta.name || status.connectedPeers?.includes(next)) {
    const message =
      next === meta.name ? `from "${from.network}" to "${to.network}"` : `over router "${next}"`

    return missingGateway(state, to) ?? { subject, passes: true, message }
  }

  const isPublicTarget = prefixSource(state, to) !== undefined
  if (state.table('network').get(to.network)?.spec.kind === 'Geneve' && !isPublicTarget) {
    return { subject, passes: false, message: `it is not attached to "${to.network}"` }
  }

  if (
    !spec.exit ||
    (from.address.includes(':') && prefixSource(state, from) !== spec.exit.network)
  ) {
    return { subject, passes: false, message: `it has no external route to ${to.address}` }
  }

  const failure = gatewayFailure(state, router)
  if (failure) return { subject, passes: false, message: failure }

  const message = `leaves through gateway node ${status.exitNode} as ${afterSnat(state, from).address}`
  return (isPublicTarget && closedEntry(state, to)) || { subject, passes: true, message }
}

/** The external network that an endpoint's IPv6 address is from; undefined for a private one. */
export function prefixSource(
  state: StateView,
  { address, network }: TraceEndpoint,
): string | undefined {
  return address.includes(':') ? state.table('network').get(network)?.spec.ipv6From : undefined
}

/** Stops packets to a routed prefix that no working gateway leads to. */
function closedEntry(state: StateView, to: TraceEndpoint): TraceStep | undefined {
  const router = routerOf(state, to.network)
  const external = prefixSource(state, to)
  const message =
    router && router.spec.exit?.network === external
      ? gatewayFailure(state, router)
      : `no router connects it to "${external}"`

  return message ? { subject: `network/${to.network}`, passes: false, message } : undefined
}

function missingGateway(
  state: StateView,
  { address, network }: TraceEndpoint,
): TraceStep | undefined {
  if (gatewayFor(state.table('network').get(network)?.spec, address) !== '') return undefined

  const message = `the subnet of ${address} has no gateway`
  return { subject: `network/${network}`, passes: false, message }
}

/** Stops packets to an address of an overlay network that neither a VM nor a router has. */
export function unassignedStep(state: StateView, to: TraceEndpoint): TraceStep | undefined {
  const spec = state.table('network').get(to.network)?.spec
  if (to.port || spec?.kind !== 'Geneve' || spec.allowSpoofing) return undefined
  if (routerOf(state, to.network) && gatewayFor(spec, to.address) === to.address) return undefined

  const message = `no VM or router has the address ${to.address}`
  return { subject: `network/${to.network}`, passes: false, message }
}
