/**
 * Removes a permanently lost node and everything on it, in several transactions. The first marks
 * the node, which bars it from connecting, and reports the losses. Later ones remove its resources
 * in batches, and the last removes the node.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  countedReplicas,
  hasSnapshotCopy,
  isClearingForRollback,
  isConsistencyGroupOpen,
  isDiskful,
  isHidden,
  isJoining,
  isMovingOffline,
  isRetired,
  type Replica,
  type Snapshot,
  setCondition,
  snapshotCopies,
  sourceOf,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { failOperations, notifyNodeDeleted } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  dataReplicas,
  type NodeRecord,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision, NodeLossImpact } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { refuseProtected } from '../../common/protection.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import {
  DATA_LOSS_ACCEPTED,
  mayHaveOnlyCopy,
  withoutLostReplica,
} from '../../storage/replica/lost-replica.ts'
import { retiredReplicas } from '../../storage/replica/retirement.ts'
import { restoreInProgress, withAdoptedCopies } from '../../storage/replica/snapshot-copies.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { putVolume, volumeSubject, withoutAttachment } from '../../storage/replica/volume-record.ts'
import { dropSnapshots } from '../../storage/snapshot/consistency-group.ts'
import { markSnapshotDeleting, putSnapshot } from '../../storage/snapshot/records.ts'
import { recreateIfEmptied } from '../../storage/snapshot/rollback.ts'
import {
  isWriterFencedOrOutvoted,
  refuseUnreachableWriter,
} from '../../storage/volume/exclusive-access.ts'
import { putReportedVolume } from '../../storage/volume/report.ts'
import { markDeleting } from '../../storage/volume/volume.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import {
  NO_PLACEMENT,
  placeExistingVm,
  withoutPlacement,
  withPlacement,
} from '../../vms/vm/place.ts'
import { refuseUnfencedGuests } from '../../vms/vm/unfenced.ts'
import { deleteInventory } from './hardware.ts'
import { listAsDeleted } from './revocation-list.ts'
import { refuseStillReplicating } from './still-running.ts'

/**
 * The impact if the node never returns: `lost` lists the volumes and snapshots that lose data, and
 * `degraded` the volumes that only lose a replica.
 */
export function nodeLossImpact(state: StateView, node: string): NodeLossImpact {
  const lost: string[] = []
  const degraded: string[] = []
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    // A cached image is downloaded again when it is needed.
    if (isImageCopy(name)) continue

    const volume = state.volumes.get(name)!
    const local = volume.status.replicas.find((replica) => replica.node === node)!

    if (!isDiskful(local)) continue

    // A replica that is being deleted matters only if a rollback or restore depends on this node.
    const isReleased = local.phase === 'Deleting' && !isRetired(volume, local)
    if (isReleased && !isLastRestoreSource(state, volume, node)) continue

    if (isLastCopy(state, volume, local)) lost.push(name)
    else degraded.push(name)
  }

  return { lost: [...lost, ...snapshotsLostWith(state, lost, node)], degraded }
}

/** Whether losing this replica would lose data, because no other replica has the newest data. */
export function isLastCopy(state: StateView, volume: Volume, replica: Replica): boolean {
  if (isLastRestoreSource(state, volume, replica.node)) return true

  // While an unreplicated volume is copied to another node, only the source replica is complete.
  // The destination is the "joining" replica.
  if (isMovingOffline(volume)) return !isJoining(volume, replica)

  return mayHaveOnlyCopy(state, volume, replica)
}

/**
 * Whether the volume is being rolled back or restored from a snapshot, and no replica outside
 * `node` could supply the data.
 */
function isLastRestoreSource(state: StateView, volume: Volume, node: string): boolean {
  const isRestoring = !!volume.status.rollback || awaitsFirstSync(state, volume)
  return isRestoring && !hasCopyLeft(state, volume, withoutNode(state, volume, node, 0))
}

/**
 * The snapshots whose last copy is on the node or pool, as "snapshot/NAME". Internal (hidden)
 * snapshots and those of `lostVolumes` are left out.
 */
