/** Creates, updates and deletes routers. */

import { KeelsonError } from '@keelson/shared/errors'
import { plural, type RouterExit, type RouterSpec, sameData } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  checkVersion,
  isRepeatedCreate,
  newMeta,
  refuseStillDeleting,
  requireFound,
} from '../../common/lookup.ts'
import { ownValue } from '../../common/own-value.ts'
import { finishNetworkDeletion } from '../network/deletion.ts'
import { checkFloatingIps, checkRouterNetworks } from '../network/dependents.ts'
import {
  takePublicAddress,
  takeSubnetAddress,
  updateGatewayIpv6,
} from '../network/external-addresses.ts'
import { refuseRedirectedEntries } from '../network/floating-ips.ts'
import { allocateHealthCheckAddresses } from '../network/health-checks.ts'
import { vmAddressIn } from '../network/nat.ts'
import {
  type LoadBalancerRecord,
  mayUseNetwork,
  type NetworkRecord,
  type RouterRecord,
} from '../network/records.ts'
import { externalSubnet } from '../network/routing.ts'
import { checkStaticRoutes } from '../network/static-routes.ts'
import { allocateTunnelKeys, nextPortKey } from '../network/tunnel-keys.ts'
import { chooseGatewayNode } from './gateway.ts'
import { connectPeers } from './peers.ts'

export function decideCreateRouter(state: StateView, command: CommandOf<'CreateRouter'>): Decision {
  const { labels, name, spec, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('router', state.table('router').get(name), spec, tenant)) {
    return draft.decision({ name })
  }

  const [key = 0, joinKey = 0] = allocateTunnelKeys(state, 2)
  const meta = newMeta(name, labels, stamp, command)
  const parts = layOut(draft, { name, tenant }, spec)
  putRouter(draft, { meta, spec, key, joinKey, ...parts })
  connectPeers(draft, name)
  draft.event('Normal', 'RouterCreated', `router/${name}`, describe(spec, parts))
  return draft.decision({ name })
}

/** Replaces the spec; networks that stay keep their port, VMs their addresses outside. */
export function decideUpdateRouter(state: StateView, command: CommandOf<'UpdateRouter'>): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const before = requireFound(state.table('router').get(name), 'router', name)
  if (before.meta.deletionRequestedAt !== undefined) refuseStillDeleting('router', name)

  checkVersion('router', name, before.meta, expectedResourceVersion)

  const draft = createDraft(state, stamp)
  if (sameData(spec, before.spec)) return draft.decision({ name })

  refuseStranded(state, name, spec)

  const parts = layOut(draft, { name, tenant: before.meta.tenant ?? '' }, spec, before)
  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  putRouter(draft, { ...before, meta, spec, ...parts })
  refuseRedirectedEntries(draft, draft.get('router', name)!)

  if (before.probes) allocateHealthCheckAddresses(draft, name)

  connectPeers(draft, name, before.status.connectedPeers)
  draft.event('Normal', 'RouterUpdated', `router/${name}`, describe(spec, parts))
  return draft.decision({ name })
}

/** Deletes a router; its numbers are free when every node has let go of it. */
export function decideDeleteRouter(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteRouter'>,
): Decision {
  const before = requireFound(state.table('router').get(name), 'router', name)
  const draft = createDraft(state, stamp)
  if (before.meta.deletionRequestedAt !== undefined) return draft.decision({ name })

  refuseStranded(state, name)

  const meta = { ...before.meta, deletionRequestedAt: stamp.now }

  // Its networks are free for another router at once; the numeric IDs that nodes know are not.
  const gone = { exitNode: '', exitAddress: '', floatingAddresses: [], message: '' }
  const status = { ...gone, phase: 'Deleting' } as const
  draft.put('router', name, { ...before, meta, ports: {}, status })
  connectPeers(draft, name, before.status.connectedPeers)
  draft.event('Normal', 'RouterDeleting', `router/${name}`, 'deletion requested')
  finishNetworkDeletion(draft, { kind: 'router', name })
  return draft.decision({ name })
}

/** Load balancers keep the network that their address is in. */
function refuseStranded(state: StateView, name: string, spec?: RouterSpec): void {
  const left = [...(spec?.networks ?? []), spec?.exit?.network]
  // An external IPv6 address also needs the external network that its prefix is from.
  const needs = ({ place, spec }: LoadBalancerRecord): readonly string[] =>
    spec.network === ''
      ? [place, state.table('network').get(place)?.spec.ipv6From ?? place]
      : [place]

  const stranded = [...state.table('loadBalancer').values()]
    .filter(
      (one) => one.spec.router === name && needs(one).some((network) => !left.includes(network)),
    )
    .map(({ meta }) => meta.name)
  if (stranded.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `router "${name}": ${plural(stranded.length, 'load balancer')} would lose the network`,
      { reason: 'in-use', details: [`load balancers: ${stranded.sort().slice(0, 20).join(', ')}`] },
    )
  }
}

function describe({ networks }: RouterSpec, { status }: Parts): string {
  const { exitAddress, exitNode } = status
  const between = `between ${plural(networks.length, 'network')}`
  return exitAddress === ''
    ? between
    : `${between}, external address ${exitAddress} on ${exitNode || 'no node'}`
}

