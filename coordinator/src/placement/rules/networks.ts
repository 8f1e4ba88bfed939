/** Node filters for network reachability and reserved bandwidth. */

import { isTalos, type NetworkReservation } from '@keelson/shared/model'
import { ROUTED_NETWORKS } from '@keelson/shared/node-items'
import type { RecordTypes, StateView } from '../../state/index.ts'
import {
  bridgeTo,
  type FleetView,
  fleetView,
  NETWORK_LABEL_PREFIX,
  networkEgressPath,
  type Rule,
  TUNNEL_LABEL,
  TUNNEL_PATH,
} from '../view/index.ts'
import { whyMtuTooLarge } from './mtu.ts'

/** The capability of agents that can connect VMs to Keelson networks. */
const CAPABILITY = 'network'
/** The node label for the owner of its Open vSwitch, set by the Kubernetes layer. */
export const SWITCH_LABEL = 'csi.keelson.io/open-vswitch'
/** The label value that allows two OVN instances on one switch. */
export const SHARED_SWITCH = 'shared'

/** The versions whose change invalidates a cached node mask. */
export function networkMaskVersions(
  state: StateView,
  networks: readonly string[],
): readonly string[] {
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
    check: (node) => (network ? missingFor(view, network, node) : notKnown(view, name, node)),
  }
}

/** Nodes that reach the network. */
export function reachingNodes(state: StateView, name: string): readonly string[] {
  const view = fleetView(state)
  const { check } = networkRule(view, name)
  return view.nodes.flatMap((node, host) => (node && check(host) === null ? node.meta.name : []))
}

/** Why a node does not reach the network; undefined if it does. */
export function whyUnreachable(state: StateView, name: string, node: string): string | undefined {
  const view = fleetView(state)
  return networkRule(view, name).check(view.fleet.nodeRow(node)) ?? undefined
}

function missingFor(
  { facts, fleet, nodes, state }: FleetView,
  { meta, spec }: RecordTypes['network'],
  node: number,
): string | null {
  const owner = fleet.nodes[node]!.labels[SWITCH_LABEL] ?? SHARED_SWITCH
  if (owner !== SHARED_SWITCH) {
    return `node cannot carry network "${meta.name}" (${owner} controls its Open vSwitch)`
  }

  if (!nodes[node]?.status.capabilities.includes(CAPABILITY)) {
    const why = isTalos(nodes[node]?.status.os)
      ? 'the agent runs no OVN on Talos; use the pod network'
      : 'Open vSwitch or OVN is not responding'

    return `node cannot carry network "${meta.name}" (${why})`
  }

  const isRouted = spec.routedRanges ?? spec.ipv6From ?? spec.slaac
  if (isRouted && !nodes[node].status.capabilities.includes(ROUTED_NETWORKS)) {
    return `node cannot carry network "${meta.name}" (its agent does not support routed networks)`
  }

  const mtuProblem = whyMtuTooLarge(state, nodes[node], spec)
  if (mtuProblem) return `node cannot carry network "${meta.name}" (${mtuProblem})`
  if (spec.kind === 'Geneve') return null

  const bridge = bridgeTo(spec, fleet.nodes[node]!.labels)
  if (bridge !== undefined && facts(node).links.has(bridge)) return null

  const why = bridge === undefined ? 'no bridge is mapped to it' : `no bridge ${bridge}`
  return `node does not reach "${spec.physicalNetwork}" (${why})`
}

/** Checks a network that is defined only on the nodes, by a label or a bridge. */
function notKnown({ facts, fleet }: FleetView, name: string, node: number): string | null {
  const label = `${NETWORK_LABEL_PREFIX}${name}`
  const said = fleet.nodes[node]!.labels[label]
  if (said !== undefined ? said !== 'false' : facts(node).links.has(name)) return null
  return `node does not reach network "${name}" (no label ${label}, no such bridge)`
}

/** Only nodes that say how fast the links are of which a part is to be kept. */
export function linkRule(
  { fleet, links, state }: FleetView,
  { network }: NetworkReservation,
): Rule {
  const way = networkEgressPath(state, network)
  const label = way === TUNNEL_PATH ? ` (label ${TUNNEL_LABEL} names it)` : ''
  return {
    name: 'link-speed',
    check(node) {
      const uplinks = (links.ofWay.has(way) && links.nodes[node]!.get(way)) || []
      const { name } = fleet.nodes[node]!
      if (uplinks.length === 0) {
        return `link of ${name} for network "${network}" is not known${label}`
      }

      const silent = uplinks.find(({ bitsPerSecond }) => bitsPerSecond === undefined)
      return silent ? `link ${silent.name} of ${name} does not report its speed` : null
    },
  }
}
