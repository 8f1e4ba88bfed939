/** Helpers that complete a volume's spec, derive its status and store its record. */

import { KeelsonError } from '@keelson/shared/errors'
import {
  checkNewVolumeName,
  countedReplicas,
  DETACHING_FROM,
  isDiskful,
  phaseOfVolume,
  type Replica,
  setCondition,
  sourceOf,
  storageNameOf,
  subjectName,
  substituteStorageName,
  type Volume,
  type VolumeSpec,
} from '@keelson/shared/model'
import {
  type Activity,
  type Claim,
  type Intent,
  type OperationType,
  requireNoConflict,
  runningOperation,
  takeStep,
} from '../../../operations/index.ts'
import {
  type Draft,
  dataReplicas,
  nodesWithForeignName,
  type StateView,
  UNCONFIRMED_REPLICA,
} from '../../../state/index.ts'
import { refuseStillDeleting, requireFound } from '../../common/lookup.ts'
import { refuseVolume } from '../../common/refuse.ts'
import { NO_CURRENT_REPLICA } from '../../common/volume-outage.ts'
import { updateRecoveryOrder } from './all-outdated.ts'
import { announceSafetyChanges } from './announce.ts'
import { DATA_FOREIGN, hasCondition, WRITABLE, withoutConditions } from './conditions.ts'
import { whyNoneCurrent } from './proof.ts'
import { applySafetyRule } from './safety-rule.ts'
import { withStatus } from './status.ts'
import { whyNotWritable } from './write-waits.ts'
import { afterReboot } from './writer-stages.ts'

/** Record access for operations on volumes. None advances on a volume that is being deleted. */
export const VOLUME_OPERATION_SUBJECT: Pick<OperationType<Volume>, 'find' | 'put'> = {
  find(draft, operation) {
    const volume = draft.get('volume', subjectName(operation))
    return volume?.meta.deletionRequestedAt === undefined ? volume : undefined
  },
  put: putVolume,
}

/** The subject of a volume in operations, claims and events. */
export function volumeSubject({ meta }: Volume): string {
  return `volume/${meta.name}`
}

/**
 * Builds an operation's claim on a volume: a lock against requests that conflict with `activity`.
 */
export function volumeClaim(volume: Volume, activity: Activity, description: string): Claim {
  return { subject: volumeSubject(volume), activity, description }
}

/**
 * Builds the claim (lock) that a clone, restore or rollback holds on the snapshot from which it
 * creates the volume's replicas.
 */
export function sourceSnapshotClaim(volume: Volume): Claim {
  const description = `it is being restored to volume "${volume.meta.name}"`
  return { subject: `snapshot/${sourceOf(volume)}`, activity: 'seeding', description }
}

/**
 * Raises FAILED_PRECONDITION if the volume is being deleted or has no data, or a running operation
 * conflicts with the intended action. `problem` names that action, such as "cannot be verified".
 */
export function requireAvailable(
  state: StateView,
  volume: Volume,
  intent: Intent,
  problem: string,
): void {
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', volume.meta.name)

  // An operation on it would wait forever for the replica that its node reports as lost.
  if (hasCondition(volume, DATA_FOREIGN)) {
    const remedy = 'find its copies, and adopt one: keelson volume foreign list'
    refuseVolume(volume, `${problem}: a restore has left its data as foreign data`, remedy)
  }

  requireNoConflict(state, volumeSubject(volume), intent, problem)
}

/**
 * Lets the volume's running operation of this type take its next step, and returns the updated
 * volume. The volume is unchanged if there is no such operation, or no step is due.
 */
export function advanceVolumeOperation(
  draft: Draft,
  type: OperationType<Volume>,
  volume: Volume,
): Volume {
  const operation = runningOperation(draft, type.kind, `volume/${volume.meta.name}`)
  if (!operation) return volume

  // The stored record only shows that the operation still applies. The step gets `volume`, which
  // may be newer.
  const stored = type.find(draft, operation)
  return stored ? takeStep(draft, type, operation, volume) : volume
}

/** The volume without its attachment on that node. */
export function withoutAttachment(volume: Volume, node: string): Volume {
  const remaining =
    volume.status.attachments?.filter((attachment) => attachment.node !== node) ?? []

  return withStatus(volume, { attachments: remaining.length > 0 ? remaining : undefined })
}

/** Marks replicas for deletion, unchecked. Use `retireReplica` if the volume keeps its data. */
export function withReplicasDeleting(
  volume: Volume,
  isSelected: (replica: Replica) => boolean,
): Volume {
  const replicas = volume.status.replicas.map((replica) =>
    isSelected(replica) ? { ...replica, phase: 'Deleting' as const } : replica,
  )

  return withStatus(volume, { replicas })
}

/**
 * Sets `actualSizeBytes` to the size of the smallest data replica. Replicas that are being deleted,
 * and the target of an unfinished move, are ignored.
 */
export function withActualSize(volume: Volume): Volume {
  const sizes = countedReplicas(volume)
    .filter((replica) => isDiskful(replica) && replica.phase !== 'Deleting')
    .map((replica) => replica.sizeBytes)

  const actualSizeBytes = Math.min(...sizes)
  const hasChanged = sizes.length > 0 && actualSizeBytes !== volume.status.actualSizeBytes
  return hasChanged ? withStatus(volume, { actualSizeBytes }) : volume
}

