/**
 * Decides which replicas are current: known to have every acknowledged write. That follows from the
 * volume's record and one report. Each write is on a recorded number of disks or on a recorded sole
 * copy, and DRBD compares the data of any two replicas that connect.
 */

import type { Replica, SoleCopy, Volume } from '@keelson/shared/model'
import {
  dataReplicas,
  recordedCopies,
  replicationProfileOf,
  type StateView,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { hasComparedWith, isConnected, seesUpToDate } from './connections.ts'
import { isFresh, isReporting } from './epochs.ts'
import { describeUnsentWrites } from './out-of-sync.ts'
import { findReplica } from './status.ts'
import { activeWriters } from './writers.ts'

/**
 * Whether a fresh report proves that the replica has every write. The end of each writer begins an
 * epoch, so without a writer that report is later than the last write.
 */
export function isCurrent(state: StateView, volume: Volume, replica: Replica): boolean {
  return isFresh(state, replica) && showsAllWrites(state, volume, replica)
}

/**
 * Whether the replica had every write at its last report. That is enough to accept a request, but
 * not to promote a node or to delete data.
 */
export function showsAllWrites(state: StateView, volume: Volume, replica: Replica): boolean {
  return hasUsableData(volume, replica) && nodesNewerThan(state, volume, replica).length === 0
}

/** The online data replicas that had every write at their last report. */
export function replicasWithAllWrites(state: StateView, volume: Volume): readonly Replica[] {
  return dataReplicas(volume).filter(
    (replica) => isOnline(state, replica.node) && showsAllWrites(state, volume, replica),
  )
}

/** The nodes that may have writes which the replica lacks, judging by its last report. */
export function nodesNewerThan(
  state: StateView,
  volume: Volume,
  replica: Replica,
): readonly string[] {
  const { soleCopies = [] } = volume.status
  const peers = dataReplicas(volume)
    .map(({ node }) => node)
    .filter((node) => node !== replica.node && !isGivenUp(volume, node))

  if (!hasUsableData(volume, replica)) return peers

  const ahead = peersWithUnsentWrites(state, volume, replica)
  if (ahead.length > 0 || isVouchedForByWriter(state, volume, replica)) return ahead

  const uncompared = [
    ...peers.filter((node) => !hasComparedWith(replica, node)),
    ...retiredHolders(state, volume, replica, peers),
  ]

  if (soleCopies.length > 0) {
    return [...new Set(soleCopies.flatMap((copy) => possibleHolders(copy, replica, uncompared)))]
  }

  // Too few disks to have completed a write by themselves: a compared one has each of their writes.
  return uncompared.length < recordedCopies(volume) ? [] : uncompared
}

/** The replicas that have left, and may still have writes which `replica` lacks. */
function retiredHolders(
  state: StateView,
  { status }: Volume,
  { node }: Replica,
  peers: readonly string[],
): readonly string[] {
  // DRBD 8.4 cannot compare a retired replica once it has a successor. It got that only when
  // another was current, and every writer since is listed.
  const isFullPair =
    peers.length > 0 && replicationProfileOf(state.nodes.get(node))?.quorum === false

  return isFullPair ? [] : (status.retiredNodes ?? [])
}

/** DRBD 8.4 can call two connected replicas UpToDate while one has writes marked for the other. */
function peersWithUnsentWrites(
  state: StateView,
  volume: Volume,
  replica: Replica,
): readonly string[] {
  return dataReplicas(volume)
    .filter((peer) => describeUnsentWrites(state, volume, peer, replica) !== undefined)
    .map(({ node }) => node)
}

/** The nodes that may have a sole copy's writes, and that `replica` has not been compared with. */
function possibleHolders(
  { node, remote, stage }: SoleCopy,
  replica: Replica,
  uncompared: readonly string[],
): readonly string[] {
  if (!remote) return node === replica.node || hasComparedWith(replica, node) ? [] : [node]

  // A remote writer's own disk, if it regains one, takes no write alone once it requires quorum.
  return uncompared.filter((other) => other !== node || stage !== 'Guarded')
}

/** A running primary has, or remembers, the newest data, so its word is proof. */
function isVouchedForByWriter(state: StateView, volume: Volume, replica: Replica): boolean {
  const [writer, second] = activeWriters(volume)
  if (!writer || second || writer.isUnconfirmed || writer.stage === 'Replaced') return false

  const primary = findReplica(volume, writer.node)
  if (primary?.replication?.role !== 'Primary' || !isReporting(state, primary)) return false
  if (primary.node === replica.node) return true

  // The last report of a writer that has just died still shows its peers in sync.
  return seesUpToDate(primary, replica.node) && isConnected(replica, primary.node)
}

/** Whether the replica reports complete data that nobody has given up or superseded. */
export function hasUsableData(volume: Volume, { node, replication }: Replica): boolean {
  if (isGivenUp(volume, node)) return false
  if (replication?.disk !== 'Consistent') return replication?.disk === 'UpToDate'

  // DRBD 8.4 says this of a disk that came up alone. If the disk had failed, another node's writer
  // went on without it, and without freezing.
  return (volume.status.writers ?? []).every(
    (writer) => writer.node === node || writer.stage === 'Waiting',
  )
}

/** Whether a replica that gives up its data has an intact peer to copy every block from. */
export function mayResetReplica(volume: Volume, { node }: Replica): boolean {
  const isIntact = (peer: Replica): boolean =>
    peer.phase !== 'Failed' && hasUsableData(volume, peer)

  return isGivenUp(volume, node) && dataReplicas(volume).some(isIntact)
}

/** Whether the node is to discard its changes, and may therefore lack acknowledged writes. */
export function isGivenUp(volume: Volume, node: string): boolean {
  const { discardingNode, soleCopies } = volume.status

  // Without a sole copy, both disks of a pair have every write. The discard only parts two frozen
  // primaries then, and either replica can take over.
  return node === discardingNode && (soleCopies !== undefined || dataReplicas(volume).length !== 2)
}

/** The data replicas that `witness` reports as UpToDate, with its own. */
export function inSyncWith(state: StateView, volume: Volume, witness: Replica): readonly Replica[] {
  return dataReplicas(volume).filter((replica) =>
    replica.node === witness.node
      ? hasUsableData(volume, witness)
      : seesUpToDate(witness, replica.node) &&
        describeUnsentWrites(state, volume, witness, replica) === undefined,
  )
}

/** The complete disks that a node writes to, including those from which a primary resyncs. */
export function countCompleteDisks(state: StateView, volume: Volume, writer: Replica): number {
  const peers = writer.replication?.role === 'Primary' ? writer.replication.peers : []
  const syncSources = peers.filter(
    ({ disk, replication }) =>
      disk === 'UpToDate' && /^(SyncTarget|PausedSyncT)$/.test(replication),
  )

  return inSyncWith(state, volume, writer).length + syncSources.length
}
