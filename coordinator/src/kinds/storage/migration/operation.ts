/**
 * The operation that copies a volume to new replicas. `status.migration` is set while it runs.
 *
 *   Preparing   nodes create the new replicas, as a temporary volume
 *   Copying     one node copies the data; QEMU mirrors the writes of a running VM
 *   Switching   that node pauses the guest and completes the copy (live only)
 *   Cleaning    nodes delete the old replicas
 *
 * The volume's record always names the complete copy. It changes in one transaction, while both
 * copies are equal and nothing can write, so any earlier failure can discard the new one.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { Volume, VolumeMigration } from '@keelson/shared/model'
import {
  type Claim,
  copyTimeMs,
  type NodeLoss,
  type OperationType,
  type Reaction,
  type StepResult,
  type Wait,
} from '../../../operations/index.ts'
import { type Draft, dataReplicas, isReplicated, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/index.ts'
import { describeReplicaLocations } from '../replica/allocation.ts'
import { isBeforeFirstSync } from '../replica/preconditions.ts'
import { withStatus } from '../replica/status.ts'
import {
  putVolume,
  touchNodes,
  VOLUME_OPERATION_SUBJECT,
  volumeClaim,
} from '../replica/volume-record.ts'
import { deletionWait, replicaWaits } from '../replica/waits.ts'
import { withUsableReplica } from '../volume/attach-checks.ts'
import { activeVmsOf } from './checks.ts'
import { leaveSnapshotsBehind, withSnapshotsFollowing } from './snapshots.ts'
import { whyPoolTooFull } from './space.ts'
import { withoutStagingReplica } from './staging.ts'
import { discardTarget, findTarget, switchToTarget, withMigration } from './switch.ts'

/** The delay of a quorum failover, which the migration must not prolong. */
const VM_NODE_TIMEOUT_MS = 60_000

/** The state machine of a storage migration. */
export const volumeMigration: OperationType<Volume, VolumeMigration['stage']> = {
  ...VOLUME_OPERATION_SUBJECT,
  kind: 'VolumeMigration',
  stageOf: ({ status }) => status.migration?.stage ?? 'Cleaning',
  stages: {
    Preparing: { Failed: failIfImpossible, Copying: startCopy, Cancelled: cancel },
    Copying: {
      Failed: failIfImpossible,
      Switching: requestSwitch,
      Cleaning: commitSwitch,
      Cancelled: cancel,
    },
    Switching: { Failed: failIfImpossible, Cleaning: commitSwitch },
    Cleaning: { Succeeded: finishWhenDeleted },
  },
  claims,
  claimsOwnKind: true,
  waitingFor,
  onNodeLost: {
    Preparing: failOnNodeLoss,
    Copying: failOnNodeLoss,
    Switching: failOnNodeLoss,
    Cleaning: finishWithoutNode,
  },
  nodeTimeoutMs(volume, node) {
    const { node: copyNode, stage, vm } = volume.status.migration!

    // After the switch, the migration can succeed without an offline node.
    if (stage === 'Cleaning') return 0

    // Undefined selects the default timeout, which is the healing delay.
    const couldDelayFailover = vm && node === copyNode && isReplicated(volume)
    return couldDelayFailover ? VM_NODE_TIMEOUT_MS : undefined
  },
  blocksWorkload: true,
  percentOf: ({ status }) => Math.min(99, status.migration?.percent ?? 0),
  whyNotCancellable: ({ meta }) =>
    `volume "${meta.name}" is already switching to its new replicas; migrate it back afterwards`,
}

/**
 * What a storage migration locks against conflicting requests: the volume and, until the switch to
 * the new replicas, also the temporary volume that holds them.
 */
function claims(volume: Volume): readonly Claim[] {
  const { name } = volume.meta
  const { stage, temporaryVolume, vm } = volume.status.migration!
  const description = 'it is being migrated to other storage'

  // In the stage Cleaning, the switch is done and only the old replicas remain to be deleted.
  if (stage === 'Cleaning') return [volumeClaim(volume, 'moving', description)]

  const temporary = {
    subject: `volume/${temporaryVolume}`,
    description: `it is the new copy of volume "${name}"`,
  }

  // An offline copy blocks all use of the volume. A live copy restricts changes to its VM instead.
  const accessClaim: Claim =
    vm === undefined
      ? volumeClaim(volume, 'moving-offline', description)
      : {
          subject: `vm/${vm}`,
          activity: stage === 'Switching' ? 'switching-disk' : 'copying-disk',
          description: `its volume "${name}" is being migrated`,
        }

  return [
    volumeClaim(volume, 'migrating-storage', description),
    accessClaim,
    // The temporary volume is locked like the source of an offline copy, so nothing can use it.
    { ...temporary, activity: 'migrating-storage' },
    { ...temporary, activity: 'moving-offline' },
  ]
}

