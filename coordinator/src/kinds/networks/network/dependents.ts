/**
 * Checks that networks still provide what their routers, floating IPs and VMs need, whenever either
 * side changes.
 */

import { overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import type { NetworkSpec, VirtualMachine } from '@keelson/shared/model'
import type { Draft, StateView } from '../../../state/index.ts'
import { refuseOccupied, refusePrecondition } from '../../common/refuse.ts'
import { mayAttachVms, mayUseNetwork, type NetworkRecord, type RouterRecord } from './records.ts'
import { networksWithPrefixFrom } from './routed-ranges.ts'
import { externalSubnet } from './routing.ts'
import { checkStaticRoutes } from './static-routes.ts'

/** A draft, or the stored records. */
export type NetworkRecordSource = Pick<Draft, 'get'>

/** The stored records, for the checks in this module. */
export function storedRecords(state: StateView): NetworkRecordSource {
  return { get: (kind, id) => state.table(kind).get(id) }
}

/** The gateway that a host with this address uses; empty if its subnet has none. */
export function gatewayFor(spec: NetworkSpec | undefined, address: string): string {
  const family = parseIpAddress(address)?.family
  return spec?.subnets.find(({ cidr }) => parseCidrRange(cidr)?.family === family)?.gateway ?? ''
}

/** FAILED_PRECONDITION if a router cannot route between its networks. */
export function checkRouterNetworks(
  { get }: NetworkRecordSource,
  { meta, spec }: RouterRecord,
): void {
  if (meta.deletionRequestedAt !== undefined) return

  const external = spec.exit && get('network', spec.exit.network)
  if (external && !externalSubnet(external)) {
    refuseOccupied(
      `router "${meta.name}" needs an IPv4 gateway in its external network "${external.meta.name}"`,
      'give the network a gateway, or disconnect the router from it first',
    )
  }

  const subnets = spec.networks.concat(spec.exit?.network ?? []).flatMap((name) => {
    const own = get('network', name)?.spec.subnets ?? []
    return own.map(({ cidr }) => ({ cidr, name, range: parseCidrRange(cidr)! }))
  })

  for (const [index, one] of subnets.entries()) {
    for (const other of subnets.slice(index + 1)) {
      if (overlaps(one.range, other.range)) {
        refusePrecondition(`${one.cidr} of "${one.name}" overlaps ${other.cidr} of "${other.name}"`)
      }
    }
  }

  const routedRanges = (external?.spec.routedRanges ?? []).map((cidr) => ({
    cidr,
    name: external!.meta.name,
    range: parseCidrRange(cidr)!,
  }))

  // Only an allocated prefix may lie in a routed range. Any other could be another tenant's.
  for (const { cidr, name, range } of subnets) {
    const isAllocated =
      range.family === 6 && get('network', name)!.spec.ipv6From === spec.exit?.network

    const routed = routedRanges.find((one) => overlaps(one.range, range))
    if (routed && !isAllocated) {
      refusePrecondition(
        `${cidr} of "${name}" overlaps the routed range ${routed.cidr} of "${routed.name}"`,
      )
    }
  }

  // The VM may send from the destination, and so could pose as any address in it.
  for (const { destination } of spec.routes ?? []) {
    const range = parseCidrRange(destination)!
    const other = [...subnets, ...routedRanges].find((one) => overlaps(one.range, range))
    if (other) {
      refusePrecondition(
        `the route to ${destination} of router "${meta.name}" overlaps ${other.cidr} of network "${other.name}"`,
      )
    }
  }
}

/** The network in which a floating IP of the router's own list reaches its VM. */
export function entryNetwork(
  { spec }: RouterRecord,
  vm: VirtualMachine | undefined,
): string | undefined {
  return vm?.status.interfaces.find(
    ({ ipAddresses, network }) =>
      spec.networks.includes(network) && ipAddresses.some((one) => !one.includes(':')),
  )?.network
}

/** FAILED_PRECONDITION if a floating IP, or that of the VM `only`, has nothing to forward to. */
export function checkFloatingIps(
  { get }: NetworkRecordSource,
  router: RouterRecord,
  only?: string,
): void {
  for (const { address, virtualMachine } of router.status.floatingAddresses) {
    if (only !== undefined && virtualMachine !== only) continue

    const network = entryNetwork(router, get('virtualMachine', virtualMachine))
    if (!network || gatewayFor(get('network', network)?.spec, address) === '') {
      refuseOccupied(
        `floating IP ${address} of router "${router.meta.name}" needs VM "${virtualMachine}" in one of the router's IPv4 subnets with a gateway`,
        'remove the floating IP from the router first',
      )
    }
  }
}

/** FAILED_PRECONDITION if the network, as the draft has it, no longer serves its users. */
export function checkDependents(draft: Draft, before: NetworkRecord): void {
  const { state } = draft
  const { name } = before.meta
  const network = draft.get('network', name)!
  const tenants = new Set([...state.plugged.of(name).ports.values()].map(({ tenant }) => tenant))
  for (const router of state.table('router').values()) {
    const { meta, spec } = router
    const isInternal = spec.networks.includes(name)
    const isUser = isInternal || spec.exit?.network === name
    if (!isUser || meta.deletionRequestedAt !== undefined) continue

    tenants.add(meta.tenant ?? '')
    checkRouterNetworks(draft, router)
    if (isInternal) checkFloatingIps(draft, router)
    if (isInternal) checkStaticRoutes(draft, router)
  }

  for (const { meta } of networksWithPrefixFrom(state, name)) tenants.add(meta.tenant ?? '')

  for (const { meta, spec } of state.table('floatingIp').values()) {
    if (spec.network !== name) continue

    tenants.add(meta.tenant ?? '')

    if (!externalSubnet(network)) {
      refuseOccupied(`floating IP "${meta.name}" needs an IPv4 gateway in network "${name}"`)
    }
  }

  const excluded = [...tenants].find(
    (one) => mayUseNetwork(one, before) && !mayUseNetwork(one, network),
  )
  if (excluded !== undefined) {
    refuseOccupied(
      `network "${name}" must stay shared while tenant "${excluded}" uses it`,
      "disconnect the tenant's VMs and routers, and delete its floating IPs and routed networks first",
    )
  }

  const attached = [...state.plugged.of(name).ports.values()].find(
    ({ tenant }) => mayAttachVms(tenant, before) && !mayAttachVms(tenant, network),
  )
  if (attached) {
    refuseOccupied(
      `network "${name}" cannot be only for routers while VM "${attached.machine}" is attached`,
      "unplug the tenants' VMs first",
    )
  }
}
