/** Creates, updates and deletes networks. */

import { KeelsonError } from '@keelson/shared/errors'
import { overlaps, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import {
  checkLabels,
  IMMUTABLE_FIELDS,
  type NetworkSpec,
  plural,
  sameData,
} from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'
import { refuseOccupied } from '../../common/refuse.ts'
import { finishNetworkDeletion } from './deletion.ts'
import { checkDependents } from './dependents.ts'
import { updateGatewayIpv6 } from './external-addresses.ts'
import { allocateHealthCheckAddresses } from './health-checks.ts'
import { checkMappings, checkMtu, checkSegment } from './physical.ts'
import { ETHERNET_MTU, isInSharingScope, type NetworkRecord } from './records.ts'
import { claimPrefix, withStoredPrefix } from './routed-prefix.ts'
import { isInRoutedRange, networksWithPrefixFrom } from './routed-ranges.ts'
import { checkExternalRouting } from './routing-checks.ts'
import { updateSpeakerAddresses } from './speaker-addresses.ts'
import { refuseOverlappingSubnets } from './subnet-overlap.ts'
import { assignableRanges, ipv6SubnetOf, slaacAddress } from './subnets.ts'
import { allocateTunnelKeys, lowestFreeKeys } from './tunnel-keys.ts'

const LAST_VLAN = 4_094
/** What is left of an Ethernet packet in a Geneve tunnel over IPv4, with OVN's options. */
const TUNNEL_BYTES = 1_442
/** The same inside WireGuard. */
const ENCRYPTED_TUNNEL_BYTES = 1_382

/** Creates a network with a segment of its own. */
export function decideCreateNetwork(
  state: StateView,
  command: CommandOf<'CreateNetwork'>,
): Decision {
  const { labels, name, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  const existing = state.table('network').get(name)
  if (
    isRepeatedCreate('network', existing, withStoredPrefix(command.spec, existing?.spec), tenant)
  ) {
    return draft.decision({ name })
  }

  refuseUsedName(state, name)

  const spec = claimPrefix(draft, { name, tenant }, command.spec)
  refuseOverlaps(state, name, spec, tenant)

  const [key = 0] = allocateTunnelKeys(state, 1, spec.vni)
  const vlanId = spec.kind === 'Vlan' ? vlanFor(state, spec) : 0
  const meta = newMeta(name, labels, stamp, command)
  const isTunnel = spec.kind === 'Geneve'
  const mtuBytes = mtuOf(state, spec)
  draft.put('network', name, {
    meta,
    spec,
    status: {
      phase: 'Ready',
      conditions: [],
      vni: isTunnel ? key : 0,
      vlanId,
      mtuBytes,
      nodes: [],
      reachableNodeCount: 0,
      portCount: 0,
      subnets: [],
    },
    key,
    last: { portKey: 0, addresses: {} },
  })
  checkSegment(state, draft.get('network', name)!)
  checkExternalRouting(state, draft.get('network', name)!)
  updateSpeakerAddresses(draft, name)

  const where = isTunnel ? `segment ${key}` : `${spec.physicalNetwork}, VLAN ${vlanId || 'none'}`
  draft.event('Normal', 'NetworkCreated', `network/${name}`, where)
  return draft.decision({ name })
}

function mtuOf(state: StateView, { kind, mtuBytes }: NetworkSpec): number {
  if (mtuBytes !== 0) return mtuBytes
  if (kind !== 'Geneve') return ETHERNET_MTU
  return state.cluster.get('info')?.transitEncryption ? ENCRYPTED_TUNNEL_BYTES : TUNNEL_BYTES
}

/** Replaces labels and what of the spec may change. */
export function decideUpdateNetwork(
  state: StateView,
  command: CommandOf<'UpdateNetwork'>,
): Decision {
  const { expectedResourceVersion, name, removeLabels, setLabels, stamp } = command
  const before = requireFound(state.table('network').get(name), 'network', name)
  const draft = createDraft(state, stamp)
  if (before.meta.deletionRequestedAt !== undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `network "${name}" is being deleted`)
  }

  checkVersion('network', name, before.meta, expectedResourceVersion)

  const labels: Record<string, string> = { ...before.meta.labels, ...setLabels }
  for (const key of removeLabels) delete labels[key]
  checkLabels(labels)

  const asked = withStoredPrefix(command.spec ?? before.spec, before.spec)
  const changed = !sameData(asked, before.spec)

  const owner = { name, tenant: before.meta.tenant ?? '' }
  const spec = changed ? claimPrefix(draft, owner, asked) : asked
  if (changed) checkChange(state, before, spec)

  const generation = before.meta.generation + (changed ? 1 : 0)
  const mtuBytes =
    spec.mtuBytes === before.spec.mtuBytes ? before.status.mtuBytes : mtuOf(state, spec)

  const meta = { ...before.meta, labels, generation }
  draft.put('network', name, { ...before, meta, spec, status: { ...before.status, mtuBytes } })
  if (changed) followChange(draft, before)

  if (changed) {
    draft.event('Normal', 'NetworkUpdated', `network/${name}`, `generation ${generation}`)
  }

  return draft.decision({ name })
}

/** Checks the changed network in the draft against the nodes and records that use it. */
function followChange(draft: Draft, before: NetworkRecord): void {
  const { state } = draft
  const network = draft.get('network', before.meta.name)!
  checkSegment(state, network)
  checkExternalRouting(state, network)
  checkMappings(state, before, network.spec)
  checkMtu(state, network)
  checkDependents(draft, before)
  updateSpeakerAddresses(draft, before.meta.name)

  const { router } = state.plugged.of(before.meta.name)
  if (router !== '') refuseOverlappingSubnets(draft, router)
  if (router !== '') updateGatewayIpv6(draft, router)
  if (draft.get('router', router)?.probes) allocateHealthCheckAddresses(draft, router)
}

/** Deletes a network without VMs; its segment is free when every node has let go of it. */
export function decideDeleteNetwork(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteNetwork'>,
): Decision {
  const network = requireFound(state.table('network').get(name), 'network', name)
  const draft = createDraft(state, stamp)
  if (network.meta.deletionRequestedAt !== undefined) return draft.decision({ name })

  const reserved = [...state.table('floatingIp').values()].flatMap(({ meta, spec }) =>
    spec.network === name ? meta.name : [],
  )
  if (reserved.length > 0) {
    refuseOccupied(
      `network "${name}" has ${plural(reserved.length, 'floating IP')}`,
      `delete them first: ${reserved.sort().slice(0, 20).join(', ')}`,
    )
  }

  const routed = networksWithPrefixFrom(state, name).map(({ meta }) => meta.name)
  if (routed.length > 0) {
    refuseOccupied(
      `network "${name}" provides the IPv6 prefix of ${plural(routed.length, 'network')}`,
      `delete them first: ${routed.sort().slice(0, 20).join(', ')}`,
    )
  }

  const { addresses, ports, router } = state.plugged.of(name)
  if (router !== '' || (ports.size === 0 && addresses.size > speakerAddressesOf(network).length)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `network "${name}" is attached to a router; detach it first`,
      {
        reason: 'in-use',
        details: [`routers: ${routersWith(state, name).join(', ')}`],
      },
    )
  }

  const vms = [...new Set([...ports.values()].map((one) => one.machine))]
  if (vms.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `network "${name}" has ${plural(vms.length, 'VM')} attached`,
      { reason: 'in-use', details: [`VMs: ${vms.sort().slice(0, 20).join(', ')}`] },
    )
  }

  const meta = { ...network.meta, deletionRequestedAt: stamp.now }
  draft.put('network', name, { ...network, meta, status: { ...network.status, phase: 'Deleting' } })
  updateSpeakerAddresses(draft, name)
  if (draft.get('networkSecret', name)) draft.remove('networkSecret', name)

  draft.event('Normal', 'NetworkDeleting', `network/${name}`, 'deletion requested')
  finishNetworkDeletion(draft, { kind: 'network', name })
  return draft.decision({ name })
}