export function snapshotsLostWith(
  state: StateView,
  lostVolumes: readonly string[],
  node: string,
  pool?: string,
): readonly string[] {
  return [...state.nodeIndex.snapshotsOn(node)].sort().flatMap((name) => {
    const snapshot = state.snapshots.get(name)!
    if (isHidden(name) || lostVolumes.includes(snapshot.spec.volume)) return []

    const copies = snapshotCopies(snapshot)
    const lostCopy = copies.find(
      (copy) => copy.node === node && (pool === undefined || copy.pool === pool),
    )

    // A copy gets its `method` when the node has taken the snapshot. Before that, it has no data.
    const hadData = lostCopy?.method !== undefined
    const hasSurvivingCopy = copies.some((copy) => copy !== lostCopy && copy.phase === 'Ready')
    return hadData && !hasSurvivingCopy ? `snapshot/${name}` : []
  })
}

/**
 * Marks a permanently lost node for deletion, and returns the volumes and snapshots that are
 * affected (`losses`). Later commands remove its resources. Throws FAILED_PRECONDITION if the node
 * is still reachable or may still use a VM or volume, or if data would be lost and `acceptDataLoss`
 * is not set.
 */
export function decideLoseNode(state: StateView, command: CommandOf<'LoseNode'>): Decision {
  const { acceptDataLoss, node: name, stamp } = command
  const node = findNode(state, name)
  const draft = createDraft(state, stamp)
  const losses = nodeLossImpact(state, name)
  const isAlreadyMarkedLost = node.meta.deletionRequestedAt !== undefined
  if (isAlreadyMarkedLost) return draft.decision({ name, losses })

  if (node.status.phase === 'Online') {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${name}" is Online and cannot be deleted as lost`,
      {
        reason: 'in-use',
        details: [`to drain it: keelson node drain ${name}`],
      },
    )
  }

  refuseStillReplicating(state, name)

  // A dry run lists the data that would be lost, instead of being refused over it.
  const { degraded, lost } = losses
  if (lost.length > 0 && !acceptDataLoss && command.dryRun !== true) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `only node "${name}" has the newest data of ${listNames(lost)}`,
      {
        reason: 'breaks-redundancy',
        details: ['bring the node back', 'or discard that data with --accept-data-loss'],
      },
    )
  }

  if (acceptDataLoss) {
    // Accepting data loss does not override a volume's deletion protection.
    for (const id of lost) refuseProtected('volume', state.volumes.get(id))
  }

  refuseVmsLosingDisks(state, name)

  // The node's VMs and volumes are used elsewhere at once, so this needs what a failover needs.
  refuseUnfencedGuests(state, name, 'cannot be deleted as lost')
  refuseUnfencedWriter(state, name)

  notifyNodeDeleted(draft, `node/${name}`, name)
  draft.put('node', name, asLost(node, lost, stamp.now))

  const message = [
    'permanently lost',
    ...(degraded.length > 0 ? [`lost one replica: ${listNames(degraded)}`] : []),
    ...(lost.length > 0 ? [`data lost: ${listNames(lost)}`] : []),
  ].join('; ')

  draft.event(lost.length > 0 ? 'Warning' : 'Normal', 'NodeLost', `node/${name}`, message)
  return draft.decision({ name, losses })
}

/** Marks the node for deletion, and records the consent to the loss of the `lost` data, if any. */
function asLost(node: NodeRecord, lost: readonly string[], now: number): NodeRecord {
  const marked = { ...node, meta: { ...node.meta, deletionRequestedAt: now } }
  if (lost.length === 0) return marked

  const consent = { type: DATA_LOSS_ACCEPTED, status: 'True', reason: 'Lost' } as const
  const message = listNames(lost)
  const conditions = setCondition(node.status.conditions, { ...consent, message }, now)
  return { ...marked, status: { ...node.status, conditions } }
}

/**
 * Throws FAILED_PRECONDITION if a VM uses a volume whose only data replica is on the lost node. The
 * VM cannot run without that disk, so an administrator must first detach the disk or delete the VM.
 */
function refuseVmsLosingDisks(state: StateView, node: string): void {
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    const isOnlyOnNode = !hasReplicaElsewhere(state, name, node)
    const [vm] = isOnlyOnNode ? [...state.nodeIndex.vmsOf(name)].sort() : []
    if (vm === undefined) continue

    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `VM "${vm}" uses volume "${name}", which is on node "${node}" only`,
      // Without --force, the deletion would wait for the lost node to stop the VM.
      {
        reason: 'in-use',
        details: [`first detach the disk, or run: keelson vm delete ${vm} --force`],
      },
    )
  }
}

