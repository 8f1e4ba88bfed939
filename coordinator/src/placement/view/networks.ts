/** Determines a network's egress path on a node: a bridge, or tunnels. */
import { parseSelector } from '@keelson/shared/model'
import type { RecordTypes, StateView } from '../../state/index.ts'
import { NETWORK_LABEL_PREFIX } from './node-facts.ts'

/** Labels of a node. */
export type Labels = Readonly<Record<string, string>>

/**
 * Bridge that leads to the physical network of a VLAN or flat network on a node: the first mapping
 * that matches the node's labels, then what its own label says, then the one of that name.
 */
export function bridgeTo(
  { bridgeMappings, physicalNetwork }: RecordTypes['network']['spec'],
  labels: Labels,
): string | undefined {
  if (bridgeMappings.length > 0) {
    return bridgeMappings.find(({ nodeSelector }) => parseSelector(nodeSelector)(labels))?.bridge
  }

  const said = labels[`${NETWORK_LABEL_PREFIX}${physicalNetwork}`]
  return said === 'false' ? undefined : said || physicalNetwork
}

/** Bridge of a node for a network that only nodes know: what its label says, or its name. */
export function bridgeNamed(state: StateView, node: string, network: string): string {
  return state.nodes.get(node)?.meta.labels[`${NETWORK_LABEL_PREFIX}${network}`] || network
}

/** One name for all networks that leave every node by the same bridge. */
export type EgressPath = string

/** The egress path of all overlay networks. */
export const TUNNEL_PATH: EgressPath = '(tunnels)'

/** The egress path of a network, with or without a record. */
export function networkEgressPath(state: StateView, network: string): EgressPath {
  const spec = state.table('network').get(network)?.spec
  if (!spec) return network
  if (spec.kind === 'Geneve') return TUNNEL_PATH
  return spec.bridgeMappings.length > 0 ? mappedWay(spec) : spec.physicalNetwork
}

function mappedWay({ bridgeMappings }: RecordTypes['network']['spec']): EgressPath {
  return bridgeMappings.map(({ bridge, nodeSelector }) => `${bridge}@${nodeSelector}`).join('|')
}

/** Whether bridge mappings choose the path's bridge by node labels. */
export function isMappedPath(way: EgressPath | undefined): boolean {
  return way?.includes('@') === true
}

/** The paths that bridge mappings define, each with one of its networks. */
export function mappedEgressPaths(
  state: StateView,
): ReadonlyMap<EgressPath, RecordTypes['network']['spec']> {
  const ways = new Map<EgressPath, RecordTypes['network']['spec']>()
  for (const { spec } of state.table('network').values()) {
    if (spec.kind !== 'Geneve' && spec.bridgeMappings.length > 0) ways.set(mappedWay(spec), spec)
  }

  return ways
}
