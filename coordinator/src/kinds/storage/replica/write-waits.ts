/** Says why a node cannot write, or none could, in the volume's Writable condition. */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected } from './connections.ts'
import { countCompleteDisks, replicasWithAllWrites } from './current-replicas.ts'
import { hasSynced } from './preconditions.ts'
import { type Obstacle, whyNoCurrentSource, whyNoneCurrent, whyNotCurrent } from './proof.ts'
import { findSoleCopy } from './sole-copies.ts'
import { findReplica } from './status.ts'
import { activeWriters, findWriter, mayStillWrite } from './writers.ts'

/**
 * Undefined if every attached node writes, or only waits for a report that is on its way. A
 * detached volume needs a replica that could be promoted.
 */
export function whyNotWritable(state: StateView, volume: Volume): Obstacle | undefined {
  if (!volume.status.initialized) return undefined

  const { attachments } = volume.status
  if (!attachments) {
    return activeWriters(volume).length > 0 ? undefined : whyNoneCurrent(state, volume)
  }

  return attachments
    .map(({ node }) => findReplica(volume, node))
    .map((replica) => replica && whyWriterWaits(state, volume, replica))
    .find(Boolean)
}

function whyWriterWaits(state: StateView, volume: Volume, replica: Replica): Obstacle | undefined {
  const { node, replication } = replica
  if (!isOnline(state, node)) return whyOfflineWriterWaits(state, volume, node)

  const { isUnconfirmed, stage } = findWriter(volume, node) ?? {}
  const isGranted = findSoleCopy(volume, node)?.stage === 'Alone'
  const lacksQuorum = replication?.quorum === false && !isGranted
  const lacksData = replication !== undefined && countCompleteDisks(state, volume, replica) === 0

  // DRBD 8.4 has no quorum. Its primary freezes, and gets no grant while it is unconfirmed.
  const isStopped = replication?.role !== 'Primary' || replication.suspended.includes('fencing')
  const awaitsProof = stage === 'Waiting' || (isUnconfirmed && isStopped)
  const byRival = isStopped && !isGranted ? whyRivalBlocks(state, volume, node) : undefined
  if (!awaitsProof && !lacksQuorum && !lacksData) return byRival

  const needsProof = awaitsProof || isUnconfirmed || lacksData
  const noProof = needsProof ? whyUnproven(state, volume, replica) : undefined
  if (noProof || (!lacksQuorum && !lacksData)) return noProof ?? byRival

  return {
    problem: `${node} reaches ${lacksData ? 'no replica' : 'too few replicas'} with every write`,
    remedy: describeMissingPeers(state, volume, replica),
  }
}

/** The other node of a live migration holds back a promotion or a grant until it has ended. */
function whyRivalBlocks(state: StateView, volume: Volume, node: string): Obstacle | undefined {
  const rival = activeWriters(volume).find(
    (writer) => writer.node !== node && !isOnline(state, writer.node),
  )?.node
  if (rival === undefined || !mayStillWrite(state, volume, rival)) return undefined

  return {
    problem: `${rival} is offline and may still write`,
    remedy: `bring ${rival} back, or if it is off: keelson node confirm-off ${rival}`,
  }
}

function whyOfflineWriterWaits(state: StateView, volume: Volume, node: string): Obstacle {
  const problem = `${node} is offline`
  if (replicasWithAllWrites(state, volume).length === 0) {
    return whyNoneCurrent(state, volume) ?? { problem, remedy: `bring ${node} back` }
  }

  const alternative = mayStillWrite(state, volume, node)
    ? `if it is off: keelson node confirm-off ${node}`
    : 'use another node'

  return { problem, remedy: `bring ${node} back, or ${alternative}` }
}

function whyUnproven(state: StateView, volume: Volume, replica: Replica): Obstacle | undefined {
  const replaced = activeWriters(volume).find(({ stage }) => stage === 'Replaced')?.node
  const silent = dataReplicas(volume).find(
    ({ node }) => node !== replaced && !isOnline(state, node),
  )?.node

  if (replaced !== undefined && silent !== undefined) {
    return {
      problem: `${replaced} may still write to the replica on ${silent}`,
      remedy: `bring ${replaced} or ${silent} back, or discard their writes: keelson volume attach ${volume.meta.name} --node NODE --force`,
    }
  }

  if (isDiskful(replica)) return whyNotCurrent(state, volume, replica)
  return whyNoCurrentSource(state, volume, replica)
}

function describeMissingPeers(state: StateView, volume: Volume, writer: Replica): string {
  const missing = dataReplicas(volume)
    .map(({ node }) => node)
    .filter((node) => node !== writer.node && !isConnected(writer, node))
  if (missing.length === 0) {
    return dataReplicas(volume).some(hasSynced)
      ? 'wait for the resync'
      : 'no replica reports complete data; if none returns, restore a backup'
  }

  const offline = missing.filter((node) => !isOnline(state, node))
  return offline.length > 0
    ? `bring ${offline.join(' or ')} back`
    : `restore its replication link to ${missing.join(' or ')}`
}
