/**
 * Adds and removes replicas. A new replica counts toward `spec.replicas` at once, and its operation
 * ends when it has synced.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  isClearingForRollback,
  type Operation,
  type PlacementReport,
  type Replica,
  type Volume,
  volumePhase,
  wasProvisioned,
} from '@keelson/shared/model'
import {
  type NodeLoss,
  type OperationType,
  preemptOperations,
  type Reaction,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { demandOfVolume, volumeWarnings } from '../../../placement/index.ts'
import {
  createDraft,
  type Draft,
  dataReplicas,
  isLimitedToTwoNodes,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, isOnline, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import { describeReplicaLocations, withNewDataReplica } from './allocation.ts'
import { vmRequiringLocalReplica } from './busy.ts'
import { isComplete } from './completion.ts'
import { warnOfLostEncryption } from './encryption.ts'
import { moveSnapshots } from './move-start.ts'
import { placeAddedReplica } from './move-target.ts'
import { describeReplicaPhases, hasSynced, requireInitialized } from './preconditions.ts'
import { requireCurrentReplica } from './proof.ts'
import { retireReplica, waitToRetire, whyNotRemovable } from './removal.ts'
import { copiedPercent } from './report.ts'
import { snapshotsOn } from './snapshot-copies.ts'
import { withStatus } from './status.ts'
import { isUsedOn } from './unreachable-node.ts'
import {
  putVolume,
  requireAvailable,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
  volumeSubject,
} from './volume-record.ts'
import { replicaWaits, syncWait } from './waits.ts'
import { isReplaced } from './writers.ts'

const MAXIMUM_REPLICAS = 8

/** Marks an add that replaces a missing replica, and so has not raised `spec.replicas`. */
const REPLACEMENT_LABEL = 'keelson.io/replacement'

/** Adds a replica; the operation ends when it is in sync. */
export function decideAddReplica(state: StateView, command: CommandOf<'AddReplica'>): Decision {
  const draft = createDraft(state, command.stamp)
  return draft.decision({ name: command.volume, ...addReplica(draft, command) })
}

/**
 * Places one more data replica of a volume, and starts the operation that waits for its sync.
 * Returns the operation's name and the placement report. Any error is raised before the draft is
 * changed, so a caller can catch it and continue with the same draft.
 */
export function addReplica(
  draft: Draft,
  command: Omit<CommandOf<'AddReplica'>, 'type'>,
  intent: 'add-replica' | 'heal' = 'add-replica',
): { readonly operation: string; readonly report: PlacementReport } {
  const { state } = draft
  const volume = findVolume(state, command.volume)
  const { name } = volume.meta
  const diskful = dataReplicas(volume)

  requireAddAllowed(state, volume, intent)

  const { place, report } = placeAddedReplica(state, volume, command)
  const { replicas } = volume.status
  const { copy: added, replicas: nextReplicas } = withNewDataReplica(state, replicas, place)

  const message = `adding a replica on ${describeReplicaLocations([added])}`
  const operation = startOperation(draft, 'ReplicaAdd', `volume/${name}`, message)

  const replacesMissingReplica = diskful.length < volume.spec.replicas
  if (replacesMissingReplica) labelAsReplacement(draft, operation)

  const next = withStatus(volume, { replicas: nextReplicas })
  putWithReplicaCount(draft, next, Math.max(volume.spec.replicas, diskful.length + 1))
  preemptOperations(draft, volumeSubject(volume), intent, `a new replica on ${added.node}`)

  // Add warnings about the resulting placement to the report.
  const nodes = dataReplicas(next).map(({ node }) => node)
  const annotatedReport = warnOfLostEncryption(draft, volume, place, report)
  const warnings = volumeWarnings(state, name, demandOfVolume(volume), nodes)
  return {
    operation,
    report: recordPlacementWarnings(draft, `volume/${name}`, annotatedReport, warnings),
  }
}

/**
 * Labels an add operation as the replacement of a missing replica. Such an add does not raise
 * `spec.replicas`, so `undoAdd` must not lower it.
 */
function labelAsReplacement(draft: Draft, operation: string): void {
  const started = draft.get('operation', operation)!
  const meta = { ...started.meta, labels: { [REPLACEMENT_LABEL]: 'true' } }
  draft.put('operation', operation, { ...started, meta })
}

