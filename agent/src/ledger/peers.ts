/** Finds the other nodes that a desired state names. */
import type { DesiredItem, DesiredState } from '@keelson/shared/model'
import { specField } from '@keelson/shared/node-items'

/** Another node, and its replication address. */
export interface Peer {
  readonly node: string
  readonly address: string
}

/** The nodes that share a volume, a network or the WireGuard mesh with this one. */
export function knownPeers(desired: DesiredState | undefined): readonly Peer[] {
  const named = [
    ...(desired?.replicas ?? []).flatMap(({ replication }) => replication?.peers ?? []),
    ...(desired?.items ?? []).flatMap(peersOf),
  ]

  const others = named.filter(({ address, node }) => address !== '' && node !== desired?.node)
  return [...new Map(others.map(({ address, node }) => [node, { node, address }])).values()]
}

function peersOf({ kind, spec }: DesiredItem): readonly Peer[] {
  if (kind === 'wireguard') return specField('wireguard', spec, 'peers') ?? []
  if (kind !== 'port') return []

  const node = specField('port', spec, 'node')
  return node ? [{ node, address: specField('port', spec, 'tunnelAddress') ?? '' }] : []
}
