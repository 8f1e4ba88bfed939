/** What a host says of its replica: its phase, a sentence, and what follows for the volume. */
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
  wasMade,
} from '@keelson/shared/model'
import { type Draft, firstReplica } from '../../state/index.ts'
import { withStatus } from './volume.ts'

/** The replica with a report of its host. */
export function replicaWithReport(replica: Replica, item: ObservedReplica, now: number): Replica {
  const { lastWords: _, replication: __, ...before } = replica
  const lastWords = knowsData(item) ? undefined : lastWordsOf(replica)
  const seen = {
    ...phaseOf(replica, item),
    reportedAt: now,
    ...(item.replication && { replication: item.replication }),
    ...(lastWords && { lastWords }),
  }
  // A tie-breaker has a usable device only while the volume is attached there.
  if (replica.role === 'TieBreaker' && item.replication?.role !== 'Primary')
    return { ...before, ...seen, devicePath: '', kernelDevice: '' }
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

/** Whether the host can tell how its data is: not before the device is up, nor without its disk. */
function knowsData({ replication }: Pick<Replica, 'replication'>): boolean {
  return /^(UpToDate|Outdated|Inconsistent)$/.test(replication?.disk ?? '')
}

function lastWordsOf(replica: Replica): Replica['lastWords'] {
  const { lastWords, replication, reportedAt = 0 } = replica
  return replication && knowsData(replica) ? { replication, reportedAt } : lastWords
}

/**
 * A replicated device that is there is usable only once its data is up to date, or once it reaches
 * somebody's data if it has none.
 */
function phaseOf(replica: Replica, item: ObservedReplica): Pick<Replica, 'phase' | 'message'> {
  const { message, replication } = item
  const phase = replicaPhase(item.phase)
  if (!replication) return { phase, message }
  // A tie-breaker that is to get a disk may report once more before it has learned of that.
  const awaitsDisk = isDiskful(replica) && !wasMade(replica) && replication.disk === 'Diskless'
  if (awaitsDisk && phase !== 'Failed') return { phase: 'Pending', message: 'being set up' }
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
  if (disk === 'Unconfigured')
    return { phase: 'Pending', message: 'not participating in replication' }
  if (disk === 'Diskless' || disk === 'Failed')
    return { phase: 'Failed', message: 'its backing disk failed and was detached' }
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
 * What a host says of the volume as a whole. Once there is data that counts, nobody begins the
 * volume anew, and once there is a file system, nobody makes one: the host that was told to is told
 * so. Changes to give up are given up once their host exchanges data with the others.
 */
export function learnFrom(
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
  // Whoever is not made yet gets the data from now on, not what the volume began as.
  if (began && sourceOf(volume) !== '')
    for (const one of volume.status.replicas)
      if (isDiskful(one) && !wasMade(one)) draft.touchNode(one.node)
  if (gaveUp) draft.touchNode(seen.node)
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