/** Raises FAILED_PRECONDITION unless the volume can get one more data replica now. */
function requireAddAllowed(state: StateView, volume: Volume, intent: 'add-replica' | 'heal'): void {
  const { name } = volume.meta
  const diskful = dataReplicas(volume)

  requireAvailable(state, volume, intent, 'cannot get another replica')
  requireInitialized(volume, 'cannot get another replica')

  if (diskful.some(({ drbdNodeId }) => drbdNodeId === undefined)) {
    refuseVolume(
      volume,
      'is not replicated, so a replica cannot be added',
      `fix: keelson volume migrate ${name} --replicas 2`,
    )
  }

  if (diskful.length >= MAXIMUM_REPLICAS) {
    refuseVolume(volume, `already has the maximum of ${diskful.length} replicas`)
  }

  // Healing is exempt, so that it can restore a second replica. Placement refuses a third.
  if (intent !== 'heal' && volume.spec.replicas > 2 && isLimitedToTwoNodes(state, volume)) {
    refuseVolume(
      volume,
      `cannot have ${volume.spec.replicas} replicas: DRBD 8.4 connects at most 2 nodes`,
      'ask for 2 replicas, or upgrade its nodes to DRBD 9',
    )
  }

  if (!diskful.some(({ phase }) => phase === 'Ready')) {
    refuseVolume(volume, `has no replica that is Ready: ${describeReplicaPhases(diskful)}`)
  }

  requireCurrentReplica(state, volume)
}

/** Stores a volume with this desired replica count, and notifies all its nodes. */
function putWithReplicaCount(draft: Draft, volume: Volume, replicas: number): void {
  const meta = { ...volume.meta, generation: volume.meta.generation + 1 }
  putVolume(draft, { ...volume, meta, spec: { ...volume.spec, replicas } })
  touchNodes(draft, volume)
}

/** The state machine of a replica add. */
export const replicaAdd: OperationType<Volume, 'Copying'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'ReplicaAdd',
  stageOf: () => 'Copying',
  stages: {
    Copying: { Failed: failIfNotCreated, Succeeded: finishWhenSynced, Cancelled: cancelAdd },
  },
  claims: (volume) => [volumeClaim(volume, 'adding-replica', 'another replica is being added')],
  waitingFor: replicaWaits,
  onNodeLost: { Copying: onNodeLost },
  percentOf: (volume) => copiedPercent(addedReplica(volume)),
}

/**
 * The replica that the running operation is adding: the last data replica in the list.
 *
 * Versions before 0.4.0 could start a move or a rollback at the same time. A move's target is
 * therefore skipped, and the result is undefined while a rollback deletes the replicas.
 */
function addedReplica(volume: Volume): Replica | undefined {
  if (isClearingForRollback(volume)) return undefined
  return dataReplicas(volume).findLast(({ node }) => node !== volume.status.move?.toNode)
}

/**
 * Undoes the add if the node failed to create the new replica, and removing it is safe. Returns the
 * volume and the failure message, or undefined if the operation continues.
 */
function failIfNotCreated(draft: Draft, volume: Volume, operation: Operation): StepResult<Volume> {
  const added = addedReplica(volume)
  if (added?.phase !== 'Failed' || wasProvisioned(added)) return undefined
  if (whyNotRemovable(draft.state, volume, added, { isNew: true })) return undefined
  return [undoAdd(draft, volume, added, operation), `${added.node}: ${added.message}`]
}

/**
 * Finishes the add once the new replica has synced and all replicas are Ready and connected.
 * Returns the volume and the success message, or undefined until then.
 */
function finishWhenSynced(_: Draft, volume: Volume): StepResult<Volume> {
  const added = addedReplica(volume)
  if (!added || !isComplete(volume, added)) return undefined

  const isVolumeDeleting = false
  if (volumePhase(isVolumeDeleting, volume.status.replicas) !== 'Ready') return undefined
  return [volume, `added on ${describeReplicaLocations([added])}`]
}

/**
 * Cancels the add by removing the new replica, and returns the volume to store. Raises
 * FAILED_PRECONDITION if that replica is already in use, or if the volume needs its data.
 */
function cancelAdd(draft: Draft, volume: Volume, operation: Operation): StepResult<Volume> {
  const added = addedReplica(volume)

  // A rollback is already deleting the replicas, so there is nothing to undo.
  if (!added) return [volume]
  if (isUsedOn(volume, added.node)) refuseVolumeInUse(volume, `is used on ${added.node} already`)

  return [undoAdd(draft, volume, added, operation)]
}

/**
 * Decides whether a replica add fails, waits or goes on when one of the volume's nodes has been
 * deleted or has stayed offline.
 */
