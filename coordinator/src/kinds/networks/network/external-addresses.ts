/** Allocates the addresses of routers, floating IPs and load balancers on external networks. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Subnet } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { chooseAddress } from './port-allocation.ts'
import { isInRoutedRange, routedRangesOf, takeFromRoutedRanges } from './routed-ranges.ts'
import { externalSubnet } from './routing.ts'
import { ipv6SubnetOf } from './subnets.ts'

/** Takes the requested address of a subnet, or the next free one. Raises like `chooseAddress`. */
export function takeSubnetAddress(
  draft: Draft,
  name: string,
  subnet: Subnet,
  taken: ReadonlySet<string>,
  requested = '',
): string {
  const network = draft.get('network', name)!
  const address = chooseAddress(network, subnet, taken, requested)
  if (requested !== '') return address

  const addresses = { ...network.last.addresses, [subnet.cidr]: address }
  draft.put('network', name, { ...network, last: { ...network.last, addresses } })
  return address
}

/**
 * Takes an IPv4 address for a floating IP or a load balancer. With a routed range, the subnet is
 * used only on request: it is often a private link to the upstream router.
 */
export function takePublicAddress(
  draft: Draft,
  name: string,
  taken: ReadonlySet<string>,
  requested: string,
): string {
  const network = draft.get('network', name)!
  if (requested === '' && routedRangesOf(network.spec, 4).length > 0) {
    return takeFromRoutedRanges(draft, name, 4, (address) => taken.has(address))
  }

  if (requested === '' || requested.includes(':') || !isInRoutedRange(network.spec, requested)) {
    return takeSubnetAddress(draft, name, externalSubnet(network)!, taken, requested)
  }

  if (taken.has(requested)) {
    throw new KeelsonError('ALREADY_EXISTS', `${requested} is taken in network "${name}"`)
  }

  return requested
}

/**
 * Gives the router in the draft an external IPv6 address while one of its networks has a prefix
 * from its external network. It keeps the one it has, which upstream routes name.
 */
export function updateGatewayIpv6(draft: Draft, name: string): void {
  const router = draft.get('router', name)!
  const { exit, networks } = router.spec
  const { exitIpv6Address: before, ...status } = router.status
  const isNeeded =
    exit !== undefined &&
    networks.some((network) => draft.get('network', network)?.spec.ipv6From === exit.network)

  if (!isNeeded) {
    if (before !== undefined) draft.put('router', name, { ...router, status })
    return
  }

  const stored = draft.state.table('router').get(name)
  const kept = stored?.spec.exit?.network === exit.network && stored.status.exitIpv6Address
  const subnet = ipv6SubnetOf(draft.get('network', exit.network)!.spec)!
  const taken = draft.state.plugged.of(exit.network).addresses
  const exitIpv6Address = kept || takeSubnetAddress(draft, exit.network, subnet, taken)

  if (exitIpv6Address !== before) {
    draft.put('router', name, { ...router, status: { ...status, exitIpv6Address } })
  }
}