/**
 * Lists what a storage migration is waiting for. Its temporary volume holds the new replicas until
 * the switch, and the old ones in the stage Cleaning.
 */
function waitingFor(state: StateView, volume: Volume): readonly Wait[] {
  const { node, stage, temporaryVolume } = volume.status.migration!
  const temporary = state.volumes.get(temporaryVolume)
  if (stage === 'Cleaning') {
    return [
      ...(temporary?.status.replicas.map((one) => deletionWait(temporary, one)) ?? []),
      ...replicaWaits(state, volume),
    ]
  }

  const copyWait: Wait =
    stage === 'Switching'
      ? { reason: `${node} to switch the VM to the new copy`, node }
      : { reason: `the copy on ${node}`, node, expectedMs: copyTimeMs(volume.spec.sizeBytes) }

  return [
    ...(temporary ? replicaWaits(state, temporary) : []),
    copyWait,
    ...replicaWaits(state, volume),
  ]
}

/**
 * Discards the new copy if the migration can no longer succeed. Returns the volume and the failure
 * message, or undefined if the migration continues.
 */
function failIfImpossible(draft: Draft, volume: Volume): StepResult<Volume> {
  const cause =
    volume.status.migration!.error ?? whyTargetFailed(draft, volume) ?? whyVmChanged(draft, volume)

  return cause === undefined
    ? undefined
    : [discardTarget(draft, volume), failureMessage(volume, cause)]
}

/** Why the migration's new replicas cannot take the data; undefined if they can. */
function whyTargetFailed(draft: Draft, volume: Volume): string | undefined {
  const target = findTarget(draft, volume)
  if (!target || dataReplicas(target).length < target.spec.replicas) return 'a new replica was lost'

  const failed = dataReplicas(target).find(({ phase }) => phase === 'Failed')
  if (failed) return `the new replica on ${failed.node} failed: ${failed.message}`
  return whyPoolTooFull(draft.state, volume, target)
}

/**
 * Describes a change among the volume's VMs that makes its storage migration fail: another VM was
 * started, or the VM whose QEMU makes the copy can no longer do so. Undefined if there is none.
 */
function whyVmChanged(draft: Draft, volume: Volume): string | undefined {
  const { node, stage, vm: name, vmTargetNode } = volume.status.migration!
  const otherVm = activeVmsOf(draft.state, volume).find((activeVm) => activeVm !== name)
  if (otherVm !== undefined) return `VM "${otherVm}" was started`

  const isOfflineCopy = name === undefined
  if (isOfflineCopy) return undefined

  const vm = draft.get('virtualMachine', name)
  if (!vm || vm.meta.deletionRequestedAt !== undefined) return `VM "${name}" was deleted`

  const { disks, engine, targetNode } = vm.status
  if (vm.status.node !== node || !engine) return `VM "${name}" has left ${node}`

  // The guest is paused for the switch to the new copy. Failing now could force it to restart, so
  // skip the remaining checks and wait for the node to report the result.
  if (stage === 'Switching') return undefined

  if (vm.spec.runPolicy === 'Halted' || engine.phase !== 'Running') {
    return `VM "${name}" has stopped`
  }

  // If the copy is part of a live migration of the VM, that migration must still be running.
  if (targetNode !== vmTargetNode) return `the migration of VM "${name}" has ended`

  const isAttached = disks.some((disk) => disk.volume === volume.meta.name)
  return isAttached ? undefined : `it was detached from VM "${name}"`
}

/** The temporary volume, if all its replicas are online, connected and in sync. */
function healthyTarget(draft: Draft, volume: Volume): Volume | undefined {
  const target = findTarget(draft, volume)!
  return isBeforeFirstSync(target) || replicaWaits(draft.state, target).length > 0
    ? undefined
    : target
}

