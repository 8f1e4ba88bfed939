/** Builds the desired state of routers, and finds the nodes that need each network or router. */

import { parseCidrRange } from '@keelson/shared/ip'
import type {
  NatGatewaySpec,
  PresentItem,
  RouterInterfaceSpec,
  RouterSpec,
} from '@keelson/shared/node-items'
import { bridgeTo } from '../../../placement/index.ts'
import { type StateView, tunnelAddressOf } from '../../../state/index.ts'
import type { AssignedResource } from '../../common/assignment.ts'
import { ownValue } from '../../common/own-value.ts'
import { desiredLoadBalancers } from './load-balancers.ts'
import { natMappings } from './nat.ts'
import type { NetworkRecord, RouterRecord } from './records.ts'
import { resolvedRoutes } from './static-routes.ts'
import { ipv6SubnetOf } from './subnets.ts'
import { routedPrefixes } from './upstream-routes.ts'

/** Ports have lower numbers. */
const EXIT_PORT = 0xff_ff

/**
 * The nodes that need a network or router. Routing is distributed, so a node with one of a router's
 * networks gets all of them, and those of its peers. The gateway node is included once there is any
 * other.
 */
export function nodesNeeding(
  state: StateView,
  { kind, name }: AssignedResource,
): readonly string[] {
  const routerName = kind === 'router' ? name : state.plugged.of(name).router
  if (routerName === '') return state.plugged.of(name).nodes

  const router = state.table('router').get(routerName)
  if (!router || router.meta.deletionRequestedAt !== undefined) {
    return kind === 'router' ? [] : state.plugged.of(name).nodes
  }

  const peers = (router.status.connectedPeers ?? []).flatMap(
    (peer) => state.table('router').get(peer)?.spec.networks ?? [],
  )

  const networks = [...router.spec.networks, ...peers]
  const nodes = new Set(networks.flatMap((one) => state.plugged.of(one).nodes))
  if (nodes.size > 0 && router.status.exitNode !== '') nodes.add(router.status.exitNode)
  return [...nodes].sort()
}

/** The desired state of a router on a node. */
export function routerItem(
  state: StateView,
  router: RouterRecord,
  node: string,
): PresentItem<'router'> {
  const { key, meta, ports, probes, spec } = router
  const interfaces = spec.networks.flatMap((name): RouterInterfaceSpec | [] => {
    const network = state.table('network').get(name)
    const port = ownValue(ports, name)
    if (!network || port === undefined) return []

    const addresses = network.spec.subnets.flatMap(withLength)
    const probeAddresses = ownValue(probes, name)
    return {
      network: network.meta.uid,
      key: port,
      macAddress: macOf(key, port),
      addresses,
      probeAddresses,
    }
  })

  const exit = exitOf(state, router)
  const balancers = desiredLoadBalancers(state, router, node)
  const peers = (router.status.connectedPeers ?? []).flatMap(
    (peer) => state.table('router').get(peer)?.meta.uid ?? [],
  )

  const routes = resolvedRoutes({ get: (kind, id) => state.table(kind).get(id) }, router)

  const wanted: RouterSpec = {
    name: meta.name,
    key,
    node,
    interfaces,
    exit,
    balancers: balancers.length > 0 ? balancers : undefined,
    peers: peers.length > 0 ? peers : undefined,
    routes: routes.length > 0 ? routes : undefined,
  }

  return { kind: 'router', uid: meta.uid, intent: 'Present', spec: wanted }
}

function exitOf(state: StateView, router: RouterRecord): NatGatewaySpec | undefined {
  const { joinKey, key, spec, status } = router
  const { exitAddress, exitIpv6Address, exitNode } = status
  const network = spec.exit && state.table('network').get(spec.exit.network)
  const node = state.nodes.get(exitNode)
  const bridge = network && node && bridgeTo(network.spec, node.meta.labels)
  if (!spec.exit || !network || bridge === undefined) return undefined

  const subnet = externalSubnet(network)
  // Earlier releases let the external network lose its gateway; internal routing still works.
  if (!subnet) return undefined

  const addresses = [`${exitAddress}/${lengthOf(subnet.cidr)}`]
  const nextHops = [subnet.gateway]
  const ipv6Subnet = ipv6SubnetOf(network.spec)
  if (ipv6Subnet && exitIpv6Address !== undefined) {
    addresses.push(`${exitIpv6Address}/${lengthOf(ipv6Subnet.cidr)}`)
    nextHops.push(ipv6Subnet.gateway)
  }

  const isFiltered = network.spec.routedRanges !== undefined || spec.routes !== undefined
  return {
    node: exitNode,
    tunnelAddress: tunnelAddressOf(node),
    joinKey,
    physical: { bridge, vlanId: network.status.vlanId },
    macAddress: macOf(key, EXIT_PORT),
    addresses,
    nextHops,
    snat: !spec.exit.keepSources,
    floating: natMappings(state, router).map(({ inside, outside }) => ({ outside, inside })),
    allowedRanges: isFiltered ? allowedRanges(state, router) : undefined,
  }
}

/**
 * Tenants choose their subnets and routes freely, so those may leave only where SNAT hides them or
 * an administrator has turned it off. IPv6 leaves only from allocated prefixes.
 */
function allowedRanges(state: StateView, router: RouterRecord): readonly string[] {
  const { exit, networks, routes = [] } = router.spec
  const subnets = networks.flatMap((name) => state.table('network').get(name)?.spec.subnets ?? [])
  const behindVms = exit?.keepSources ? [] : routes.map(({ destination }) => destination)
  const ipv4 = [...subnets.map(({ cidr }) => cidr), ...behindVms].filter(
    (cidr) => !cidr.includes(':'),
  )

  return [...ipv4, ...routedPrefixes(state, router)]
}

/** The external network's IPv4 subnet that has a gateway. */
export function externalSubnet({ spec }: Pick<NetworkRecord, 'spec'>) {
  return spec.subnets.find(
    ({ cidr, gateway }) => gateway !== '' && parseCidrRange(cidr)?.family === 4,
  )
}

const lengthOf = (cidr: string) => cidr.slice(cidr.indexOf('/') + 1)

function withLength({ cidr, gateway }: NetworkRecord['spec']['subnets'][number]): string[] {
  return gateway === '' ? [] : [`${gateway}/${lengthOf(cidr)}`]
}

/** A locally administered MAC address that no VM gets; the same on every node. */
function macOf(router: number, port: number): string {
  const digits = `06${router.toString(16).padStart(6, '0')}${port.toString(16).padStart(4, '0')}`
  return digits.match(/../g)!.join(':')
}
