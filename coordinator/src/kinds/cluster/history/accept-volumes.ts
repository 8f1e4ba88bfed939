/**
 * Brings the records of volumes and snapshots in line with the nodes. A node deletes only what its
 * desired state marks as absent, so data that a record stops naming stays, as foreign data.
 */

import {
  isConsistencyGroupOpen,
  isDiskful,
  isImageCopy,
  type PossibleWriter,
  type Replica,
  type StateDifference,
  snapshotCopies,
  type Volume,
  wasTaken,
} from '@keelson/shared/model'
import { failOperations } from '../../../operations/index.ts'
import { type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import { INTERRUPTED } from '../../backups/backup-job/interrupted.ts'
import { freeDrbdNodeId, newReplica } from '../../storage/replica/allocation.ts'
import { DATA_FOREIGN, hasCondition, withCondition } from '../../storage/replica/conditions.ts'
import { withNewEpoch } from '../../storage/replica/epochs.ts'
import { findSoleCopy, soleCopyOn, withUnknownWriter } from '../../storage/replica/sole-copies.ts'
import { findReplica, unlessEmpty, withStatus } from '../../storage/replica/status.ts'
import { putVolume, touchNodes, volumeSubject } from '../../storage/replica/volume-record.ts'
import { activeWriters, findWriter, withWriter } from '../../storage/replica/writers.ts'
import { putSnapshot } from '../../storage/snapshot/records.ts'
import { isLastCopy, notifyVolumeOperations, withoutNode } from '../node/remove-lost.ts'
import {
  differsOn,
  foundReplicas,
  isInDoubt,
  isRefused,
  isWriting,
  whyReplicasDiffer,
} from './compare-replicas.ts'
import type { FoundReplica, Survey } from './survey.ts'

/** Keeps only the copies that were complete, and were meant to stay. */
export function acceptSnapshot(draft: Draft, survey: Survey, name: string): StateDifference[] {
  const snapshot = draft.get('snapshot', name)!
  const { meta, spec, status } = snapshot
  const volume = draft.get('volume', spec.volume)!
  if (!isInDoubt(survey, volume) && !status.replicas.some(({ node }) => survey.doubted.has(node))) {
    return []
  }

  // A copy that is taken now would pass today's data off as that of back then.
  const isGone =
    meta.deletionRequestedAt !== undefined ||
    isConsistencyGroupOpen(snapshot) ||
    isForgotten(draft.state, survey, volume)

  const replicas = isGone ? [] : snapshotCopies(snapshot).filter(wasTaken)
  if (replicas.length > 0 && replicas.length === status.replicas.length) return []

  for (const { node } of status.replicas) draft.touchNode(node)

  const subject = `snapshot/${name}`
  failOperations(draft, subject, INTERRUPTED)
  if (replicas.length > 0) putSnapshot(draft, { ...snapshot, status: { ...status, replicas } })
  else draft.remove('snapshot', name)

  const outcome = `${replicas.length > 0 ? 'those copies stay' : 'its record goes, and its copies stay'} as foreign data`
  return [{ subject, found: 'copies of it were being taken or deleted', outcome }]
}

export function acceptVolume(draft: Draft, survey: Survey, name: string): StateDifference[] {
  const volume = draft.get('volume', name)
  if (!volume || !isInDoubt(survey, volume) || hasCondition(volume, DATA_FOREIGN)) return []
  if (!survey.isStateOld) return acceptLateNodes(draft, survey, volume)

  const found = whyReplicasDiffer(draft.state, survey, volume)
  if (found) return [disown(draft, survey, volume, found)]

  const kept = withoutPendingDeletions(withUnrecordedReleased(draft.state, survey, volume), survey)
  const usesDrbd = kept.status.replicas.some(({ drbdNodeId }) => drbdNodeId !== undefined)
  const accepted = usesDrbd ? withFoundWriter(draft, survey, kept) : kept
  store(draft, accepted)
  const after = draft.get('volume', name)!
  return [...describeKept(volume, after), ...describeWait(survey, after)]
}

function store(draft: Draft, volume: Volume): void {
  putVolume(draft, withNewEpoch(draft.state, volume))
  touchNodes(draft, volume)
}

function describeKept(before: Volume, after: Volume): StateDifference[] {
  const subject = volumeSubject(before)
  const attachedOn = ({ status }: Volume): string =>
    status.attachments?.map(({ node }) => node).join(' and ') || 'no node'

  const differences = before.status.replicas
    .filter(
      (replica) => isDiskful(replica) && findReplica(after, replica.node)?.role === 'Diskless',
    )
    .map(({ node }) => ({
      subject,
      found: `its replica on ${node} was being deleted`,
      outcome: 'that copy stays as foreign data',
    }))

  if (attachedOn(before) === attachedOn(after)) return differences

  const found = `it is in use on ${attachedOn(after)} instead of ${attachedOn(before)}`
  return [...differences, { subject, found, outcome: 'its record follows' }]
}

function describeWait({ absent }: Survey, volume: Volume): StateDifference[] {
  const node = dataReplicas(volume).find((replica) => absent.has(replica.node))?.node
  if (node === undefined || !findSoleCopy(volume, '')) return []

  const outcome = `it waits for ${node}, unless it is attached with --force`
  return [{ subject: volumeSubject(volume), found: `${node} may have its newest data`, outcome }]
}

/** Whether the record itself goes, because it is not meant to last. */
function isForgotten(state: StateView, survey: Survey, volume: Volume): boolean {
  const { meta, status } = volume
  const isPassing =
    meta.deletionRequestedAt !== undefined || !!status.temporaryFor || isImageCopy(meta.name)

  return (
    survey.isStateOld &&
    isPassing &&
    state.nodeIndex.vmsOf(meta.name).size === 0 &&
    isInDoubt(survey, volume) &&
    whyReplicasDiffer(state, survey, volume) !== undefined
  )
}

/**
 * Parts the record from the data, since only an administrator can tell which copy is newest. The
 * record names new content that counts as provisioned, so its node reports it lost and never
 * creates it empty. The volume's VM, snapshots and backups keep their references.
 */
function disown(draft: Draft, survey: Survey, volume: Volume, found: string): StateDifference {
  const { stamp, state } = draft
  const { deletionRequestedAt: _, ...meta } = volume.meta
  const subject = volumeSubject(volume)
  const holders = foundReplicas(survey, volume).filter(({ order }) => isDiskful(order))
  const where = holders.map(({ node }) => node).join(', ') || 'its nodes, if any,'

  failOperations(draft, subject, INTERRUPTED)
  touchNodes(draft, volume)

  const place = volume.status.replicas.find(isDiskful)
  if (!place || isForgotten(state, survey, volume)) {
    draft.remove('volume', meta.name)
    return {
      subject,
      found,
      outcome: `its record goes, and the copies on ${where} stay as foreign data`,
    }
  }

  const { sizeBytes } = volume.spec
  const status = {
    phase: 'Failed',
    conditions: [],
    replicas: [{ ...newReplica(state, place), phase: 'Failed', sizeBytes }],
    actualSizeBytes: sizeBytes,
    contentUid: stamp.uid,
  } as const

  const outcome = `it fails, and the copies on ${where} stay as foreign data for keelson volume adopt`
  const condition = { type: DATA_FOREIGN, reason: 'Restored', message: `${found}; ${outcome}` }
  putVolume(draft, withCondition({ ...volume, meta, status }, condition, stamp.now))
  return { subject, found, outcome }
}

/** A node that is told to remove a diskless replica gives up its DRBD device, but no data. */
function asReleased(replica: Replica): Replica {
  const { replication: _, ...rest } = replica
  return { ...rest, role: 'Diskless', pool: '', phase: 'Deleting', sizeBytes: 0, allocatedBytes: 0 }
}

function withoutPendingDeletions(volume: Volume, { doubted }: Survey): Volume {
  const replicas = volume.status.replicas.map((replica) =>
    replica.phase === 'Deleting' && doubted.has(replica.node) ? asReleased(replica) : replica,
  )

  return withStatus(volume, { replicas })
}

/** No new replica goes to such a node before its pool has listed the foreign copy. */
function withUnrecordedReleased(state: StateView, survey: Survey, volume: Volume): Volume {
  const replicas = [...volume.status.replicas]
  if (replicas.every(({ drbdNodeId }) => drbdNodeId === undefined)) return volume

  for (const { node } of foundReplicas(survey, volume)) {
    if (findReplica(volume, node) || !survey.doubted.has(node)) continue

    replicas.push(asReleased(newReplica(state, { node, pool: '' }, freeDrbdNodeId(replicas))))
  }

  return withStatus(volume, { replicas })
}

function mayWrite({ order, replication }: FoundReplica): boolean {
  return order.replication?.primary === true || replication?.role === 'Primary'
}

/**
 * Replaces all that the record says about writers. A node that completes writes has the newest
 * data. Without one, any replica may have been the sole copy, so all have to be compared.
 */
function withFoundWriter({ stamp }: Draft, survey: Survey, volume: Volume): Volume {
  const found = foundReplicas(survey, volume)
  const claimants = found.filter(
    (one) => mayWrite(one) && findReplica(volume, one.node)?.phase !== 'Deleting',
  )

  const only = claimants.length === 1 && !isRefused(found, claimants[0]!.node)
  const writer = claimants.find(isWriting) ?? (only ? claimants[0] : undefined)

  // If its peers let it in again, a frozen primary would complete its writes on stale data.
  const unheard = activeWriters(volume).filter(
    ({ node }) => !survey.reports.get(node)?.orders.generation,
  )

  // Two primaries that nobody refuses come from a live migration, in which neither has a grant.
  // The safety rule parts them, which it cannot do once both are refused.
  const isHandover =
    !writer &&
    dataReplicas(volume).every(({ node }) => found.some((one) => one.node === node)) &&
    unheard.length === 0 &&
    claimants.every(({ node }) => !isRefused(found, node))

  const replaced = [...new Set([...claimants, ...unheard].map(({ node }) => node))]
    .filter((node) => node !== writer?.node)
    .map(
      (node): PossibleWriter =>
        isHandover
          ? { node, stage: 'Detaching', isUnconfirmed: true }
          : { node, stage: 'Replaced' },
    )

  const replicas = volume.status.replicas.map(({ replication: _, ...replica }): Replica => {
    const replication = found.find(({ node }) => node === replica.node)?.replication
    return replication && replica.phase !== 'Deleting' ? { ...replica, replication } : replica
  })

  const isAttached = writer?.order.replication?.primary
  const reset = withStatus(volume, {
    replicas,
    attachments: isAttached ? [{ node: writer.node, attachedAt: stamp.now }] : undefined,
    writers: unlessEmpty(replaced),
    soleCopies: undefined,
    discardingNode: undefined,
  })

  if (!writer) return withUnknownWriter(reset, stamp.now)

  const { node } = writer
  if (!isWriting(writer)) {
    const unproven = withWriter(reset, node, { node, stage: 'Attached', isUnconfirmed: true })
    return withUnknownWriter(unproven, stamp.now)
  }

  // It keeps a grant that it has, and may not have applied the end of one yet.
  const stage = writer.order.replication?.copies === undefined ? 'Alone' : 'Ending'
  const soleCopies = [soleCopyOn(findReplica(reset, node)!, stage, stamp.now)]
  return withStatus(withWriter(reset, node, { node, stage: 'Attached' }), { soleCopies })
}

/** The record is current, so it only gives up the replicas that have had other peers. */
function acceptLateNodes(draft: Draft, survey: Survey, before: Volume): StateDifference[] {
  const { stamp, state } = draft
  const subject = volumeSubject(before)
  const present = [...survey.doubted].filter((node) => !survey.absent.has(node))
  const differences: StateDifference[] = []
  let volume = before

  for (const node of present) {
    const claimant = foundReplicas(survey, volume).find((one) => one.node === node && mayWrite(one))
    const replica = findReplica(volume, node)
    const found = `${node} has had other replicas of it than the cluster`

    if (replica && isDiskful(replica) && differsOn(state, survey, volume, node)) {
      const isMember = replica.phase !== 'Deleting'
      if (isMember && isLastCopy(state, volume, replica)) {
        return [disown(draft, survey, volume, found)]
      }

      draft.put('volume', before.meta.name, volume)
      volume = withoutNode(state, notifyVolumeOperations(draft, volume, node), node, stamp.now)
      volume = withStatus(volume, { replicas: [...volume.status.replicas, asReleased(replica)] })
      differences.push({ subject, found, outcome: `the copy on ${node} stays as foreign data` })
    } else if (replica && claimant && !findWriter(volume, node)) {
      volume = withWriter(volume, node, { node, stage: 'Replaced' })
    }
  }

  store(draft, withoutPendingDeletions(withUnrecordedReleased(state, survey, volume), survey))
  return differences
}
