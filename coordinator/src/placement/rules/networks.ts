/** Node filters for network reachability and reserved bandwidth. */

import type { NetworkReservation } from '@keelson/shared/model'
import type { RecordTypes, StateView } from '../../state/index.ts'
import {
  bridgeTo,
  type FleetView,
  fleetView,
  NETWORK_LABEL_PREFIX,
  type Rule,
  TUNNEL_LABEL,
  TUNNELS,
  wayOf,
} from '../view/index.ts'
import { whyMtuTooLarge } from './mtu.ts'

/** The capability of agents that can connect VMs to Keelson networks. */
const CAPABILITY = 'network'
/** The node label for the owner of its Open vSwitch, set by the Kubernetes layer. */
export const SWITCH_LABEL = 'csi.keelson.io/open-vswitch'
/** The label value that allows two OVN instances on one switch. */
export const SHARED = 'shared'

/** The versions whose change invalidates a cached node mask. */
export function versionsOf(state: StateView, networks: readonly string[]): readonly string[] {
  return networks.map((name) => {
    const { meta } = state.table('network').get(name) ?? {}
    return meta ? `${meta.uid}/${meta.generation}` : name
  })
}

/** Only nodes that reach the network. */
export function networkRule(view: FleetView, name: string): Rule {
  const network = view.state.table('network').get(name)
  return {
    name: 'network',
    check: (host) => (network ? missingFor(view, network, host) : notKnown(view, name, host)),
  }
}

/** Nodes that reach the network. */
export function reachingHosts(state: StateView, name: string): readonly string[] {
  const view = fleetView(state)
  const { check } = networkRule(view, name)
  return view.nodes.flatMap((node, host) => (node && check(host) === null ? node.meta.name : []))
}

/** Why a node does not reach the network; undefined if it does. */
export function whyUnreachable(state: StateView, name: string, node: string): string | undefined {
  const view = fleetView(state)
  return networkRule(view, name).check(view.fleet.hostRow(node)) ?? undefined
}

function missingFor(
  { facts, fleet, nodes, state }: FleetView,
  { meta, spec }: RecordTypes['network'],
  host: number,
): string | null {
  const owner = fleet.hosts[host]!.labels[SWITCH_LABEL] ?? SHARED
  if (owner !== SHARED)
    return `node cannot carry network "${meta.name}" (${owner} controls its Open vSwitch)`
  if (!nodes[host]?.status.capabilities.includes(CAPABILITY))
    return `node cannot carry network "${meta.name}" (Open vSwitch or OVN is not responding)`
  const mtuProblem = whyMtuTooLarge(state, nodes[host], spec)
  if (mtuProblem) return `node cannot carry network "${meta.name}" (${mtuProblem})`
  if (spec.kind === 'Geneve') return null
  const bridge = bridgeTo(spec, fleet.hosts[host]!.labels)
  if (bridge !== undefined && facts(host).links.has(bridge)) return null
  const why = bridge === undefined ? 'no bridge is mapped to it' : `no bridge ${bridge}`
  return `node does not reach "${spec.physicalNetwork}" (${why})`
}

/** Checks a network that is defined only on the nodes, by a label or a bridge. */
function notKnown({ facts, fleet }: FleetView, name: string, host: number): string | null {
  const label = `${NETWORK_LABEL_PREFIX}${name}`
  const said = fleet.hosts[host]!.labels[label]
  if (said !== undefined ? said !== 'false' : facts(host).links.has(name)) return null
  return `node does not reach network "${name}" (no label ${label}, no such bridge)`
}

/** Only nodes that say how fast the links are of which a part is to be kept. */
export function linkRule(
  { fleet, links, state }: FleetView,
  { network }: NetworkReservation,
): Rule {
  const way = wayOf(state, network)
  const label = way === TUNNELS ? ` (label ${TUNNEL_LABEL} names it)` : ''
  return {
    name: 'link-speed',
    check(host) {
      const uplinks = (links.ofWay.has(way) && links.hosts[host]!.get(way)) || []
      const { name } = fleet.hosts[host]!
      if (uplinks.length === 0)
        return `link of ${name} for network "${network}" is not known${label}`
      const silent = uplinks.find(({ bitsPerSecond }) => bitsPerSecond === undefined)
      return silent ? `link ${silent.name} of ${name} does not report its speed` : null
    },
  }
}
