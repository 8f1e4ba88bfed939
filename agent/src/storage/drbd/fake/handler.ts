/** The effect of `../disconnected-handler.ts` on a writer without a complete disk. */
import { hasSeveralDataPeers } from '../sync-source.ts'
import {
  attachedMetadataOf,
  connectedTo,
  isUpToDate,
  type Link,
  nodeOf,
  peerOf,
  type ReplicaGroup,
  reachesData,
} from './replica-group.ts'

/** Runs on both ends of a connection that has just been lost. */
export function runDisconnectedHandler(group: ReplicaGroup, link: Link): void {
  for (const end of link.up ? link.ends : []) {
    if (!end.primary || end.isHeld || isUpToDate(end) || !hasSeveralDataPeers(end.config)) continue

    if (attachedMetadataOf(end)?.state === 'Inconsistent') {
      end.standAlone.add(nodeOf(peerOf(link, end)))
    }

    if (reachesData(group, end)) continue

    const connected = connectedTo(group, end).map(nodeOf)
    for (const { node } of end.config.replication.peers) {
      if (!connected.includes(node)) end.standAlone.add(node)
    }
  }
}
