/** Grows a volume on all its nodes. It can be cancelled until the first replica has grown. */
import { formatSize, type Volume } from '@keelson/shared/model'
import {
  type NodeLoss,
  type OperationType,
  preemptOperations,
  type Reaction,
  type StepResult,
  startOperation,
} from '../../../operations/index.ts'
import { createDraft, type Draft, dataReplicas, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVolume, refuseStillDeleting } from '../../common/lookup.ts'
import { refuseInvalid, refuseVolume } from '../../common/refuse.ts'
import { requireCapacityToGrow } from '../replica/allocation.ts'
import { refuseWhileOutOfSync } from '../replica/out-of-sync.ts'
import { waitToRetire } from '../replica/removal.ts'
import { findReplica } from '../replica/status.ts'
import {
  putVolume,
  requireAvailable,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
  volumeSubject,
  withActualSize,
} from '../replica/volume-record.ts'
import { replicaWaits } from '../replica/waits.ts'

/** Grows a volume; shrinking would cut off data and is refused. */
export function decideResizeVolume(state: StateView, command: CommandOf<'ResizeVolume'>): Decision {
  const { name, sizeBytes, stamp } = command
  const volume = findVolume(state, name)
  if (volume.meta.deletionRequestedAt !== undefined) refuseStillDeleting('volume', name)

  const draft = createDraft(state, stamp)
  if (sizeBytes === volume.spec.sizeBytes) return draft.decision({ name })

  if (sizeBytes < volume.spec.sizeBytes) {
    refuseInvalid(
      `volume "${name}" has ${formatSize(volume.spec.sizeBytes)}, it cannot shrink to ${formatSize(sizeBytes)}`,
    )
  }

  requireAvailable(state, volume, 'resize', 'cannot grow')
  refuseWhileOutOfSync(state, volume)

  const growthBytes = sizeBytes - volume.spec.sizeBytes
  for (const replica of dataReplicas(volume)) requireCapacityToGrow(state, replica, growthBytes)

  const meta = { ...volume.meta, generation: volume.meta.generation + 1 }
  putVolume(draft, { ...volume, meta, spec: { ...volume.spec, sizeBytes } })
  touchNodes(draft, volume)
  preemptOperations(draft, volumeSubject(volume), 'resize', `a resize to ${formatSize(sizeBytes)}`)

  const message = `growing from ${formatSize(volume.spec.sizeBytes)} to ${formatSize(sizeBytes)}`
  const operation = startOperation(draft, 'VolumeResize', `volume/${name}`, message)
  return draft.decision({ name, operation })
}

/** The state machine of a resize. A later request for another size also cancels it. */
export const volumeResize: OperationType<Volume, 'Growing'> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeResize',
  stageOf: () => 'Growing',
  stages: { Growing: { Succeeded: finishWhenGrown, Cancelled: cancelResize } },
  claims: (volume) => [
    volumeClaim(volume, 'resizing', `it is growing to ${formatSize(volume.spec.sizeBytes)}`),
  ],
  waitingFor: replicaWaits,
  onNodeLost: { Growing: waitForHealing },
}

/**
 * Makes a resize wait when a replica's node is lost. Healing can run during the resize, and creates
 * the replacement replica with the new size.
 */
function waitForHealing({ state }: Draft, volume: Volume, { node }: NodeLoss): Reaction<Volume> {
  const reason = `the replica on ${node}, which is offline, to be replaced`
  const remedy = `if no node is free, bring ${node} back or run: keelson volume replica remove ${volume.meta.name} --node ${node}`
  return {
    action: 'wait',
    wait: waitToRetire(state, volume, findReplica(volume, node)!) ?? { reason, node, remedy },
  }
}

/** Finishes a resize once every data replica has the requested size; undefined until then. */
function finishWhenGrown(_: Draft, before: Volume): StepResult<Volume> {
  const volume = withActualSize(before)
  const { actualSizeBytes } = volume.status
  if (actualSizeBytes < volume.spec.sizeBytes) return undefined
  return [volume, `grown to ${formatSize(actualSizeBytes)}`]
}

/**
 * Cancels a resize, and returns the volume with its previous size. Raises FAILED_PRECONDITION if a
 * replica has already grown, or has not been created yet.
 */
function cancelResize(draft: Draft, volume: Volume): StepResult<Volume> {
  const { actualSizeBytes: previousBytes, replicas } = volume.status
  const largestBytes = Math.max(...replicas.map((replica) => replica.sizeBytes))
  if (previousBytes === 0) {
    refuseVolume(
      volume,
      'is not created on every node yet, so there is no earlier size to return to',
    )
  }

  if (largestBytes > previousBytes) {
    refuseVolume(
      volume,
      `has a replica of ${formatSize(largestBytes)} already, growing cannot be undone`,
    )
  }

  touchNodes(draft, volume)
  return [{ ...volume, spec: { ...volume.spec, sizeBytes: previousBytes } }]
}
