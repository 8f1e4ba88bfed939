/** Resolves and validates the static routes of a router, whose next hops are VMs. */
import type { Route, StaticRoute, VirtualMachine } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import type { RouterRecord } from './records.ts'

type Records = Pick<Draft, 'get'>

/** The VM's first address of the route's IP family in a router's subnet with a gateway. */
export function nextHopOf(
  { get }: Records,
  { spec }: RouterRecord,
  { destination, virtualMachine }: StaticRoute,
): string | undefined {
  const isSameFamily = (text: string): boolean => text.includes(':') === destination.includes(':')
  const hasGateway = (network: string): boolean =>
    get('network', network)!.spec.subnets.some(
      ({ cidr, gateway }) => isSameFamily(cidr) && gateway !== '',
    )

  return get('virtualMachine', virtualMachine)
    ?.status.interfaces.filter(
      ({ network }) => spec.networks.includes(network) && hasGateway(network),
    )
    .flatMap(({ ipAddresses }) => ipAddresses)
    .find(isSameFamily)
}

/** The router's routes with the current addresses of their VMs. */
export function resolvedRoutes(records: Records, router: RouterRecord): readonly Route[] {
  return (router.spec.routes ?? []).flatMap((route) => {
    const nextHop = nextHopOf(records, router, route)
    return nextHop === undefined ? [] : { destination: route.destination, nextHop }
  })
}

/** FAILED_PRECONDITION if a route, or one through the VM `only`, has no next hop. */
export function checkStaticRoutes(records: Records, router: RouterRecord, only?: string): void {
  for (const route of router.spec.routes ?? []) {
    const { destination, virtualMachine } = route
    if (only !== undefined && virtualMachine !== only) continue

    // A VM that is being deleted would leave the route to the next VM of its name.
    const isLeaving =
      records.get('virtualMachine', virtualMachine)?.meta.deletionRequestedAt !== undefined
    if (!isLeaving && nextHopOf(records, router, route) !== undefined) continue

    refuseOccupied(
      `the route to ${destination} of router "${router.meta.name}" needs VM "${virtualMachine}" in one of the router's IPv${destination.includes(':') ? 6 : 4} subnets with a gateway`,
      'attach the VM to such a network, or remove the route',
    )
  }
}

/** Removes the routes through a deleted VM, so that the next VM of its name does not get them. */
export function removeRoutesThrough(draft: Draft, name: string, vm: VirtualMachine): void {
  const router = draft.get('router', name)!
  const { routes: before = [], ...spec } = router.spec
  const routes = before.filter(({ virtualMachine }) => virtualMachine !== vm.meta.name)
  if (routes.length === before.length) return

  draft.put('router', name, {
    ...router,
    meta: { ...router.meta, generation: router.meta.generation + 1 },
    spec: routes.length > 0 ? { ...spec, routes } : spec,
  })

  const message = `removed the routes through VM ${vm.meta.name}, which was deleted`
  draft.event('Normal', 'RouterUpdated', `router/${name}`, message)
}
