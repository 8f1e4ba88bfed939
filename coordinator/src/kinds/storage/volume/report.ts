/** Records a node's replica reports, and advances the operations that wait for them. */

import {
  contentUidOf,
  isClearingForRollback,
  type ObservedReplica,
  type Replica,
  sameData,
  type Volume,
  wasProvisioned,
} from '@keelson/shared/model'
import { failOperations, type OperationType } from '../../../operations/index.ts'
import type { Draft } from '../../../state/index.ts'
import { isImageCopy, removeImageCacheEntry } from '../image-copy/index.ts'
import { replicaAdd } from '../replica/add.ts'
import { firstFree } from '../replica/allocation.ts'
import { readmitEmptyReplica } from '../replica/former-peers.ts'
import { volumeMove } from '../replica/move.ts'
import { updateOutOfSyncCondition } from '../replica/out-of-sync.ts'
import { applyReportToVolume, replicaWithReport } from '../replica/report.ts'
import { applySafetyRule } from '../replica/safety-rule.ts'
import { updateSplitBrainCondition } from '../replica/split-brain.ts'
import { withTransferReport } from '../replica/transfer.ts'
import { volumeVerify, withVerifyResult } from '../replica/verify.ts'
import {
  advanceVolumeOperation,
  putVolume,
  touchNodes,
  withActualSize,
  withStatus,
} from '../replica/volume-record.ts'
import { recordReplicaCleared } from '../snapshot/rollback.ts'
import { snapshotRestore } from './clone.ts'
import { volumeResize } from './resize.ts'

/** Records a node's report on a replica. `isFirst` marks the first report of an agent session. */
export function recordReplica(
  draft: Draft,
  node: string,
  report: ObservedReplica,
  isFirst = false,
): void {
  const name = draft.state.nodeIndex.volumeByUid(report.volumeUid)
  const volume = name === undefined ? undefined : draft.get('volume', name)
  const replica = volume?.status.replicas.find((candidate) => candidate.node === node)
  if (!volume || !replica) return

  // Ignore a report on other data than the node should have, such as data from before a rollback.
  if (report.volumeUid !== (replica.staleContentUid ?? contentUidOf(volume))) return

  const [withCopyProgress, adjustedReport] = withTransferReport(volume, node, report)
  if (replica.phase === 'Deleting') {
    if (adjustedReport.phase !== 'Absent') {
      return recordDeletionDelay(draft, volume, replica, adjustedReport)
    }

    // The node has deleted the replica. A rollback recreates it, unless it was excluded from that.
    const recordDeleted =
      isClearingForRollback(volume) && !replica.staleContentUid ? recordReplicaCleared : dropReplica

    return recordDeleted(draft, volume, node)
  }

  if (isClearingForRollback(volume)) return

  // Another program on the node uses the replica's DRBD port.
  if (adjustedReport.takenPort !== undefined && adjustedReport.takenPort === replica.drbdPort) {
    return changePort(draft, volume, replica)
  }

  // Apply the report to the replica, then to the parts of the volume's status that depend on it.
  const nextReplica = replicaWithReport(replica, adjustedReport, draft.stamp.now)
  let updated = applyReportToVolume(draft, withCopyProgress, nextReplica, adjustedReport)
  updated = readmitEmptyReplica(draft, updated, nextReplica)
  updated = updateSplitBrainCondition(draft, updated, nextReplica)
  updated = advanceVolumeOperation(
    draft,
    volumeVerify,
    withVerifyResult(updated, node, adjustedReport),
  )

  // Reassess which replicas have every write, even if the report is unchanged: the first report of
  // a session shows that earlier ones may be missing.
  const isUnchanged = updated === volume && sameReport(nextReplica, replica)
  const replicas = volume.status.replicas.map((other) => (other === replica ? nextReplica : other))
  const reported = isUnchanged ? volume : withStatus(updated, { replicas })
  const reassessed = applySafetyRule(draft.state, reported, isFirst ? node : undefined)
  if (reassessed === volume) return

  putReportedVolume(draft, reassessed, reassessed.status.replicas)
  if (wasProvisioned(nextReplica) && !wasProvisioned(replica)) draft.touchNode(node)

  const subject = `volume/${volume.meta.name}`
  if (nextReplica.phase === replica.phase) return

  if (nextReplica.phase === 'Failed') {
    draft.event('Warning', 'ReplicaFailed', subject, `on ${node}: ${adjustedReport.message}`)
  }

  if (nextReplica.phase === 'Ready') {
    draft.event('Normal', 'ReplicaReady', subject, describeReadyReplica(nextReplica))
  }
}

/** Reports why a node has not released its replica yet, so that the waiting user can act. */
function recordDeletionDelay(
  draft: Draft,
  volume: Volume,
  replica: Replica,
  item: ObservedReplica,
): void {
  const message = item.phase === 'Failed' ? item.message : ''
  if (message === replica.message) return

  const replicas = volume.status.replicas.map((other) =>
    other === replica ? { ...replica, message } : other,
  )

  putVolume(draft, withStatus(volume, { replicas }))
  if (message === '') return

  const subject = `volume/${volume.meta.name}`
  draft.event('Warning', 'ReplicaInUse', subject, `on ${replica.node}: ${message}`)
}

function describeReadyReplica(replica: Replica): string {
  const { devicePath, node, role } = replica
  if (role === 'TieBreaker') return `tie-breaker on ${node}`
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
  const advance = (current: Volume, type: OperationType<Volume>) =>
    advanceVolumeOperation(draft, type, withActualSize(current))

  putVolume(
    draft,
    REPORT_DRIVEN_OPERATIONS.reduce(advance, updateOutOfSyncCondition(draft, reported)),
  )

  if (sizeBytes > volume.spec.sizeBytes) touchNodes(draft, reported)
}

/**
 * Removes the record of a replica that its node has deleted. After the last replica, also removes
 * the volume, unless it still has snapshots.
 */
function dropReplica(draft: Draft, volume: Volume, node: string): void {
  const { name } = volume.meta
  const replicas = volume.status.replicas.filter((replica) => replica.node !== node)
  const isClient = volume.status.replicas.some(
    (replica) => replica.node === node && replica.role === 'Diskless',
  )

  draft.touchNode(node)

  // The peers keep their connections to a diskless client until it is gone, so notify them now.
  if (isClient) {
    for (const other of replicas) draft.touchNode(other.node)
  }

  if (replicas.length > 0) {
    return putVolume(
      draft,
      advanceVolumeOperation(draft, volumeMove, withStatus(volume, { replicas })),
    )
  }

  // Nodes learn of a snapshot's deletion only while its volume has a record.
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
