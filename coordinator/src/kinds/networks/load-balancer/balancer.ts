/** Creates, updates and deletes load balancers. */
import { KeelsonError } from '@keelson/shared/errors'
import { contains, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import { IMMUTABLE_FIELDS, type LoadBalancerSpec, plural, sameData } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { takePublicAddress, takeSubnetAddress } from '../network/external-addresses.ts'
import { allocateHealthCheckAddresses } from '../network/health-checks.ts'
import type { RouterRecord } from '../network/records.ts'
import { routedPrefixOf } from '../network/routed-ranges.ts'
import { externalSubnet } from '../network/routing.ts'

/** Creates a load balancer, with an address of its own. */
export function decideCreateBalancer(
  state: StateView,
  command: CommandOf<'CreateLoadBalancer'>,
): Decision {
  const { labels, name, spec, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('load-balancer', state.table('loadBalancer').get(name), spec, tenant)) {
    return draft.decision({ name })
  }

  const router = routerFor(state, tenant, spec)
  const place = placeOf(state, router, spec)
  const meta = newMeta(name, labels, stamp, command)
  const address = takeAddress(draft, place, spec)
  if (!spec.unchecked) allocateHealthCheckAddresses(draft, spec.router, address)

  draft.put('loadBalancer', name, { meta, spec, place, status: { address, machines: [] } })

  const subject = `load-balancer/${name}`
  draft.event('Normal', 'LoadBalancerCreated', subject, describe(address, spec))
  return draft.decision({ name })
}

/** Replaces the spec; the address stays unless another one is named. */
export function decideUpdateBalancer(
  state: StateView,
  command: CommandOf<'UpdateLoadBalancer'>,
): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const before = requireFound(state.table('loadBalancer').get(name), 'load-balancer', name)
  checkVersion('load-balancer', name, before.meta, expectedResourceVersion)

  for (const field of IMMUTABLE_FIELDS.LoadBalancerSpec) {
    if (spec[field] !== before.spec[field]) {
      refusePrecondition(
        `load balancer "${name}": ${field} is immutable (currently ${before.spec[field] || 'unset'})`,
      )
    }
  }

  const draft = createDraft(state, stamp)
  if (sameData(spec, before.spec)) return draft.decision({ name })

  const isSame = spec.address === '' || spec.address === before.status.address
  const address = isSame ? before.status.address : takeAddress(draft, before.place, spec)
  if (!spec.unchecked) allocateHealthCheckAddresses(draft, spec.router, address)

  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  draft.put('loadBalancer', name, { ...before, meta, spec, status: { address, machines: [] } })

  const subject = `load-balancer/${name}`
  draft.event('Normal', 'LoadBalancerUpdated', subject, describe(address, spec))
  return draft.decision({ name })
}

/** Deletes a load balancer; its address is free. */
export function decideDeleteBalancer(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteLoadBalancer'>,
): Decision {
  const { status } = requireFound(state.table('loadBalancer').get(name), 'load-balancer', name)
  const draft = createDraft(state, stamp)
  draft.remove('loadBalancer', name)

  const subject = `load-balancer/${name}`
  draft.event('Normal', 'LoadBalancerDeleted', subject, `${status.address} is free`)
  return draft.decision({ name })
}

function describe(address: string, { ports }: LoadBalancerSpec): string {
  return `${address}, ${plural(ports.length, 'port')}`
}

function routerFor(state: StateView, tenant: string, { router }: LoadBalancerSpec): RouterRecord {
  const known = state.table('router').get(router)
  const isOwn = (known?.meta.tenant ?? '') === tenant
  if (known && isOwn && known.meta.deletionRequestedAt === undefined) return known
  throw new KeelsonError('NOT_FOUND', `router "${router}" does not exist`)
}

/** The network that the address is in. */
function placeOf(state: StateView, router: RouterRecord, balancer: LoadBalancerSpec): string {
  const { meta, spec } = router
  const { address, ipv6, network } = balancer
  if (network !== '' && !spec.networks.includes(network)) {
    return refusePrecondition(`network "${network}" is not attached to router "${meta.name}"`)
  }

  if (network === '' && !spec.exit) {
    return refusePrecondition(
      `router "${meta.name}" has no external network; specify one of its networks for the virtual IP`,
    )
  }

  if (network !== '') return network

  return ipv6 || address.includes(':') ? routedPlace(state, router, address) : spec.exit!.network
}

/** The router's network whose routed prefix has the address, or the first that has a prefix. */
function routedPlace(state: StateView, { meta, spec }: RouterRecord, address: string): string {
  const requested = parseIpAddress(address)
  const place = spec.networks.find((name) => {
    const network = state.table('network').get(name)!.spec
    if (network.ipv6From !== spec.exit?.network) return false
    return !requested || contains(parseCidrRange(routedPrefixOf(network)!)!, requested)
  })
  if (place !== undefined) return place

  return refusePrecondition(
    `no network of router "${meta.name}" has a routed IPv6 prefix${requested ? ` with ${address}` : ''}`,
    `give one a prefix with --ipv6-from ${spec.exit?.network}`,
  )
}

function takeAddress(draft: Draft, place: string, spec: LoadBalancerSpec): string {
  const network = draft.get('network', place)!
  const taken = draft.state.plugged.of(place).addresses
  const requested = spec.address
  if (network.spec.kind !== 'Geneve') {
    if (!externalSubnet(network)) {
      refusePrecondition(`network "${place}" has no subnet for the virtual IP`)
    }

    return takePublicAddress(draft, place, taken, requested)
  }

  // Of an internal network, only the routed prefix is reachable from outside.
  const family = spec.ipv6 || spec.network === '' ? 6 : parseIpAddress(requested)?.family
  const subnet = network.spec.subnets.find(
    ({ cidr }) => !family || parseCidrRange(cidr)!.family === family,
  )
  if (!subnet) return refusePrecondition(`network "${place}" has no subnet for the virtual IP`)
  return takeSubnetAddress(draft, place, subnet, taken, requested)
}
