/** Checks whether a node's links can carry a network's MTU, including tunnel overhead. */
import type { NetworkLink, NetworkSpec, NicFacts, Node } from '@keelson/shared/model'
import { mtuInsideWireguard } from '@keelson/shared/node-items'
import { type StateView, tunnelAddressOf } from '../../state/index.ts'
import { bridgeTo, TUNNEL_LABEL } from '../view/index.ts'

/** Outer IP, UDP and Geneve headers with OVN's option, and the inner Ethernet header. */
const GENEVE_OVERHEAD_BYTES = { ipv4: 58, ipv6: 78 } as const

/**
 * Explains why a node's link cannot carry a network's MTU, including the Geneve and WireGuard
 * headers of an overlay network. Returns undefined if the MTU fits, if the network sets no MTU, or
 * if the link's MTU is not known.
 */
export function whyMtuTooLarge(
  state: StateView,
  node: Node,
  spec: NetworkSpec,
  isEncrypted: boolean = state.cluster.get('info')?.transitEncryption !== undefined,
): string | undefined {
  if (spec.mtuBytes === 0) return undefined

  const nics = state.inventory.get(`${node.meta.name}/nics`)?.facts as NicFacts | undefined
  const links = nics?.links ?? []
  const isOverlay = spec.kind === 'Geneve'
  const link = isOverlay ? tunnelLink(node, links) : bridgeLink(node, spec, links)
  if (link?.mtu === undefined) return undefined

  const geneveBytes = isOverlay ? geneveOverheadBytes(node) : 0
  if (isOverlay && isEncrypted) {
    const maxBytes = mtuInsideWireguard(link.mtu) - geneveBytes
    if (spec.mtuBytes > maxBytes) {
      return `MTU ${spec.mtuBytes} exceeds the ${maxBytes} that ${link.name} carries with encryption`
    }
  }

  const neededBytes = spec.mtuBytes + geneveBytes
  if (link.mtu >= neededBytes) return undefined
  return `MTU ${spec.mtuBytes} needs a link MTU of ${neededBytes}, and ${link.name} has ${link.mtu}`
}

function geneveOverheadBytes(node: Node): number {
  const isIpv6Underlay = tunnelAddressOf(node).split(':').length > 2
  return GENEVE_OVERHEAD_BYTES[isIpv6Underlay ? 'ipv6' : 'ipv4']
}

/** The bridge that carries a VLAN or flat network on the node. */
function bridgeLink(
  node: Node,
  spec: NetworkSpec,
  links: readonly NetworkLink[],
): NetworkLink | undefined {
  const bridge = bridgeTo(spec, node.meta.labels)
  return links.find(({ name }) => name === bridge)
}

/** The link that tunnels use or, if that is not known, the NIC with the largest MTU. */
function tunnelLink(node: Node, links: readonly NetworkLink[]): NetworkLink | undefined {
  const address = tunnelAddressOf(node)
  return (
    links.find(({ name }) => name === node.meta.labels[TUNNEL_LABEL]) ??
    links.find(({ ipAddresses }) => ipAddresses?.includes(address)) ??
    links.filter(({ kind }) => kind === 'PHYSICAL').sort((a, b) => (b.mtu ?? 0) - (a.mtu ?? 0))[0]
  )
}
