/** Derives the routes that the upstream router needs, from the coordinator's allocations alone. */
import type { Route } from '@keelson/shared/model'
import { createGrouping, type StateView } from '../../../state/index.ts'
import { natMappings } from './nat.ts'
import type { LoadBalancerRecord, RouterRecord } from './records.ts'
import { isInRoutedRange, routedPrefixOf } from './routed-ranges.ts'

const balancersByRouter = createGrouping<LoadBalancerRecord>(({ spec }) => spec.router)

/** The prefixes that a router's networks have from its external network. */
export function routedPrefixes(state: StateView, { spec }: RouterRecord): readonly string[] {
  return spec.networks.flatMap((name) => {
    const network = state.table('network').get(name)?.spec
    return (network && network.ipv6From === spec.exit?.network && routedPrefixOf(network)) || []
  })
}

/**
 * The next hops are the router's external addresses. They move with its gateway, so a failover
 * changes no route.
 */
export function upstreamRoutes(state: StateView, router: RouterRecord): readonly Route[] {
  const { meta, spec, status } = router
  const external = spec.exit && state.table('network').get(spec.exit.network)
  if (!external?.spec.routedRanges || meta.deletionRequestedAt !== undefined) return []

  const balanced = balancersByRouter(state.table('loadBalancer'), meta.name)
    .filter(({ place }) => place === external.meta.name)
    .map((balancer) => balancer.status.address)

  const hostRoutes = [...natMappings(state, router).map(({ outside }) => outside), ...balanced]
    .filter((address) => isInRoutedRange(external.spec, address))
    .sort()
    .map((address) => ({ destination: `${address}/32`, nextHop: status.exitAddress }))

  const nextHop = status.exitIpv6Address
  if (nextHop === undefined) return hostRoutes

  const prefixes = routedPrefixes(state, router).map((destination) => ({ destination, nextHop }))
  return [...hostRoutes, ...prefixes]
}
