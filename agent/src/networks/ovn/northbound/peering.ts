/**
 * Builds the OVN northbound rows for router peering. Peering links are local to each node: packets
 * leave it on the other router's network.
 */
import type { Router } from '../desired-state.ts'
import type { Row } from '../row-diff.ts'
import { derivedMac, routeRows, routerPortRow, stripPrefixLength } from './ports.ts'

/** Both ends of every peering link, lower number first. Not visible elsewhere. */
const ENDS = [
  ['169.254.253.1/30', 'fd6b:6565:6c73:1::1/64'],
  ['169.254.253.2/30', 'fd6b:6565:6c73:1::2/64'],
] as const

/** What a router needs for its links to others. */
export interface PeerRows {
  readonly ports: readonly Row[]
  readonly routes: readonly Row[]
}

/** A router's links to its peers on this node. */
export function peerRows({ peers, spec, uid }: Router): PeerRows {
  const links = peers.map((peer) => {
    const isFirst = spec.key < peer.spec.key
    const [own, other] = isFirst ? ENDS : ENDS.toReversed()
    const name = portOf(uid, peer.uid)
    const port = routerPortRow(name, derivedMac('peer', spec.key), own!)
    const subnets = peer.interfaces.flatMap(({ network }) => network.spec.subnets)
    const hops = other!.map(stripPrefixLength)
    const routes = subnets.flatMap(({ cidr }) => routeRows(uid, cidr, hops))
    return {
      port: { ...port, columns: { ...port.columns, peer: [portOf(peer.uid, uid)] } },
      // All links have the same addresses: the port says which one is meant.
      routes: routes.map((row) => ({
        ...row,
        uid: `${name}/${row.uid}`,
        columns: { ...row.columns, output_port: [name] },
      })),
    }
  })

  return { ports: links.map(({ port }) => port), routes: links.flatMap(({ routes }) => routes) }
}

function portOf(router: string, peer: string): string {
  return `${router}/peer/${peer}`
}