/** Throws FAILED_PRECONDITION if the node may still write to a volume that outlives it. */
function refuseUnfencedWriter(state: StateView, node: string): void {
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    const volume = state.volumes.get(name)!
    const isReleased = isUsedOn(volume, node) && hasReplicaElsewhere(state, name, node)
    if (isReleased && !isWriterFencedOrOutvoted(state, volume, node)) {
      refuseUnreachableWriter(state, volume, node, 'was last used')
    }
  }
}

function listNames(names: readonly string[]): string {
  const more = names.length > 10 ? ` and ${names.length - 10} more` : ''
  return `${names.slice(0, 10).join(', ')}${more}`
}

/** Resources removed per transaction; one volume affects up to a dozen nodes. */
const RESOURCES_PER_STEP = 6

/** Removes the next batch of a lost node's resources, or the node itself once it has none. */
export function decideForgetNode(
  state: StateView,
  { node: name, stamp }: CommandOf<'ForgetNode'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node = state.nodes.get(name)
  if (node?.meta.deletionRequestedAt === undefined) return draft.decision({ name })

  const isNodeEmpty = removeNextBatch(draft, name)
  if (isNodeEmpty) {
    for (const id of state.nodeIndex.poolsOn(name)) draft.remove('pool', id)
    deleteInventory(draft, name)
    draft.remove('node', name)

    // The "machine" record identifies the node's key. It is not a VM.
    draft.remove('machine', name)
    listAsDeleted(draft, name)
    draft.event(
      'Normal',
      'NodeDeleted',
      `node/${name}`,
      'removed from the cluster state with its contents',
    )
  } else if (draft.decision({ name }).writes.length > 0) {
    // The batch has changed the node's desired state, so its generation is incremented. The lost
    // node will never read it, but two different desired states must not share a generation.
    draft.touchNode(name)
  }

  return draft.decision({ name })
}

/** Removes a batch of the node's VMs, snapshots or replicas. Returns true if the node had none. */
function removeNextBatch(draft: Draft, node: string): boolean {
  const { state } = draft
  const { vmsOn, snapshotsOn, volumesOn } = state.nodeIndex
  const nextBatch = (names: ReadonlySet<string>) => [...names].sort().slice(0, RESOURCES_PER_STEP)

  // One VM at a time: each placement must see the capacity that the previous one took.
  const [vm] = nextBatch(vmsOn(node))
  if (vm !== undefined) {
    displaceVm(draft, state.virtualMachines.get(vm)!, node)
    return false
  }

  const snapshots = nextBatch(snapshotsOn(node))
  for (const id of snapshots) removeLostSnapshotCopy(draft, state.snapshots.get(id)!, node)
  if (snapshots.length > 0) return false

  // The last data replica of a volume is not removed while a VM still refers to the volume.
  const canRemoveReplica = (volume: string) =>
    hasReplicaElsewhere(state, volume, node) || state.nodeIndex.vmsOf(volume).size === 0

  const volumes = nextBatch(new Set([...volumesOn(node)].filter(canRemoveReplica)))
  for (const id of volumes) removeLostReplica(draft, state.volumes.get(id)!, node)

  // This is the state before the batch, and includes the replicas that could not be removed.
  return volumesOn(node).size === 0
}

/**
 * Whether the named volume has a data replica on a node other than `node`. The incomplete copy on
 * the destination of an offline move does not count.
 */
function hasReplicaElsewhere(state: StateView, name: string, node: string): boolean {
  const volume = state.volumes.get(name)!
  const copies = isMovingOffline(volume)
    ? countedReplicas(volume)
    : [...dataReplicas(volume), ...retiredReplicas(volume)]

  return copies.some((copy) => copy.node !== node)
}

/**
 * Removes a VM's ties to a permanently lost node. A VM that was on that node is placed elsewhere,
 * or is left without a node if it is halted, is being deleted or fits nowhere.
 */
