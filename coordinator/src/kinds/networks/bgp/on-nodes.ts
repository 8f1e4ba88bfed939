/** Sends each speaker the sessions and routes of an external network. */
import { isIPv4 } from 'node:net'
import type { Node, Route } from '@keelson/shared/model'
import type { BgpSpec } from '@keelson/shared/node-items'
import { createGrouping, type StateView, tunnelAddressOf } from '../../../state/index.ts'
import { derivedUid } from '../../common/compose.ts'
import type { TrackedOnNodes } from '../../common/on-nodes.ts'
import { speakersOf } from '../network/bgp-speakers.ts'
import type { RouterRecord } from '../network/records.ts'
import { speakerLink } from '../network/speaker-addresses.ts'
import { upstreamRoutes } from '../network/upstream-routes.ts'

const routersByExternal = createGrouping<RouterRecord>(({ spec }) => spec.exit?.network ?? '')

/** All speakers get the same routes, so any one of them is enough. */
export const onNodes: TrackedOnNodes<'bgp'> = {
  item: 'bgp',
  table: 'network',
  dependsOn: ['floatingIp', 'loadBalancer', 'networkSecret', 'router', 'virtualMachine'],
  nodesOf(state, name) {
    const network = state.table('network').get(name)
    return network ? speakersOf(state, network) : []
  },
  desired(state, name, node) {
    const network = state.table('network').get(name)
    if (!network?.spec.bgp) return undefined

    const { asn, bfd, multihop, peers } = network.spec.bgp
    const spec: BgpSpec = {
      key: network.key,
      routerId: routerIdOf(state.nodes.get(node)!),
      asn,
      peers,
      bfd,
      multihop,
      password: state.table('networkSecret').get(name)?.bgpPassword,
      link: speakerLink(state, network, node),
      routes: announcedRoutes(state, name),
    }

    // A node can have the network's own item too, and two items cannot share a UID.
    return { uid: derivedUid(network.meta.uid, 'bgp'), spec }
  },
  // The phase and message of the assignment are the whole status.
  observed: () => undefined,
}

function announcedRoutes(state: StateView, external: string): readonly Route[] {
  return routersByExternal(state.table('router'), external)
    .flatMap((router) => upstreamRoutes(state, router))
    .sort((a, b) => (a.destination < b.destination ? -1 : 1))
}

/** BGP needs 32 bits that differ between speakers. Without IPv4, they come from the node's UID. */
function routerIdOf(node: Node): string {
  const address = tunnelAddressOf(node)
  if (isIPv4(address)) return address

  const bytes = derivedUid(node.meta.uid, 'router-id').slice(0, 6).match(/../g)!
  return [10, ...bytes.map((byte) => Number.parseInt(byte, 16))].join('.')
}
