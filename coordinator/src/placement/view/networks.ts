/** Determines a network's egress path on a node: a bridge, or tunnels. */
import { parseSelector } from '@keelson/shared/model'
import type { RecordTypes, StateView } from '../../state/index.ts'
import { NETWORK_LABEL_PREFIX } from './node-facts.ts'

/** Labels of a node. */
export type Labels = Readonly<Record<string, string>>

/**
 * The bridge that connects a node to the physical network of a VLAN or flat network. If the network
 * has bridge mappings, the first that matches the node's labels decides. Otherwise the node's
 * network label names the bridge, which defaults to the name of the physical network. Undefined if
 * the node is not connected: no mapping matches, or the label is "false".
 */
export function bridgeTo(
  { bridgeMappings, physicalNetwork }: RecordTypes['network']['spec'],
  labels: Labels,
): string | undefined {
  if (bridgeMappings.length > 0) {
    return bridgeMappings.find(({ nodeSelector }) => parseSelector(nodeSelector)(labels))?.bridge
  }

  const labelValue = labels[`${NETWORK_LABEL_PREFIX}${physicalNetwork}`]
  return labelValue === 'false' ? undefined : labelValue || physicalNetwork
}

/**
 * The bridge that a node uses for a network that Keelson does not manage: the value of the node's
 * label for that network, or else the network's own name.
 */
export function bridgeNamed(state: StateView, node: string, network: string): string {
  return state.nodes.get(node)?.meta.labels[`${NETWORK_LABEL_PREFIX}${network}`] || network
}

/** An identifier shared by the networks that use the same bridge as each other on every node. */
export type EgressPath = string

/** The egress path of all overlay networks. */
export const TUNNEL_PATH: EgressPath = '(tunnels)'

/**
 * Identifies how a network's traffic leaves a node, so that networks on the same bridge, or all
 * overlay networks, get the same ID. A network without a record is identified by its name.
 */
export function networkEgressPath(state: StateView, network: string): EgressPath {
  const spec = state.table('network').get(network)?.spec
  if (!spec) return network
  if (spec.kind === 'Geneve') return TUNNEL_PATH
  return spec.bridgeMappings.length > 0 ? pathOfMappings(spec) : spec.physicalNetwork
}

function pathOfMappings({ bridgeMappings }: RecordTypes['network']['spec']): EgressPath {
  return bridgeMappings.map(({ bridge, nodeSelector }) => `${bridge}@${nodeSelector}`).join('|')
}

/** Whether the path ID was built from bridge mappings, which are encoded as "bridge@selector". */
export function isMappedPath(path: EgressPath | undefined): boolean {
  return path?.includes('@') === true
}

/**
 * Collects the distinct bridge mappings of all VLAN and flat networks. Maps the ID (egress path) of
 * each list of mappings to the spec of a network that uses it.
 */
export function mappedEgressPaths(
  state: StateView,
): ReadonlyMap<EgressPath, RecordTypes['network']['spec']> {
  const paths = new Map<EgressPath, RecordTypes['network']['spec']>()
  for (const { spec } of state.table('network').values()) {
    if (spec.kind !== 'Geneve' && spec.bridgeMappings.length > 0) {
      paths.set(pathOfMappings(spec), spec)
    }
  }

  return paths
}