/** Increments the desired state generation of all nodes of the volume. */
export function touchNodes(draft: Draft, { status }: Volume): void {
  for (const { node } of status.replicas) draft.touchNode(node)

  // The source of a transfer may have snapshots only.
  const source = status.move?.transfer?.source.node
  if (source !== undefined && draft.state.nodes.has(source)) draft.touchNode(source)
}

/** The type of the condition that explains why a missing replica cannot be replaced. */
export const HEALED = 'Healed'

/**
 * Stores a volume after updating everything that is derived from its record: its writers, sole
 * copies and retired replicas, its phase, and which conditions still apply.
 */
export function putVolume(draft: Draft, updated: Volume): void {
  const settled = withLastAttachmentKept(withFreeStorageName(draft.state, updated))
  const { name } = settled.meta
  if (!draft.state.volumes.has(name)) checkNewVolumeName(name)

  const { attachments = [], discardingNode } = settled.status

  // A replica that is gone or being deleted has no changes to discard, and the last one keeps them.
  const dataNodes = dataReplicas(settled).map(({ node }) => node)
  const mustDiscard = dataNodes.length > 1 && dataNodes.some((node) => node === discardingNode)

  const volume = applySafetyRule(
    draft.state,
    withStatus(settled, { discardingNode: mustDiscard ? discardingNode : undefined }),
    draft.stamp.now,
  )

  announceSafetyChanges(draft, volume)

  const phase = phaseOfVolume(volume)

  // If all replicas are Outdated, a condition instructs one node to mark its data UpToDate.
  const { conditions } = withWritableCondition(draft, updateRecoveryOrder(draft, volume)).status
  const relevantConditions = conditions.filter(({ type }) => {
    // A condition about a pending detach ends with that node's attachment.
    if (type.startsWith(DETACHING_FROM)) {
      return attachments.some(({ node }) => type === DETACHING_FROM + node)
    }

    if (type.startsWith(UNCONFIRMED_REPLICA)) return false

    // The Healed condition says why healing is blocked. It ends once the volume is Ready.
    return type !== HEALED || phase !== 'Ready'
  })

  draft.put('volume', name, withStatus(volume, { phase, conditions: relevantConditions }))
}

/** A node cannot have two devices of one name, and any node may get a replica later. */
function withFreeStorageName(state: StateView, volume: Volume): Volume {
  if (state.volumes.has(volume.meta.name)) return volume
  if (nodesWithForeignName(state, storageNameOf(volume)).length === 0) return volume
  return withStatus(volume, { storageName: substituteStorageName(volume.meta.uid) })
}

/** Returns the same object if the condition that says why a writer waits is unchanged. */
export function withWritableCondition({ stamp, state }: Draft, volume: Volume): Volume {
  const obstacle = whyNotWritable(state, volume)
  if (!obstacle) return withoutConditions(volume, (type) => type === WRITABLE)

  const message = `${obstacle.problem}; ${obstacle.remedy}`
  const reason = whyNoneCurrent(state, volume) ? NO_CURRENT_REPLICA : 'Waiting'
  const condition = { type: WRITABLE, status: 'False', reason, message } as const
  const conditions = setCondition(volume.status.conditions, condition, stamp.now)
  return conditions === volume.status.conditions ? volume : withStatus(volume, { conditions })
}

/** The attachment that outlasts dual-primary mode no longer expires. */
function withLastAttachmentKept(volume: Volume): Volume {
  const [remaining, second] = volume.status.attachments ?? []
  if (remaining?.expiresAt === undefined || second) return volume

  const { attachedAt, node } = remaining
  return withStatus(volume, { attachments: [{ node, attachedAt }] })
}

/** Updates the volumes of a node that has rebooted, before it is sent its desired state. */
export function recordReboot(draft: Draft, node: string): void {
  for (const name of draft.state.nodeIndex.volumesOn(node)) {
    const volume = draft.get('volume', name)!
    const next = afterReboot(draft.state, volume, node)
    if (next !== volume) putVolume(draft, next)
  }
}

/** Fills in the storage class's replica count and pool. Raises NOT_FOUND for an unknown class. */
export function completeVolumeSpec(state: StateView, spec: VolumeSpec): VolumeSpec {
  const { storageClass: name } = spec
  const classSpec =
    name === '' ? undefined : requireFound(state.classes.get(name), 'class', name).spec

  return {
    ...spec,
    replicas: spec.replicas || classSpec?.replicas || 1,
    pool: spec.pool || classSpec?.pool || '',
  }
}

/** Raises NOT_FOUND for an unknown node or pool, which placement would report as a shortage. */
export function checkVolumeNames(state: StateView, spec: VolumeSpec): void {
  for (const node of [...spec.nodes, ...(spec.rules?.nodes ?? [])]) {
    requireFound(state.nodes.get(node), 'node', node)
  }

  if (spec.pool === '') return

  const poolExists = state.nodeIndex.candidates().some(({ pool }) => pool.meta.name === spec.pool)
  if (!poolExists) {
    throw new KeelsonError('NOT_FOUND', `pool "${spec.pool}" does not exist on any node`)
  }
}