function onNodeLost(
  draft: Draft,
  volume: Volume,
  { cause, message, node }: NodeLoss,
): Reaction<Volume> {
  const { state } = draft
  const added = addedReplica(volume)
  if (!added) return { action: 'fail', record: volume, message }

  const syncSources = dataReplicas(volume).filter(
    (replica) => replica.node !== node && hasSynced(replica),
  )

  // The node will not return. The add needs its new replica, and a replica to sync from.
  if (cause === 'deleted') {
    const cannotFinish = added.node === node || syncSources.length === 0

    // The caller removes the deleted node's replica afterwards, so the volume is unchanged here.
    return cannotFinish
      ? { action: 'fail', record: volume, message }
      : { action: 'continue', record: volume }
  }

  // The new replica's node is offline. Give that replica up as soon as this is safe.
  if (added.node === node) {
    const wait = waitToRetire(state, volume, added, { isNew: true })
    if (wait) return { action: 'wait', wait }

    // `spec.replicas` stays, so healing chooses another node.
    const record = retireReplica(draft, volume, added, { isNew: true })
    return {
      action: 'fail',
      record,
      message: `${message}; the replica is added on another node when one is free`,
    }
  }

  // Another node is offline. The add can finish if the new replica and a sync source are online.
  if (
    !isOnline(state, added.node) ||
    !syncSources.some((replica) => isOnline(state, replica.node))
  ) {
    return { action: 'wait' }
  }

  if (!isComplete(volume, added)) return { action: 'wait', wait: syncWait(volume, added) }
  return {
    action: 'succeed',
    record: volume,
    message: `added on ${describeReplicaLocations([added])}`,
  }
}

/**
 * Marks the added replica for deletion, and lowers `spec.replicas` again. An add that only replaced
 * a missing replica did not raise that count, so it stays.
 */
function undoAdd(draft: Draft, volume: Volume, added: Replica, { meta }: Operation): Volume {
  const next = retireReplica(draft, volume, added, { isNew: true })
  if (REPLACEMENT_LABEL in meta.labels) return next
  return { ...next, spec: { ...next.spec, replicas: next.spec.replicas - 1 } }
}

/** Removes the volume's replica from a node, and lowers `spec.replicas` to match. */
export function decideRemoveReplica(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'RemoveReplica'>,
): Decision {
  const draft = createDraft(state, stamp)
  const volume = findVolume(state, name)
  const { replicas } = volume.status
  const leaving = replicas.find((replica) => replica.node === node)
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

  if (!leaving) {
    throw new KeelsonError('NOT_FOUND', `volume "${name}" has no replica on "${node}"`, {
      details: [`its replicas are on ${replicas.map((replica) => replica.node).join(', ')}`],
    })
  }

  if (leaving.phase === 'Deleting') return draft.decision({ name })

  requireRemovalAllowed(state, volume, leaving)

  const next = retireReplica(draft, volume, leaving)
  putWithReplicaCount(draft, next, Math.min(volume.spec.replicas, dataReplicas(next).length))
  draft.event(
    'Normal',
    'ReplicaRemoved',
    `volume/${name}`,
    `from ${describeReplicaLocations([leaving])}`,
  )
  preemptOperations(
    draft,
    volumeSubject(volume),
    'remove-replica',
    `the removal of the replica on ${node}`,
  )

  // The node's snapshots leave with the replica. An empty `toNode` allows any remaining replica's
  // node as their target.
  if (isOnline(state, node) && snapshotsOn(state, volume, node).length > 0) {
    moveSnapshots(draft, draft.get('volume', name)!, { fromNode: node, toNode: '' })
  }

  return draft.decision({ name })
}

/**
 * Raises FAILED_PRECONDITION if the replica is only a diskless client, or if an operation, an
 * attachment or a VM depends on it. `retireReplica` checks separately that no data is lost.
 */
function requireRemovalAllowed(state: StateView, volume: Volume, leaving: Replica): void {
  const { node } = leaving
  if (leaving.role === 'Diskless') {
    refuseVolume(volume, `has no data on ${node}`, `detach it from ${node}`)
  }

  requireAvailable(state, volume, 'remove-replica', `cannot lose its replica on ${node}`)

  if (isUsedOn(volume, node) && !isReplaced(volume, node)) {
    refuseVolumeInUse(volume, `is used on ${node}`, 'detach it first')
  }

  const vm = vmRequiringLocalReplica(state, volume, node)
  if (vm !== undefined) {
    refuseVolume(volume, `is used by VM "${vm}" on ${node}, which requires a local replica`)
  }
}
