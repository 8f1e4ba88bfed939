/** Records a node's replica reports, and advances the operations that wait for them. */

import {
  contentUidOf,
  isClearingForRollback,
  isLinked,
  type ObservedReplica,
  type PeerState,
  type Replica,
  sameData,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { failOperations } from '../../../operations/index.ts'
import type { Draft } from '../../../state/index.ts'
import { isImageCopy, removeImageCacheEntry } from '../image-copy/index.ts'
import { replicaAdd } from '../replica/add.ts'
import { firstFree } from '../replica/allocation.ts'
import { volumeMove } from '../replica/move.ts'
import { updateOutOfSyncCondition } from '../replica/out-of-sync.ts'
import { applyReportToVolume, replicaWithReport } from '../replica/report.ts'
import { applySafetyRule } from '../replica/safety-rule.ts'
import { updateSplitBrainCondition } from '../replica/split-brain.ts'
import { withStatus } from '../replica/status.ts'
import { withTransferReport } from '../replica/transfer.ts'
import { volumeVerify, withVerifyResult } from '../replica/verify.ts'
import {
  advanceVolumeOperation,
  putVolume,
  touchNodes,
  withActualSize,
} from '../replica/volume-record.ts'
import { recordReplicaCleared } from '../snapshot/rollback.ts'
import { snapshotRestore } from './clone.ts'
import { volumeResize } from './resize.ts'

/** Records a node's report on a replica. */
export function recordReplica(draft: Draft, node: string, report: ObservedReplica): void {
  const name = draft.state.nodeIndex.volumeByUid(report.volumeUid)
  const volume = name === undefined ? undefined : draft.get('volume', name)
  const replica = volume?.status.replicas.find((candidate) => candidate.node === node)
  if (!volume || !replica) return

  // Ignore a report on other data than the node should have, such as data from before a rollback.
  // A node that missed a rollback is still to delete its old data, and so reports on that.
  const expectedUid = replica.staleContentUid ?? contentUidOf(volume)
  if (report.volumeUid !== expectedUid) return

  // For the target of an offline move, record the progress, and keep a partial copy from looking
  // Ready. Other reports pass through unchanged.
  const [withCopyProgress, adjustedReport] = withTransferReport(volume, node, report)
  if (replica.phase === 'Deleting') {
    return recordDeletingReplica(draft, volume, replica, adjustedReport)
  }

  // A rollback is deleting the replicas in order to recreate them, so their state is irrelevant.
  if (isClearingForRollback(volume)) return

  // Another program on the node uses the replica's DRBD port.
  if (adjustedReport.takenPort !== undefined && adjustedReport.takenPort === replica.drbdPort) {
    return changePort(draft, volume, replica)
  }

  const nextReplica = replicaWithReport(replica, adjustedReport, draft.stamp.now)
  const updated = withVolumeStatusFromReport(draft, withCopyProgress, nextReplica, adjustedReport)
  const isUnchanged = updated === volume && sameReport(nextReplica, replica)
  const replicas = volume.status.replicas.map((other) => (other === replica ? nextReplica : other))
  const reported = isUnchanged ? volume : withStatus(updated, { replicas })

  const reassessed = applySafetyRule(draft.state, reported, draft.stamp.now)
  if (reassessed === volume) return

  putReportedVolume(draft, reassessed, reassessed.status.replicas)

  // The node's desired state says whether its replica has been created, so resend it now.
  if (wasProvisioned(nextReplica) && !wasProvisioned(replica)) draft.touchNode(node)

  if (nextReplica.phase !== replica.phase) {
    emitPhaseEvent(draft, volume, nextReplica, adjustedReport)
  }
}

/** Records a report on a replica that its node was told to delete. */
function recordDeletingReplica(
  draft: Draft,
  volume: Volume,
  replica: Replica,
  report: ObservedReplica,
): void {
  const isDeleted = report.phase === 'Absent'
  if (!isDeleted) return recordDeletionDelay(draft, volume, replica, report)

  // A rollback deletes all replicas and then recreates them. It goes on without one that is offline
  // or leaving, and marks it with `staleContentUid`: that replica is only deleted.
  const willBeRecreated = isClearingForRollback(volume) && !replica.staleContentUid
  if (willBeRecreated) recordReplicaCleared(draft, volume, replica.node)
  else dropReplica(draft, volume, replica.node)
}

/**
 * Updates the volume-wide status that depends on a replica's report, such as the split-brain
 * condition and the progress of an online verify. `replica` already contains the report.
 */
function withVolumeStatusFromReport(
  draft: Draft,
  volume: Volume,
  replica: Replica,
  report: ObservedReplica,
): Volume {
  let updated = applyReportToVolume(draft, volume, replica, report)
  updated = updateSplitBrainCondition(draft, updated, replica)
  updated = withVerifyResult(updated, replica.node, report)
  return advanceVolumeOperation(draft, volumeVerify, updated)
}

/** Emits an event if the phase that the replica has just entered is Failed or Ready. */
function emitPhaseEvent(
  draft: Draft,
  volume: Volume,
  replica: Replica,
  report: ObservedReplica,
): void {
  const subject = `volume/${volume.meta.name}`
  if (replica.phase === 'Failed') {
    draft.event('Warning', 'ReplicaFailed', subject, `on ${replica.node}: ${report.message}`)
  }

  if (replica.phase === 'Ready') {
    draft.event('Normal', 'ReplicaReady', subject, describeReadyReplica(replica))
  }
}

/**
 * Handles a report on a replica that its node has not deleted yet. If the deletion has failed, for
 * example because the device is still open, stores the node's message and emits a warning.
 * Otherwise clears the message.
 */
function recordDeletionDelay(
  draft: Draft,
  volume: Volume,
  replica: Replica,
  report: ObservedReplica,
): void {
  const message = report.phase === 'Failed' ? report.message : ''
  const next = { ...withReportedLinks(replica, report), message }
  if (sameData(next, replica)) return

  const replicas = volume.status.replicas.map((other) => (other === replica ? next : other))
  putVolume(draft, withStatus(volume, { replicas }))
  if (message === '' || message === replica.message) return

  const subject = `volume/${volume.meta.name}`
  draft.event('Warning', 'ReplicaInUse', subject, `on ${replica.node}: ${message}`)
}

/** DRBD does not let a replica leave a primary that needs it, and that link shows a living node. */
function withReportedLinks(replica: Replica, report: ObservedReplica): Replica {
  const { replication } = replica
  const peers = report.replication?.peers.filter(isLinked) ?? []
  const nodesOf = (links: readonly PeerState[]): string[] => links.map(({ node }) => node)
  if (!replication || sameData(nodesOf(peers), nodesOf(replication.peers.filter(isLinked)))) {
    return replica
  }

  return { ...replica, replication: { ...replication, peers } }
}

function describeReadyReplica(replica: Replica): string {
  const { devicePath, node } = replica

  return `on ${node}${devicePath === '' ? '' : ` at ${devicePath}`}`
}

/** Whether two replica records are equal, apart from the time of their reports. */
function sameReport(a: Replica, b: Replica): boolean {
  return sameData({ ...a, reportedAt: 0 }, { ...b, reportedAt: 0 })
}

/** Operations that advance on the nodes' replica reports, in this order. */
const REPORT_DRIVEN_OPERATIONS = [volumeMove, replicaAdd, volumeResize, snapshotRestore]

/** Stores a volume with its reported replicas, and advances the operations that wait for them. */
export function putReportedVolume(
  draft: Draft,
  volume: Volume,
  replicas: readonly Replica[],
): void {
  // A cancelled resize may have reached a node first, and a grown replica does not shrink.
  const sizeBytes = Math.max(volume.spec.sizeBytes, ...replicas.map((replica) => replica.sizeBytes))
  const reported = withStatus({ ...volume, spec: { ...volume.spec, sizeBytes } }, { replicas })

  let updated: Volume = updateOutOfSyncCondition(draft, reported)
  for (const operationType of REPORT_DRIVEN_OPERATIONS) {
    updated = advanceVolumeOperation(draft, operationType, withActualSize(updated))
  }

  putVolume(draft, updated)

  // If the size was raised above, tell the other nodes to grow their replicas too.
  if (sizeBytes > volume.spec.sizeBytes) touchNodes(draft, reported)
}

/**
 * Removes the record of a replica that its node has deleted. After the last replica, also removes
 * the volume, unless it still has snapshots.
 */
function dropReplica(draft: Draft, volume: Volume, node: string): void {
  const { name } = volume.meta
  const replicas = volume.status.replicas.filter((replica) => replica.node !== node)
  draft.touchNode(node)

  if (replicas.length > 0) {
    // A running replica move may have been waiting for this deletion.
    const remaining = withStatus(volume, { replicas })
    return putVolume(draft, advanceVolumeOperation(draft, volumeMove, remaining))
  }

  // That was the last replica. Keep an empty record while snapshots remain, because nodes learn of
  // a snapshot's deletion only through its volume. An image's cache volume is removed regardless.
  const hasSnapshots = [...draft.state.nodeIndex.snapshotsOf(name)].some((id) =>
    draft.get('snapshot', id),
  )
  if (hasSnapshots && !isImageCopy(name)) putVolume(draft, withStatus(volume, { replicas }))
  else removeVolume(draft, name)
}

/** Removes the record of a volume that is gone from all nodes. */
export function removeVolume(draft: Draft, name: string): void {
  draft.remove('volume', name)
  draft.event('Normal', 'VolumeDeleted', `volume/${name}`, 'removed from all nodes')
  failOperations(draft, `volume/${name}`, 'the volume was deleted')
  removeImageCacheEntry(draft, name)
}

/**
 * Gives a replica a new port if a process on its node uses the current one, which only the node's
 * report can reveal.
 */
function changePort(draft: Draft, volume: Volume, replica: Replica): void {
  const { drbdPort = 0, node } = replica
  const port = firstFree(draft.state.nodeIndex.portsOn(node), drbdPort + 1)
  const replicas = volume.status.replicas.map((other) =>
    other === replica ? { ...replica, drbdPort: port } : other,
  )

  putVolume(draft, withStatus(volume, { replicas }))
  touchNodes(draft, volume)

  const message = `port ${drbdPort} on ${node} is used by another program; the volume now uses port ${port}`
  draft.event('Normal', 'PortChanged', `volume/${volume.meta.name}`, message)
}