function displaceVm(draft: Draft, before: VirtualMachine, lostNode: string): void {
  const { state, stamp } = draft
  const { name } = before.meta
  const { node, standbyNode } = before.status

  // Let the VM's operations react first. This ends a migration from or to the lost node.
  notifyNodeDeleted(draft, `vm/${name}`, lostNode)

  const vm = draft.get('virtualMachine', name)!

  // The VM is on another node, so the lost node was only its migration target or failover node.
  if (node !== lostNode) {
    const failoverNode = standbyNode === lostNode ? '' : standbyNode
    const status = { ...vm.status, standbyNode: failoverNode }
    return draft.put('virtualMachine', name, { ...vm, status })
  }

  if (!needsPlacement(vm.spec) || vm.meta.deletionRequestedAt !== undefined) {
    return draft.put('virtualMachine', name, withoutPlacement(state, vm, stamp.now))
  }

  const limits = { excludedNodes: [lostNode], isFailover: true }
  const explain = false
  const placement = placeExistingVm(state, vm, limits, explain)

  const fitsNowhere = placement.node === ''
  const newPlacement = fitsNowhere ? NO_PLACEMENT : placement
  draft.put('virtualMachine', name, withPlacement(state, vm, newPlacement, stamp.now))

  if (fitsNowhere) {
    return draft.event('Warning', 'VirtualMachineDisplaced', `vm/${name}`, placement.report.summary)
  }

  const message = `from ${lostNode}, which is lost, to ${placement.node}`
  draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, message)
}

/**
 * Removes a snapshot's copy on a lost node from the snapshot's record. Copies on other nodes remain
 * usable. If none is left, the snapshot is deleted and its operations fail.
 */
export function removeLostSnapshotCopy(draft: Draft, before: Snapshot, node: string): void {
  const { name } = before.meta
  abortSnapshotCreation(draft, before, node)

  // Copies that a move has finished transferring become regular copies, so that they can replace
  // the lost copy. As in `adoptCopies`, that waits while a volume is being restored from the
  // snapshot, because the regular copies decide which of that volume's replicas start with data.
  const current = draft.get('snapshot', name)!
  const isRestoring = restoreInProgress(draft.state, current) !== undefined
  const { meta, spec, status } = isRestoring
    ? current
    : withAdoptedCopies(current, draft.get('volume', current.spec.volume))

  const replicas = status.replicas.filter((replica) => replica.node !== node)
  const next = { meta, spec, status: { ...status, replicas } }

  // Send a new desired state to the nodes that receive a transfer, and to all nodes of a restore:
  // the restore can skip its initial DRBD sync only while every replica has the snapshot.
  for (const copy of current.status.replicas) {
    if (isRestoring || copy.transferOperation) draft.touchNode(copy.node)
  }

  // A snapshot is lost with its last usable copy, which is one that is not being transferred or
  // deleted. If the snapshot is being deleted anyway, its record stays until all copies are gone.
  const isBeingDeleted = meta.deletionRequestedAt !== undefined
  const remaining = isBeingDeleted ? replicas : snapshotCopies(next)
  if (remaining.length > 0) putSnapshot(draft, next)
  else loseSnapshot(draft, next, node)
}

/** Aborts the operation, if any, that is still taking the snapshot on a lost node. */
function abortSnapshotCreation(draft: Draft, snapshot: Snapshot, lostNode: string): void {
  // The snapshots of a consistency group share the operation of the group's first snapshot.
  const { moment: group } = snapshot.status
  const operationOwner = isConsistencyGroupOpen(snapshot) ? group?.snapshots[0] : snapshot.meta.name
  notifyNodeDeleted(draft, `snapshot/${operationOwner}`, lostNode)
}

/** Deletes a snapshot whose last usable copy was on the lost node, and fails its operations. */
function loseSnapshot(draft: Draft, snapshot: Snapshot, node: string): void {
  const { name } = snapshot.meta
  failOperations(draft, `snapshot/${name}`, `${node} is lost`)

  // The record stays until other nodes have deleted their unusable copies.
  if (snapshot.status.replicas.length > 0) markSnapshotDeleting(draft, snapshot)
  else draft.remove('snapshot', name)

  draft.event('Warning', 'SnapshotLost', `snapshot/${name}`, `it was on ${node} only`)
}

/**
 * Removes a volume's replica on a lost node. If that was the last data replica, the volume's
 * snapshots on other nodes are deleted first, and then the volume.
 */
