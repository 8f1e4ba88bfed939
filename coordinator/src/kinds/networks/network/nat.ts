/** Maps floating IPs to VM addresses, for both reserved floating IPs and the entries of routers. */

import { parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type { FloatingIp } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import type { RouterRecord } from './records.ts'
import { reservedIpsBehind } from './reserved-ips.ts'

/** A one-to-one NAT rule of a gateway. */
export interface NatMapping {
  readonly virtualMachine: string
  readonly outside: string
  readonly inside: string
}

/** How a VM reaches an external network. */
export interface ExternalRoute {
  readonly router: RouterRecord
  readonly network: string
  /** The VM's IPv4 address behind the router. */
  readonly inside: string
}

/** Only one interface counts, so no two gateways answer for one floating IP. */
export function routeToExternal(
  state: StateView,
  { spec: { network: external, virtualMachine: vm }, status }: FloatingIp,
): ExternalRoute | undefined {
  for (const { network } of state.virtualMachines.get(vm)?.status.interfaces ?? []) {
    if (network !== (status.internalNetwork ?? network)) continue

    const router = state.table('router').get(state.plugged.of(network).router)
    if (router?.spec.exit?.network !== external) continue

    const hasGateway = state
      .table('network')
      .get(network)
      ?.spec.subnets.some(
        ({ cidr, gateway }) => gateway !== '' && parseCidrRange(cidr)?.family === 4,
      )

    const inside = vmAddressIn(state, [network], vm)
    if (hasGateway && inside !== undefined) return { router, network, inside }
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
  if (state.plugged.of(external).floatingIps.size === 0) return []

  return reservedIpsBehind(state, spec.networks).flatMap((ip) => {
    const route = ip.spec.network === external ? routeToExternal(state, ip) : undefined
    if (route?.router.meta.name !== meta.name) return []

    const { virtualMachine } = ip.spec
    return { virtualMachine, outside: ip.status.address, inside: route.inside }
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
