/**
 * Assigns addresses of an external network to the BGP speakers that have none on their peers'
 * subnet, as on a dedicated uplink.
 */
import { contains, parseCidrRange, parseIpAddress } from '@keelson/shared/ip'
import { type NicFacts, parseSelector, type Subnet, sameData } from '@keelson/shared/model'
import { type BgpSpec, SPEAKER_LINK_PREFIX } from '@keelson/shared/node-items'
import { bridgeTo } from '../../../placement/index.ts'
import {
  createDraft,
  type Draft,
  type StateView,
  storedSchemaVersions,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { speakersOf } from './bgp-speakers.ts'
import { hasLink } from './physical.ts'
import type { NetworkRecord } from './records.ts'
import { lastFreeAddress } from './subnets.ts'

/** Earlier coordinators would give the addresses to routers too. */
const SCHEMA = 26

type Assigned = NonNullable<NetworkRecord['speakerAddresses']>

function isIn(cidr: string, address: string): boolean {
  const [subnet, one] = [parseCidrRange(cidr), parseIpAddress(address)]
  return subnet !== undefined && one !== undefined && contains(subnet, one)
}

/** The links that the node's administrator has configured. */
function ownLinks(state: StateView, node: string): NicFacts['links'] {
  const nics = state.inventory.get(`${node}/nics`)?.facts as NicFacts | undefined
  return (nics?.links ?? []).filter(({ name }) => !name.startsWith(SPEAKER_LINK_PREFIX))
}

/** The network's subnets that have a directly connected peer. */
function peerSubnets({ meta, spec: { bgp, subnets } }: NetworkRecord): readonly Subnet[] {
  if (!bgp || bgp.multihop || meta.deletionRequestedAt !== undefined) return []
  return subnets.filter(({ cidr }) => bgp.peers.some(({ address }) => isIn(cidr, address)))
}

/** The node's own addresses on the subnet of a peer. Older agents report no subnets. */
function ownAddresses(
  state: StateView,
  network: NetworkRecord,
  node: string,
  peer: string,
): readonly string[] {
  return ownLinks(state, node).flatMap(({ ipAddresses = [], ipSubnets }) => {
    const subnets = ipSubnets ?? network.spec.subnets.map(({ cidr }) => cidr)
    return ipAddresses.filter((one) => subnets.some((cidr) => isIn(cidr, peer) && isIn(cidr, one)))
  })
}

function needsAddress(
  state: StateView,
  network: NetworkRecord,
  node: string,
  { cidr }: Subnet,
): boolean {
  return network.spec.bgp!.peers.some(
    ({ address }) =>
      isIn(cidr, address) && ownAddresses(state, network, node, address).length === 0,
  )
}

/**
 * The upstream router is configured with a speaker's address, so the node keeps it while its bridge
 * is missing, as after a reboot. A speaker gets none if the subnet is full.
 */
function wantedAddresses(state: StateView, network: NetworkRecord): Assigned {
  const { meta, speakerAddresses = {}, spec } = network
  const subnets = peerSubnets(network)
  if (subnets.length === 0) return {}

  const isSelected = parseSelector(spec.bgp!.nodeSelector)
  const wanted = new Map<string, string[]>()
  for (const [name, addresses] of Object.entries(speakerAddresses)) {
    const node = state.nodes.get(name)
    const kept = addresses.filter((one) => subnets.some(({ cidr }) => isIn(cidr, one)))
    if (node && isSelected(node.meta.labels) && kept.length > 0) wanted.set(name, kept)
  }

  const peers = spec.bgp!.peers.map(({ address }) => address)
  const taken = new Set([...state.plugged.of(meta.name).addresses, ...peers])
  for (const node of speakersOf(state, network)) {
    if (!hasLink(state, node, bridgeTo(spec, state.nodes.get(node)!.meta.labels))) continue

    for (const subnet of subnets) {
      const own = wanted.get(node) ?? []
      if (
        own.some((one) => isIn(subnet.cidr, one)) ||
        !needsAddress(state, network, node, subnet)
      ) {
        continue
      }

      // A manifest creates the network before the routers and VMs that name their addresses. Those
      // were allocated from the start of the range, so speakers take theirs from its end.
      const address = lastFreeAddress(subnet, taken)
      if (address === undefined) continue

      taken.add(address)
      wanted.set(node, [...own, address])
    }
  }

  return Object.fromEntries(wanted)
}

function isOutdated(state: StateView, network: NetworkRecord): boolean {
  if (storedSchemaVersions(state.cluster.get('info')).written < SCHEMA) return false
  return !sameData(wantedAddresses(state, network), network.speakerAddresses ?? {})
}

/** The networks whose speakers have changed since their addresses were assigned. */
export function networksWithNewSpeakers(state: StateView): readonly string[] {
  return [...state.table('network').values()]
    .filter(
      (network) => (network.spec.bgp || network.speakerAddresses) && isOutdated(state, network),
    )
    .map(({ meta }) => meta.name)
}

/** Assigns and releases the addresses of the network in the draft. */
export function updateSpeakerAddresses(draft: Draft, name: string): void {
  const network = draft.get('network', name)
  if (!network || !isOutdated(draft.state, network)) return

  const { speakerAddresses: _, ...others } = network
  const wanted = wantedAddresses(draft.state, network)
  const speakerAddresses = Object.keys(wanted).length > 0 && { speakerAddresses: wanted }
  draft.put('network', name, { ...others, ...speakerAddresses })
}

/** Follows nodes that were added, removed or labeled. */
export function decideAssignSpeakerAddresses(
  state: StateView,
  { networks, stamp }: CommandOf<'AssignSpeakerAddresses'>,
): Decision {
  const draft = createDraft(state, stamp)
  for (const name of networks) updateSpeakerAddresses(draft, name)
  return draft.decision({ name: '' })
}

/** The link that a speaker has to set up; undefined if it has addresses of its own. */
export function speakerLink(
  state: StateView,
  network: NetworkRecord,
  node: string,
): BgpSpec['link'] {
  const assigned = network.speakerAddresses?.[node] ?? []
  const addresses = peerSubnets(network)
    .filter((subnet) => needsAddress(state, network, node, subnet))
    .flatMap(({ cidr }) =>
      assigned.filter((one) => isIn(cidr, one)).map((one) => cidr.replace(/.*\//, `${one}/`)),
    )

  const bridge = bridgeTo(network.spec, state.nodes.get(node)!.meta.labels)
  if (bridge === undefined || addresses.length === 0) return undefined
  return { bridge, vlanId: network.status.vlanId, addresses }
}

/** The addresses from which a speaker reaches its direct peers, and why one is missing. */
export function speakerAddressing(
  state: StateView,
  network: NetworkRecord,
  node: string,
): { readonly addresses: readonly string[]; readonly problem: string | undefined } {
  const { multihop, peers } = network.spec.bgp!
  const assigned = (peer: string) =>
    (network.speakerAddresses?.[node] ?? []).filter((one) =>
      peerSubnets(network).some(({ cidr }) => isIn(cidr, one) && isIn(cidr, peer)),
    )

  const sources = (multihop ? [] : peers).map(({ address: peer }) => {
    const own = ownAddresses(state, network, node, peer)
    return { peer, addresses: own.length > 0 ? own : assigned(peer) }
  })

  const addresses = [...new Set(sources.flatMap((source) => source.addresses))]
  const lacking = sources.find((source) => source.addresses.length === 0)?.peer
  const isKnown = ownLinks(state, node).some(({ ipSubnets }) => ipSubnets !== undefined)
  if (lacking === undefined || !isKnown) return { addresses, problem: undefined }

  const remedy = peerSubnets(network).some(({ cidr }) => isIn(cidr, lacking))
    ? "it needs the network's bridge and a free address in the allocation range"
    : "peer with an address in the network's subnet, or use --bgp-multihop"

  return { addresses, problem: `no address on the subnet of ${lacking}: ${remedy}` }
}
