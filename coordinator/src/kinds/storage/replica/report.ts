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
import { withStatus } from './status.ts'

/** Updates a replica's record from its node's report. */
export function replicaWithReport(replica: Replica, report: ObservedReplica, now: number): Replica {
  // Drop the optional fields of the previous report, so that none survives if this one omits it.
  const { enforcedCopies, isConfigured, replication, reportedEpoch, ...unchanged } = replica

  const reported = {
    ...phaseOf(replica, report),
    reportedAt: now,
    ...(report.epoch !== undefined && { reportedEpoch: report.epoch }),
    ...(report.configured && { isConfigured: true }),
    ...(report.copies !== undefined && { enforcedCopies: report.copies }),
    ...(report.replication && { replication: report.replication }),
  }

  const devices = {
    devicePath: report.devicePath || replica.devicePath,
    kernelDevice: report.kernelDevice,
  }
  if (!isDiskful(replica)) return { ...unchanged, ...devices, ...reported }

  return {
    ...unchanged,
    ...devices,
    // A missing replica keeps its last size, which records that it was once provisioned.
    sizeBytes: report.sizeBytes || replica.sizeBytes,
    allocatedBytes: report.allocatedBytes,
    ...reported,
  }
}

/** Whether DRBD knows the state of the local data, which takes a running device with its disk. */
export function isDataStateKnown({ replication }: Pick<Replica, 'replication'>): boolean {
  return /^(UpToDate|Outdated|Inconsistent)$/.test(replication?.disk ?? '')
}

/**
 * Derives a replica's phase and message from its node's report. A DRBD device that the agent
 * reports as Ready counts as Ready only once its data is up to date or, if it is diskless, once it
 * is connected to a peer.
 */
function phaseOf(replica: Replica, report: ObservedReplica): Pick<Replica, 'phase' | 'message'> {
  const { message, replication } = report
  const phase = replicaPhase(report.phase)
  if (!replication) return { phase, message }

  // A client that is becoming diskful may report once more before it receives that change.
  const awaitsDisk =
    isDiskful(replica) && !wasProvisioned(replica) && replication.disk === 'Diskless'
  if (awaitsDisk && phase !== 'Failed') {
    const cause = phase === 'Pending' ? message : ''
    return { phase: 'Pending', message: cause || 'being set up' }
  }

  // The size is the divisor of the resync progress, so it must not be 0.
  const drbdStatus = isDiskful(replica)
    ? diskfulStatus(replication, Math.max(report.sizeBytes, 1))
    : disklessStatus(replication)

  const effectivePhase = phase === 'Ready' ? drbdStatus.phase : phase
  return { phase: effectivePhase, message: message || drbdStatus.message }
}

function replicaPhase(phase: ItemPhase): ReplicaPhase {
  if (phase === 'Ready') return 'Ready'
  return phase === 'Failed' ? 'Failed' : 'Pending'
}

type PhaseAndMessage = Pick<Replica, 'phase' | 'message'>

/** Translates the DRBD state of a data replica into a phase and a message for users. */
function diskfulStatus({ disk, peers }: ReplicationState, sizeBytes: number): PhaseAndMessage {
  const disconnected = peers.filter(({ connection }) => connection !== 'Connected')
  if (disk === 'UpToDate') {
    return { phase: 'Ready', message: disconnected.map(describeMissingLink).join(', ') }
  }

  if (disk === 'Unconfigured') {
    return { phase: 'Pending', message: 'not participating in replication' }
  }

  if (disk === 'Diskless' || disk === 'Failed') {
    return { phase: 'Failed', message: 'its backing disk failed and was detached' }
  }

  // The peer that this replica resyncs from, in the DRBD state SyncTarget or PausedSyncT.
  const source = peers.find(({ replication }) => /^(Paused)?Sync(Target|T)$/.test(replication))
  if (!source) return { phase: 'Pending', message: `its data is ${disk}` }

  const progress = `${inSyncPercent(source.outOfSyncBytes, sizeBytes)} % in sync with ${source.node}`
  const activity = source.replication === 'SyncTarget' ? 'is resyncing' : 'is queued for resync'
  return { phase: 'Pending', message: `${activity}, ${progress}` }
}

/** The phase and message of a diskless replica, which is Ready once it reaches any peer. */
function disklessStatus({ peers }: ReplicationState): PhaseAndMessage {
  const isConnected = peers.some(isLinked)
  const message = peers.map(describeMissingLink).join(', ')
  return isConnected ? { phase: 'Ready', message: '' } : { phase: 'Pending', message }
}

function describeMissingLink({ connection, node }: PeerState): string {
  if (connection === 'Connected') return `DRBD handshake with ${node} in progress`
  return `not connected to ${node} (${connection})`
}

/**
 * Updates the volume's status with the milestones in a replica's report: the volume has its first
 * UpToDate data, or a file system. Notifies the nodes whose desired state changes as a result.
 */
export function applyReportToVolume(
  draft: Draft,
  volume: Volume,
  reportedReplica: Replica,
  report: ObservedReplica,
): Volume {
  const { status } = volume
  const isNewlyInitialized =
    !status.initialized && isDiskful(reportedReplica) && report.replication?.disk === 'UpToDate'

  const newFilesystem = status.filesystem === undefined && report.filesystem
  if (!isNewlyInitialized && !newFilesystem) return volume

  // The first replica's node initializes and formats the volume, and must not repeat either step.
  if (isNewlyInitialized || newFilesystem) {
    draft.touchNode(firstReplica(volume)?.node ?? reportedReplica.node)
  }

  // Replicas not yet provisioned now get the current data, not the volume's original source.
  if (isNewlyInitialized && sourceOf(volume) !== '') {
    for (const replica of volume.status.replicas) {
      if (isDiskful(replica) && !wasProvisioned(replica)) draft.touchNode(replica.node)
    }
  }

  return withStatus(volume, {
    ...(isNewlyInitialized && { initialized: true }),
    ...(newFilesystem && { filesystem: newFilesystem }),
  })
}

/** The progress of the resync to a replica in percent, or 0 if none is running. */
export function copiedPercent(replica: Replica | undefined): number {
  const peers = replica?.replication?.peers ?? []
  const source = peers.find(({ replication }) => replication === 'SyncTarget')
  if (!source || !replica?.sizeBytes) return 0
  return inSyncPercent(source.outOfSyncBytes, replica.sizeBytes)
}

function inSyncPercent(outOfSyncBytes: number, sizeBytes: number): number {
  return Math.floor((1 - Math.min(outOfSyncBytes / sizeBytes, 1)) * 100)
}
