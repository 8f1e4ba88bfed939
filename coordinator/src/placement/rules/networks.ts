/** Node filters for network reachability and reserved bandwidth. */

import { isTalos, type NetworkReservation } from '@keelson/shared/model'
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
const NETWORK_CAPABILITY = 'network'
/** The node label for the owner of its Open vSwitch, set by the Kubernetes layer. */
export const SWITCH_LABEL = 'csi.keelson.io/open-vswitch'
/** The label value that allows two OVN instances on one switch. */
export const SHARED_SWITCH = 'shared'

/**
 * Returns a version string for each network, for the cache key of a VM's allowed nodes, so that a
 * change to a network invalidates the entry. A network without a record is represented by its name.
 */
export function networkMaskVersions(
  state: StateView,
  networks: readonly string[],
): readonly string[] {
  return networks.map((name) => {
    const { meta } = state.table('network').get(name) ?? {}
    return meta ? `${meta.uid}/${meta.generation}` : name
  })
}

/** Requires a node that can reach the network. */
export function networkRule(view: FleetView, name: string): Rule {
  const network = view.state.table('network').get(name)
  return {
    name: 'network',
    check: (node) =>
      network
        ? whyManagedNetworkUnreachable(view, network, node)
        : whyUnmanagedNetworkUnreachable(view, name, node),
  }
}

/** Nodes that reach the network. */
export function reachingNodes(state: StateView, name: string): readonly string[] {
  const view = fleetView(state)
  const { check } = networkRule(view, name)
  return view.nodes.flatMap((node, nodeRow) =>
    node && check(nodeRow) === null ? node.meta.name : [],
  )
}

/** Why a node does not reach the network; undefined if it does. */
export function whyUnreachable(state: StateView, name: string, node: string): string | undefined {
  const view = fleetView(state)
  return networkRule(view, name).check(view.fleet.nodeRow(node)) ?? undefined
}

/** Explains why VMs on a node cannot connect to a Keelson-managed network; null if they can. */
function whyManagedNetworkUnreachable(
  { facts, fleet, nodes, state }: FleetView,
  { meta, spec }: RecordTypes['network'],
  node: number,
): string | null {
  const { labels } = fleet.nodes[node]!
  const nodeRecord = nodes[node]

  // The label names other software that controls the node's Open vSwitch, if there is any.
  const switchOwner = labels[SWITCH_LABEL] ?? SHARED_SWITCH
  if (switchOwner !== SHARED_SWITCH) {
    return `node cannot carry network "${meta.name}" (${switchOwner} controls its Open vSwitch)`
  }

  if (!nodeRecord?.status.capabilities.includes(NETWORK_CAPABILITY)) {
    const reason = isTalos(nodeRecord?.status.os)
      ? 'the agent runs no OVN on Talos; use the pod network'
      : 'Open vSwitch or OVN is not responding'

    return `node cannot carry network "${meta.name}" (${reason})`
  }

  const mtuProblem = whyMtuTooLarge(state, nodeRecord, spec)
  if (mtuProblem) return `node cannot carry network "${meta.name}" (${mtuProblem})`
  if (spec.kind === 'Geneve') return null

  // Unlike an overlay, a VLAN or flat network needs a bridge to its physical network.
  const bridge = bridgeTo(spec, labels)
  if (bridge !== undefined && facts(node).links.has(bridge)) return null

  const reason = bridge === undefined ? 'no bridge is mapped to it' : `no bridge ${bridge}`
  return `node does not reach "${spec.physicalNetwork}" (${reason})`
}

/**
 * Explains why a node does not reach a network that has no Keelson record; null if it does. The
 * node's label for the network decides. Without a label, the node needs a link of that name.
 */
function whyUnmanagedNetworkUnreachable(
  { facts, fleet }: FleetView,
  name: string,
  node: number,
): string | null {
  const label = `${NETWORK_LABEL_PREFIX}${name}`
  const labelValue = fleet.nodes[node]!.labels[label]
  const isReachable =
    labelValue !== undefined ? labelValue !== 'false' : facts(node).links.has(name)
  if (isReachable) return null
  return `node does not reach network "${name}" (no label ${label}, no such bridge)`
}

/** Requires a node that reports the speed of each uplink on which bandwidth is to be reserved. */
export function linkRule(
  { fleet, links, state }: FleetView,
  { network }: NetworkReservation,
): Rule {
  const egressPath = networkEgressPath(state, network)
  const labelHint = egressPath === TUNNEL_PATH ? ` (label ${TUNNEL_LABEL} names it)` : ''
  return {
    name: 'link-speed',
    check(node) {
      // The egress path is the bridge or tunnel device that carries the network.
      const isBandwidthTracked = links.columnsByPath.has(egressPath)
      const uplinks = isBandwidthTracked ? (links.nodes[node]!.get(egressPath) ?? []) : []

      const { name } = fleet.nodes[node]!
      if (uplinks.length === 0) {
        return `link of ${name} for network "${network}" is not known${labelHint}`
      }

      const withoutSpeed = uplinks.find(({ bitsPerSecond }) => bitsPerSecond === undefined)
      return withoutSpeed ? `link ${withoutSpeed.name} of ${name} does not report its speed` : null
    },
  }
}