function removeLostReplica(draft: Draft, before: Volume, node: string): void {
  const volume = notifyVolumeOperations(draft, before, node)

  // If the volume was being moved offline, the call above has rolled that move back. The partial
  // copy on the destination must not count as a survivor, so the next transaction checks again.
  if (isMovingOffline(before)) return

  const afterLoss = withoutNode(draft.state, volume, node, draft.stamp.now)
  if (!hasCopyLeft(draft.state, volume, afterLoss)) {
    const hasSnapshotsLeft = dropAllSnapshots(draft, volume)
    if (!hasSnapshotsLeft) loseVolume(draft, afterLoss, node)
    return
  }

  // The data survives. Send the remaining nodes a new desired state without the lost peer.
  for (const other of afterLoss.status.replicas) draft.touchNode(other.node)
  draft.event('Warning', 'ReplicaLost', `volume/${volume.meta.name}`, `with ${node}`)

  // A snapshot rollback recreates the replicas once all nodes have deleted the old ones. It may
  // have been waiting only for the lost node.
  if (isClearingForRollback(volume)) return putVolume(draft, recreateIfEmptied(draft, afterLoss))

  // Store the volume, and advance the operations that were waiting for its replicas.
  putReportedVolume(draft, afterLoss, afterLoss.status.replicas)
}

/** The volume after its operations have reacted to the permanent loss of its replica on a node. */
export function notifyVolumeOperations(draft: Draft, volume: Volume, node: string): Volume {
  notifyNodeDeleted(draft, volumeSubject(volume), node)
  return draft.get('volume', volume.meta.name)!
}

/**
 * Whether the volume's data survives the loss of a replica. `volume` is the record before the loss,
 * and `afterLoss` is the same record without the lost replica.
 */
export function hasCopyLeft(state: StateView, volume: Volume, afterLoss: Volume): boolean {
  // Replicas that are being deleted normally do not count. But a rollback or volume deletion
  // deletes every replica, so then all count, except those that missed an earlier rollback.
  const isRemovingAllReplicas =
    isClearingForRollback(volume) || volume.meta.deletionRequestedAt !== undefined

  const remaining = isRemovingAllReplicas
    ? afterLoss.status.replicas.filter((replica) => isDiskful(replica) && !replica.staleContentUid)
    : dataReplicas(afterLoss)
  if (!awaitsFirstSync(state, volume)) return remaining.length > 0

  // The volume is still being created from a snapshot. A replica without a local copy of that
  // snapshot starts empty, so the data survives only if a remaining replica has such a copy.
  const snapshot = state.snapshots.get(sourceOf(volume))
  return remaining.some((replica) => snapshot !== undefined && hasSnapshotCopy(snapshot, replica))
}

/** Whether a rollback or restore has yet to copy the snapshot's data between the replicas. */
function awaitsFirstSync(state: StateView, volume: Volume): boolean {
  const { meta, status } = volume
  if (meta.deletionRequestedAt !== undefined) return false

  const restore = state.runningOperation('SnapshotRestore', `volume/${meta.name}`)
  return isClearingForRollback(volume) || (!status.initialized && !!(status.rollback ?? restore))
}

/** Starts deleting the volume's snapshots on all nodes. Returns whether any still exist. */
export function dropAllSnapshots(draft: Draft, volume: Volume): boolean {
  const { state } = draft
  const names = [...state.nodeIndex.snapshotsOf(volume.meta.name)]
  for (const name of names) {
    const snapshot = state.snapshots.get(name)!
    if (snapshot.meta.deletionRequestedAt === undefined) dropSnapshots(draft, snapshot)
  }

  return names.length > 0
}

/** The volume without the node's replica and attachment. */
export function withoutNode(state: StateView, volume: Volume, node: string, now: number): Volume {
  return withoutAttachment(withoutLostReplica(state, volume, node, now), node)
}

/** Deletes a volume whose last data replica was on the lost node. */
function loseVolume(draft: Draft, volume: Volume, node: string): void {
  const subject = `volume/${volume.meta.name}`

  // If diskless replicas remain, use the regular deletion, so that their nodes remove them.
  if (volume.status.replicas.length > 0) return markDeleting(draft, volume)

  failOperations(draft, subject, `${node} is lost, and the volume with it`)
  draft.remove('volume', volume.meta.name)
  draft.event('Warning', 'VolumeLost', subject, `it was on ${node} only`)
}
