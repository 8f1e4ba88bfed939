/** Explains a volume's sole copies and retired replicas, in the CLI, the console and findings. */
import type { PeerState } from '../../gen/model/index.ts'
import { isLinked } from './replication.ts'

interface Holder {
  readonly node: string
  readonly remote?: boolean | undefined
}

interface Member {
  readonly node: string
  readonly replication?:
    | { readonly peers: readonly Pick<PeerState, 'node' | 'connection' | 'replication'>[] }
    | undefined
}

/** Says why a sole copy matters. `isAlone`: its node writes without waiting for a second disk. */
export function describeSoleCopy({ node, remote }: Holder, isAlone: boolean): string {
  if (node === '') {
    return 'any replica may have the newest data, so the volume waits until all are connected'
  }

  if (remote) return `${node} writes only to the disks of other nodes, so a failover needs them all`

  const writes = isAlone ? 'writes without a second disk' : 'may have writes that no other disk has'
  return `${node} ${writes}; if it fails, the volume waits for it`
}

/** Says why the node of a retired replica is still listed. */
export function describeRetiredNode(node: string, hasReplica: boolean): string {
  return hasReplica
    ? `${node} keeps its data until the other replicas are proven current`
    : `${node} is gone, and counts as missing until the other replicas are proven current`
}

/** The sole copy that a replica is cut off from. DRBD may still call that replica UpToDate. */
export function unreachedSoleCopy(
  soleCopies: readonly Holder[],
  replica: Member,
): string | undefined {
  const reaches = (node: string): boolean =>
    node === replica.node ||
    (replica.replication?.peers.some((peer) => peer.node === node && isLinked(peer)) ?? false)

  return soleCopies.find(({ node, remote }) => !remote && !reaches(node))?.node
}
