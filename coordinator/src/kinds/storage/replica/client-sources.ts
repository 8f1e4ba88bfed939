/**
 * Keeps a diskless node on current data between its confirmation and its promotion. Its agent may
 * restart it in that time. DRBD then forgets which data it has seen, and accepts a stale replica.
 */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { hasComparedWith } from './connections.ts'
import { inSyncWith, isCurrent } from './current-replicas.ts'
import { withNewEpoch } from './epochs.ts'
import { findReplica } from './status.ts'
import { findWriter, withWriter } from './writers.ts'

/** A replica that is being created reports no disk either, but is about to attach an empty one. */
export function hasFailedDisk({ phase, replication }: Replica): boolean {
  return replication?.disk === 'Diskless' && phase !== 'Pending'
}

function isUnpromotedClient(replica: Replica): boolean {
  const hasNoDisk = !isDiskful(replica) || hasFailedDisk(replica)
  return hasNoDisk && replica.replication?.role === 'Secondary'
}

/** The replicas to which a confirmed node is limited, if another one could pass for current. */
export function sourcesOf(
  state: StateView,
  volume: Volume,
  client: Replica,
): readonly string[] | undefined {
  if (!isUnpromotedClient(client)) return undefined

  const current = inSyncWith(state, volume, client).find((one) => isCurrent(state, volume, one))
  if (!current) return undefined

  // A replica that has been compared with a current one is current too, or knows that it is not.
  const isKnown = ({ node }: Replica): boolean =>
    node === client.node || node === current.node || hasComparedWith(current, node)
  if (dataReplicas(volume).every(isKnown)) return undefined

  return inSyncWith(state, volume, current).map(({ node }) => node)
}

/** Whether the writer on `node` has to refuse a data replica for now. */
export function isUnprovenSource(volume: Volume, node: string, peer: Replica): boolean {
  const { sources } = findWriter(volume, node) ?? {}
  return sources !== undefined && isDiskful(peer) && !sources.includes(peer.node)
}

/** Lifts the limit once a client is promoted, and doubts one that loses its replicas before. */
export function followClients(state: StateView, original: Volume): Volume {
  let volume = original
  for (const { sources, ...writer } of original.status.writers ?? []) {
    const client = findReplica(volume, writer.node)
    if (writer.stage !== 'Attached' || !client) continue

    // A node that is in doubt is promoted only beside all replicas, so it has to admit them.
    if (writer.isUnconfirmed || client.replication?.role === 'Primary') {
      if (sources) volume = withWriter(volume, writer.node, writer)
    } else if (isUnpromotedClient(client) && inSyncWith(state, volume, client).length === 0) {
      volume = withWriter(volume, writer.node, { ...writer, isUnconfirmed: true })
      volume = withNewEpoch(state, volume, writer.node)
    }
  }

  return volume
}
