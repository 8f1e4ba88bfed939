/** How replicas of one volume are kept equal. States are DRBD's own words, such as `UpToDate`. */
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
 * Whether two hosts exchange data. They are `Connected` a moment earlier, while they compare their
 * histories; hosts that went apart get that far again and again, and no further.
 */
export function isLinked(peer: Pick<PeerState, 'connection' | 'replication'>): boolean {
  return peer.connection === 'Connected' && peer.replication !== 'Off'
}