/**
 * Starts the copy once the new replicas are ready, by attaching both the volume and its target on
 * the copying node. Returns undefined until then. If an attach is refused, records the error, which
 * fails the migration at its next step.
 */
function startCopy(draft: Draft, volume: Volume): StepResult<Volume> {
  const { node } = volume.status.migration!
  const target = healthyTarget(draft, volume)
  if (!target || !isOnline(draft.state, node)) return undefined

  try {
    const source = attachForCopy(draft, volume, node)
    putVolume(draft, attachForCopy(draft, target, node))
    return [withMigration(source, { stage: 'Copying' })]
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error
    return [withMigration(volume, { error: error.message })]
  }
}

/**
 * Attaches a DRBD volume on the copying node, unless it is already attached. The running migration
 * keeps other nodes from attaching it.
 */
function attachForCopy(draft: Draft, volume: Volume, node: string): Volume {
  touchNodes(draft, volume)
  if (!isReplicated(volume) || volume.status.attachments) return volume

  const usable = withUsableReplica(draft.state, volume, { force: false, node })
  return withStatus(usable, { attachments: [{ node, attachedAt: draft.stamp.now }] })
}

/**
 * Tells the node to pause the guest and complete a live copy, once QEMU's mirror has caught up and
 * the new replicas are healthy. Returns undefined until then.
 */
function requestSwitch(draft: Draft, volume: Volume): StepResult<Volume> {
  const { copyState, node } = volume.status.migration!
  if (copyState !== 'Mirrored' || !isOnline(draft.state, node) || !healthyTarget(draft, volume)) {
    return undefined
  }

  draft.touchNode(node)
  return [withMigration(volume, { stage: 'Switching' })]
}

/**
 * Switches the volume to its new replicas once the copy is complete. Returns the switched volume as
 * the step's result, or undefined until then.
 */
function commitSwitch(draft: Draft, volume: Volume): StepResult<Volume> {
  const { copyState, stage } = volume.status.migration!
  // An offline copy waits until the new replicas are healthy. A live copy (stage Switching) does
  // not: they were healthy a moment ago, and the guest stays paused until the switch.
  const target = stage === 'Switching' ? findTarget(draft, volume) : healthyTarget(draft, volume)
  return copyState === 'Complete' && target ? [switchToTarget(draft, volume, target)] : undefined
}

/**
 * Finishes a migration once the temporary volume with the old replicas is gone, and starts to
 * transfer the snapshots. Returns undefined until then.
 */
function finishWhenDeleted(draft: Draft, volume: Volume): StepResult<Volume> {
  if (draft.get('volume', volume.status.migration!.temporaryVolume)) return undefined

  const migrated = withStatus(volume, { migration: undefined })
  const unstaged = withoutStagingReplica(draft, migrated, volume.status.migration!)
  return [unstaged ?? withSnapshotsFollowing(draft, migrated), successMessage(volume)]
}

function cancel(draft: Draft, volume: Volume): StepResult<Volume> {
  return [discardTarget(draft, volume)]
}

function failOnNodeLoss(draft: Draft, volume: Volume, { message }: NodeLoss): Reaction<Volume> {
  return {
    action: 'fail',
    record: discardTarget(draft, volume),
    message: failureMessage(volume, message),
  }
}

/**
 * Ends a migration successfully if a node is lost while the old replicas are being deleted. The
 * temporary volume that holds them stays on record until its nodes have deleted them.
 */
function finishWithoutNode(draft: Draft, volume: Volume, loss: NodeLoss): Reaction<Volume> {
  const migrated = withStatus(volume, { migration: undefined })
  const lostNode = loss.cause === 'deleted' ? loss.node : undefined
  const unstaged = withoutStagingReplica(draft, migrated, volume.status.migration!, lostNode)
  if (!unstaged) leaveSnapshotsBehind(draft, migrated, loss)

  const record = unstaged ?? migrated
  return { action: 'succeed', record, message: `${successMessage(volume)}; ${loss.message}` }
}

function successMessage(volume: Volume): string {
  const { isStaged, node } = volume.status.migration!
  const replicas = dataReplicas(volume).filter((replica) => !isStaged || replica.node !== node)
  return `migrated to ${describeReplicaLocations(replicas)}`
}

function failureMessage(volume: Volume, cause: string): string {
  return `${cause}; the volume stays on ${describeReplicaLocations(dataReplicas(volume))}`
}
