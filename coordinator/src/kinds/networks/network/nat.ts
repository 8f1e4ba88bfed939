/** Maps floating IPs to VM addresses, for both reserved floating IPs and the entries of routers. */

import { parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type { StateView } from '../../../state/index.ts'
import type { RouterRecord } from './records.ts'

/** A one-to-one NAT rule of a gateway. */
export interface NatMapping {
  readonly virtualMachine: string
  readonly outside: string
  readonly inside: string
}

/** How a VM reaches an external network. */
export interface ExternalRoute {
  readonly router: RouterRecord
  /** The VM's IPv4 address behind the router. */
  readonly inside: string
}

/** Only the first interface with a route counts, so no two gateways answer for one floating IP. */
export function routeToExternal(
  state: StateView,
  vm: string,
  external: string,
): ExternalRoute | undefined {
  for (const { network } of state.virtualMachines.get(vm)?.status.interfaces ?? []) {
    const router = state.table('router').get(state.plugged.of(network).router)
    if (router?.spec.exit?.network !== external) continue

    const hasGateway = state
      .table('network')
      .get(network)
      ?.spec.subnets.some(
        ({ cidr, gateway }) => gateway !== '' && parseCidrRange(cidr)?.family === 4,
      )

    const inside = vmAddressIn(state, [network], vm)
    if (hasGateway && inside !== undefined) return { router, inside }
  }

  return undefined
}

/** All floating IPs that a router forwards. */
export function natMappings(state: StateView, router: RouterRecord): readonly NatMapping[] {
  const entries = router.status.floatingAddresses.flatMap(({ address, virtualMachine }) => {
    const inside = vmAddressIn(state, router.spec.networks, virtualMachine)
    return inside === undefined ? [] : { virtualMachine, outside: address, inside }
  })

  return [...entries, ...reservedMappings(state, router)]
}

function reservedMappings(state: StateView, { meta, spec }: RouterRecord): readonly NatMapping[] {
  const external = spec.exit?.network ?? ''
  const { floatingIps } = state.plugged.of(external)
  if (floatingIps.size === 0) return []

  const ports = spec.networks.flatMap((network) => [...state.plugged.of(network).ports.values()])
  return [...new Set(ports.map(({ machine }) => machine))].flatMap((virtualMachine) => {
    const outside = floatingIps.get(virtualMachine)
    if (outside === undefined) return []

    const route = routeToExternal(state, virtualMachine, external)
    return route?.router.meta.name === meta.name
      ? { virtualMachine, outside, inside: route.inside }
      : []
  })
}

/** The first IPv4 address that a VM has in one of the networks. */
export function vmAddressIn(
  state: StateView,
  networks: readonly string[],
  vm: string,
): string | undefined {
  const { interfaces = [] } = state.virtualMachines.get(vm)?.status ?? {}
  return interfaces
    .filter(({ network, portKey }) => portKey !== undefined && networks.includes(network))
    .flatMap(({ ipAddresses }) => ipAddresses)
    .find((address) => parseIpAddress(address)?.family === 4)
}