type Parts = Pick<RouterRecord, 'ports' | 'status'>

interface Owner {
  readonly name: string
  readonly tenant: string
}

/** What a router takes in its networks, with what it had before. */
function layOut(draft: Draft, owner: Owner, spec: RouterSpec, before?: RouterRecord): Parts {
  for (const name of spec.networks) checkInside(draft.state, owner, usable(draft, owner, name))
  const ports = Object.fromEntries(
    spec.networks.map((name) => [name, ownValue(before?.ports, name) ?? takePort(draft, name)]),
  )

  const outside = spec.exit
    ? openExit(draft, owner, { ...spec, exit: spec.exit }, before)
    : { exitNode: '', exitAddress: '', floatingAddresses: [] }

  return { ports, status: { phase: 'Pending', message: '', ...outside } }
}

function usable(draft: Draft, { tenant }: Owner, name: string): NetworkRecord {
  const network = draft.get('network', name)
  if (network && mayUseNetwork(tenant, network) && network.meta.deletionRequestedAt === undefined) {
    return network
  }

  // The same text for both causes, so that a tenant learns nothing about others' networks.
  const unshared = tenant ? `, or is not shared with tenant "${tenant}"` : ''
  throw new KeelsonError('NOT_FOUND', `network "${name}" does not exist${unshared}`)
}

function forbid(problem: string, ...details: readonly string[]): never {
  throw new KeelsonError('FAILED_PRECONDITION', problem, { details })
}

function checkInside(state: StateView, owner: Owner, { meta, spec }: NetworkRecord): void {
  const { router } = state.plugged.of(meta.name)
  if (spec.kind !== 'Geneve') {
    forbid(`network "${meta.name}" is external: use it as the router's external network`)
  }

  if (router !== '' && router !== owner.name) {
    forbid(`network "${meta.name}" is already attached to router "${router}"`)
  }

  if (spec.subnets.every(({ gateway }) => gateway === '')) {
    forbid(
      `network "${meta.name}" has no gateway`,
      'give a subnet a gateway address for the router to use',
    )
  }
}

function putRouter(draft: Draft, router: RouterRecord): void {
  checkRouterNetworks(draft, router)
  checkFloatingIps(draft, router)
  checkStaticRoutes(draft, router)

  const { name } = router.meta
  draft.put('router', name, router)
  updateGatewayIpv6(draft, name)
}

function takePort(draft: Draft, name: string): number {
  const network = draft.get('network', name)!
  const portKey = nextPortKey(name, draft.state.plugged.of(name).keys, network.last.portKey)
  draft.put('network', name, { ...network, last: { ...network.last, portKey } })
  return portKey
}

/** The node and addresses of a NAT gateway. */
function openExit(
  draft: Draft,
  owner: Owner,
  { exit, networks }: RouterSpec & { readonly exit: RouterExit },
  before: RouterRecord | undefined,
): Pick<RouterRecord['status'], 'exitNode' | 'exitAddress' | 'floatingAddresses'> {
  const { state } = draft
  const { meta, spec } = usable(draft, owner, exit.network)
  if (spec.kind === 'Geneve') {
    forbid(
      `network "${meta.name}" is an overlay network; the external network must be VLAN or flat`,
    )
  }

  const subnet = externalSubnet({ spec })
  if (!subnet) return forbid(`network "${meta.name}" has no IPv4 subnet with a gateway`)

  const had = before?.spec.exit?.network === exit.network ? before.status : undefined
  const own = [had?.exitAddress, ...(had?.floatingAddresses ?? []).map(({ address }) => address)]
  const taken = new Set(state.plugged.of(exit.network).addresses)
  for (const address of own) taken.delete(address ?? '')

  function choose(requested: string): string {
    const address = takePublicAddress(draft, exit.network, taken, requested)
    taken.add(address)
    return address
  }

  // Requested and kept addresses come first, so that no automatic choice takes one of them.
  const keptExit = had?.exitAddress && choose(had.exitAddress)
  const fixed = exit.floatingAddresses.map(({ address, virtualMachine }) => {
    if (vmAddressIn(state, networks, virtualMachine) === undefined) {
      forbid(`VM "${virtualMachine}" has no IPv4 address in a network of the router`)
    }

    const reserved = state.plugged.of(exit.network).floatingIps.get(virtualMachine)
    if (reserved) forbid(`VM "${virtualMachine}" already has the reserved floating IP ${reserved}`)

    const earlier = had?.floatingAddresses.find((one) => one.virtualMachine === virtualMachine)
    const requested = address || earlier?.address
    return { virtualMachine, address: requested && choose(requested) }
  })

  // The router's own address is the next hop of routed ranges, so it is always in the subnet.
  const exitAddress = keptExit || takeSubnetAddress(draft, exit.network, subnet, taken)
  taken.add(exitAddress)

  const floatingAddresses = fixed.map((one) => ({ ...one, address: one.address || choose('') }))

  // A temporarily offline node is better than none.
  const exitNode = chooseGatewayNode(state, exit.network, had?.exitNode) || (had?.exitNode ?? '')
  return { exitNode, exitAddress, floatingAddresses }
}