function speakerAddressesOf({ speakerAddresses = {} }: NetworkRecord): readonly string[] {
  return Object.values(speakerAddresses).flat()
}

function routersWith(state: StateView, network: string): readonly string[] {
  return [...state.table('router').values()].flatMap(({ meta, spec }) =>
    spec.networks.includes(network) || spec.exit?.network === network ? meta.name : [],
  )
}

/** A name that VMs already use refers to a bridge or a label on their nodes. */
function refuseUsedName(state: StateView, name: string): void {
  const users = [...state.virtualMachines.values()].filter(({ spec }) =>
    spec.interfaces.some(({ network }) => network === name),
  )
  if (users.length === 0) return

  const names = users.map(({ meta }) => meta.name).sort()
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the name "${name}" is already used for a node network by ${plural(users.length, 'VM')}`,
    {
      reason: 'in-use',
      details: [`VMs: ${names.slice(0, 20).join(', ')}`, 'choose another name'],
    },
  )
}

/** Tenants with access to both networks could not distinguish their addresses. */
function refuseOverlaps(state: StateView, name: string, spec: NetworkSpec, tenant: string): void {
  for (const { meta, spec: there } of state.table('network').values()) {
    const owner = meta.tenant ?? ''
    const isBeside =
      owner === tenant ||
      (there.sharedWithChildren && isInSharingScope(tenant, owner)) ||
      (spec.sharedWithChildren && isInSharingScope(owner, tenant))
    if (!isBeside || meta.name === name) continue

    for (const { cidr } of spec.subnets) {
      for (const other of there.subnets) {
        if (overlaps(parseCidrRange(cidr)!, parseCidrRange(other.cidr)!)) {
          throw new KeelsonError(
            'FAILED_PRECONDITION',
            `${cidr} overlaps ${other.cidr} of network "${meta.name}", which the same VMs can use`,
          )
        }
      }
    }
  }
}

function vlanFor(state: StateView, { physicalNetwork, vlanId }: NetworkSpec): number {
  const beside = [...state.table('network').values()].filter(
    ({ spec }) => spec.physicalNetwork === physicalNetwork,
  )

  const taken = new Map(beside.map(({ meta, status }) => [status.vlanId, meta.name]))
  const what = `VLAN of ${physicalNetwork}`
  if (vlanId === 0) return lowestFreeKeys(taken, { last: LAST_VLAN, count: 1, what })[0]!
  if (!taken.has(vlanId)) return vlanId

  const owner = taken.get(vlanId)
  throw new KeelsonError(
    'ALREADY_EXISTS',
    `VLAN ${vlanId} of ${physicalNetwork} belongs to network "${owner}"`,
  )
}

/** FAILED_PRECONDITION for what would strand a port or an address. */
function checkChange(state: StateView, before: NetworkRecord, spec: NetworkSpec): void {
  const { name, tenant = '' } = before.meta

  const refuse = (problem: string): never => {
    throw new KeelsonError('FAILED_PRECONDITION', `network "${name}": ${problem}`)
  }

  const lasting = IMMUTABLE_FIELDS.NetworkSpec.find((field) => spec[field] !== before.spec[field])
  if (lasting) refuse(`${lasting} is immutable (currently ${before.spec[lasting] || 'unset'})`)

  const { addresses, ports: plugged, router } = state.plugged.of(name)
  if (router !== '' && spec.subnets.every(({ gateway }) => gateway === '')) {
    refuse(`a gateway is required while router "${router}" is attached`)
  }

  const ports = [...plugged.values()]
  const families = (one: NetworkSpec) =>
    one.subnets.map(({ cidr }) => parseCidrRange(cidr)!.family).sort()

  // Only a routed prefix may be added: its filter keeps the VMs as closed as they were.
  const gainsPrefix = spec.ipv6From !== undefined && !ipv6SubnetOf(before.spec)
  const expected = gainsPrefix ? [...families(before.spec), 6] : families(before.spec)
  if (ports.length > 0 && !sameData(families(spec), expected)) {
    refuse(
      `the IP families of its subnets cannot change while ${ports.length} ports have addresses`,
    )
  }

  const free = spec.subnets.flatMap(assignableRanges)
  const isLost = (one: string) => !free.some((range) => overlaps(range, parseIpAddress(one)!))
  const stranded = ports.find(({ ipAddresses }) => ipAddresses.some(isLost))
  if (stranded) {
    refuse(
      `VM ${stranded.machine} uses ${stranded.ipAddresses.join(', ')}, which would be outside the allocation range`,
    )
  }

  const released = spec.bgp ? [] : speakerAddressesOf(before)
  const lost = [...addresses].find(
    (one) => isLost(one) && !isInRoutedRange(spec, one) && !released.includes(one),
  )
  if (lost !== undefined) {
    const user = speakerAddressesOf(before).includes(lost)
      ? 'BGP speaker'
      : 'floating IP, router or load balancer'

    refuse(`a ${user} uses ${lost}, which would be outside the allocation range`)
  }

  const slaacPrefix = spec.slaac && ipv6SubnetOf(spec)?.cidr
  for (const { ipAddresses, macAddress, machine } of ports) {
    const own = ipAddresses.find((one) => one.includes(':'))
    if (slaacPrefix && own && own !== slaacAddress(slaacPrefix, macAddress)) {
      refuse(`VM ${machine} uses ${own}, which SLAAC would not give it`)
    }
  }

  refuseOverlaps(state, name, spec, tenant)
}
