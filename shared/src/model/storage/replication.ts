/**
 * Default replication settings and DRBD connection helpers. States use DRBD's names, such as
 * `UpToDate`.
 */
import type { PeerState, ReplicationSettings } from '../../gen/model/index.ts'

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
