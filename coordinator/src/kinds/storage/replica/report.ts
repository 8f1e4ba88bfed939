/** Applies a node's replica report to the replica's phase and message, and to the volume. */
import {
  type ItemPhase,
  isDiskful,
  isLinked,
  type ObservedReplica,
  type PeerState,
  type Replica,
  type ReplicaPhase,
  type ReplicationState,
  sourceOf,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { type Draft, firstReplica } from '../../../state/index.ts'
import { touchNodes, withStatus } from './volume-record.ts'

/** The replica with a report of its node. */
export function replicaWithReport(replica: Replica, item: ObservedReplica, now: number): Replica {
  const { lastWords: _, replication: __, reportedEpoch: ___, ...before } = replica
  const lastWords = knowsData(item) ? undefined : lastWordsOf(replica)
  const seen = {
    ...phaseOf(replica, item),
    reportedAt: now,
    ...(item.epoch !== undefined && { reportedEpoch: item.epoch }),
    ...(item.replication && { replication: item.replication }),
    ...(lastWords && { lastWords }),
  }
  // A tiebreaker has a usable device only while the volume is attached there.
  if (replica.role === 'TieBreaker' && item.replication?.role !== 'Primary') {
    return { ...before, ...seen, devicePath: '', kernelDevice: '' }
  }

  const reached = {
    devicePath: item.devicePath || replica.devicePath,
    kernelDevice: item.kernelDevice,
  }
  if (!isDiskful(replica)) return { ...before, ...reached, ...seen }
  return {
    ...before,
    ...reached,
    // A replica that is not there at present keeps its size: that it once was made matters.
    sizeBytes: item.sizeBytes || replica.sizeBytes,
    allocatedBytes: item.allocatedBytes,
    ...seen,
  }
}

/**
 * Whether the node knows the state of its data: not before the device is up, nor without its disk.
 */
function knowsData({ replication }: Pick<Replica, 'replication'>): boolean {
  return /^(UpToDate|Outdated|Inconsistent)$/.test(replication?.disk ?? '')
}

function lastWordsOf(replica: Replica): Replica['lastWords'] {
  const { lastWords, replication, reportedAt = 0 } = replica
  return replication && knowsData(replica) ? { replication, reportedAt } : lastWords
}

/**
 * An existing replicated device is usable only once its data is up to date or, if diskless, once it
 * reaches a peer's data.
 */
function phaseOf(replica: Replica, item: ObservedReplica): Pick<Replica, 'phase' | 'message'> {
  const { message, replication } = item
  const phase = replicaPhase(item.phase)
  if (!replication) return { phase, message }

  // A tiebreaker that is becoming diskful may report once more before it receives that change.
  const awaitsDisk =
    isDiskful(replica) && !wasProvisioned(replica) && replication.disk === 'Diskless'
  if (awaitsDisk && phase !== 'Failed') {
    const cause = phase === 'Pending' ? message : ''
    return { phase: 'Pending', message: cause || 'being set up' }
  }

  const judged = isDiskful(replica)
    ? judgeData(replication, Math.max(item.sizeBytes, 1))
    : judgeReach(replication)

  const usable = phase === 'Ready' ? judged.phase : phase
  return { phase: usable, message: message || judged.message }
}

function replicaPhase(phase: ItemPhase): ReplicaPhase {
  return phase === 'Ready' ? 'Ready' : phase === 'Failed' ? 'Failed' : 'Pending'
}

type Judgement = Pick<Replica, 'phase' | 'message'>

function judgeData({ disk, peers }: ReplicationState, sizeBytes: number): Judgement {
  const apart = peers.filter(({ connection }) => connection !== 'Connected')
  if (disk === 'UpToDate') return { phase: 'Ready', message: apart.map(apartWords).join(', ') }

  if (disk === 'Unconfigured') {
    return { phase: 'Pending', message: 'not participating in replication' }
  }

  if (disk === 'Diskless' || disk === 'Failed') {
    return { phase: 'Failed', message: 'its backing disk failed and was detached' }
  }

  const source = peers.find(({ replication }) => /^(Paused)?Sync(Target|T)$/.test(replication))
  if (!source) return { phase: 'Pending', message: `its data is ${disk}` }

  const percent = `${equalPercent(source.outOfSyncBytes, sizeBytes)} % in sync with ${source.node}`
  const waits = source.replication === 'SyncTarget' ? 'is resyncing' : 'is queued for resync'
  return { phase: 'Pending', message: `${waits}, ${percent}` }
}

function judgeReach({ peers }: ReplicationState): Judgement {
  const reached = peers.some(isLinked)
  const message = peers.map(apartWords).join(', ')
  return reached ? { phase: 'Ready', message: '' } : { phase: 'Pending', message }
}

function apartWords({ connection, node }: PeerState): string {
  if (connection === 'Connected') return `DRBD handshake with ${node} in progress`
  return `not connected to ${node} (${connection})`
}

/**
 * Records that the volume is initialized or has a file system, so that neither step is repeated,
 * and updates the node that was to do it. A pending discard ends once its node is connected to its
 * peers.
 */
export function applyReportToVolume(
  draft: Draft,
  volume: Volume,
  seen: Replica,
  item: ObservedReplica,
): Volume {
  const { discardingNode, ...status } = volume.status
  const began = !status.initialized && isDiskful(seen) && item.replication?.disk === 'UpToDate'
  const made = status.filesystem === undefined && item.filesystem
  const gaveUp = discardingNode === seen.node && isInTouch(volume, seen)
  if (!began && !made && !gaveUp) return volume
  if (began || made) draft.touchNode(firstReplica(volume)?.node ?? seen.node)

  // Replicas not yet provisioned now get the current data, not the volume's original source.
  if (began && sourceOf(volume) !== '') {
    for (const one of volume.status.replicas) {
      if (isDiskful(one) && !wasProvisioned(one)) draft.touchNode(one.node)
    }
  }

  // The peers lose their permission to promote outdated data.
  if (gaveUp) touchNodes(draft, volume)
  return withStatus(volume, {
    ...(gaveUp && { discardingNode: undefined }),
    ...(began && { initialized: true }),
    ...(made && { filesystem: made }),
  })
}

function isInTouch({ status }: Volume, { replication }: Replica): boolean {
  const copies = status.replicas.filter(isDiskful).map(({ node }) => node)
  const peers = replication?.peers.filter(({ node }) => copies.includes(node)) ?? []
  return peers.some(isLinked) && peers.every(({ connection }) => connection !== 'StandAlone')
}

/** How much of a replica is there; 0 until the copy has begun. */
export function copiedPercent(replica: Replica | undefined): number {
  const peers = replica?.replication?.peers ?? []
  const source = peers.find(({ replication }) => replication === 'SyncTarget')
  if (!source || !replica?.sizeBytes) return 0
  return equalPercent(source.outOfSyncBytes, replica.sizeBytes)
}

/** How much of a replica is equal with where its data comes from. */
function equalPercent(outOfSyncBytes: number, sizeBytes: number): number {
  return Math.floor((1 - Math.min(outOfSyncBytes / sizeBytes, 1)) * 100)
}
