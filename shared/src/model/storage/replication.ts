/**
 * Default replication settings and DRBD connection helpers. States use DRBD's names, such as
 * `UpToDate`.
 */
import type { NodeReplication, PeerState, ReplicationSettings } from '../../gen/model/index.ts'
import { isLocalOnlyAddress } from '../server-address.ts'

/** What holds until an operator says otherwise. */
export const DEFAULT_REPLICATION_SETTINGS: ReplicationSettings = {
  heal: true,
  healAfterMs: 3_600_000,
  healMaximumOfflinePercent: 34,
  resyncsPerNode: 2,
  resyncPaused: false,
  evacuateFailingDisks: true,
}

/**
 * Whether two nodes exchange data. They are `Connected` slightly earlier, while they compare their
 * histories; nodes in split brain repeatedly get that far and no further.
 */
export function isLinked(peer: Pick<PeerState, 'connection' | 'replication'>): boolean {
  return peer.connection === 'Connected' && peer.replication !== 'Off'
}

/**
 * Whether a node with this DRBD module may use a volume without having a replica. 8.4 cannot, and
 * before 9.2.19 and 9.3.3 its writes could be missing on a replica that had been disconnected. An
 * unknown version has no limits.
 */
export function supportsDisklessClients(moduleVersion: string): boolean {
  if (moduleVersion === '') return true

  const [major = 0, minor = 0, patch = 0] = moduleVersion.split(/\D/).map(Number)
  if (major !== 9) return major > 9
  return minor > 3 || (minor === 3 && patch >= 3) || (minor === 2 && patch >= 19)
}

/** A node in its stored form or its API form. */
interface ReplicatingNode {
  readonly status?:
    | {
        readonly replication?: NodeReplication | undefined
        readonly simulated?: boolean | undefined
      }
    | undefined
}

/** Whether the node's DRBD can attach only volumes that have a replica there. */
export function needsLocalReplica(node: ReplicatingNode | undefined): boolean {
  const drbd = node?.status?.replication
  return drbd !== undefined && !(drbd.quorum && supportsDisklessClients(drbd.moduleVersion))
}

/** Whether no peer can connect to the node's DRBD. Simulated nodes share a host. */
export function isUnreachableByPeers(node: ReplicatingNode | undefined): boolean {
  const { replication, simulated } = node?.status ?? {}
  return replication !== undefined && !simulated && isLocalOnlyAddress(replication.address)
}
