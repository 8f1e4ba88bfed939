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
  type Replica,
  type Snapshot,
  snapshotCopies,
  sourceOf,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { failOperations, notifyNodeDeleted } from '../../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision, NodeLossImpact } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { refuseProtected } from '../../common/protection.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { hasPeerWithAllWrites } from '../../storage/replica/newer-data.ts'
import { dataReplicas } from '../../storage/replica/preconditions.ts'
import { mayHaveWrittenAlone } from '../../storage/replica/safety-rule.ts'
import { restoreInProgress, withAdoptedCopies } from '../../storage/replica/snapshot-copies.ts'
import {
  putVolume,
  volumeSubject,
  withoutAttachment,
  withStatus,
} from '../../storage/replica/volume-record.ts'
import { dropSnapshots } from '../../storage/snapshot/consistency-group.ts'
import { markSnapshotDeleting, putSnapshot } from '../../storage/snapshot/records.ts'
import { recreateIfEmptied } from '../../storage/snapshot/rollback.ts'
import { putReportedVolume } from '../../storage/volume/report.ts'
import { markDeleting } from '../../storage/volume/volume.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import {
  NO_PLACEMENT,
  placeExistingVm,
  withoutPlacement,
  withPlacement,
} from '../../vms/vm/place.ts'
import { deleteInventory } from './hardware.ts'
import { refuseStillReplicating } from './still-running.ts'

/**
 * The volumes and snapshots that are lost or degraded if the node never returns. With `isFenced`,
 * the node's unreported writes do not count as a loss, because fencing has already given them up.
 */
export function nodeLossImpact(
  state: StateView,
  node: string,
  { isFenced = false } = {},
): NodeLossImpact {
  const lost: string[] = []
  const degraded: string[] = []
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    // A cached image is downloaded again when it is needed.
    if (isImageCopy(name)) continue

    const volume = state.volumes.get(name)!
    const local = volume.status.replicas.find((replica) => replica.node === node)!
    if (
      !isDiskful(local) ||
      (local.phase === 'Deleting' && !isLastRestoreSource(state, volume, node))
    ) {
      continue
    }

    const losesData =
      isLastCopy(state, volume, local) || (!isFenced && mayHaveWrittenAlone(state, volume, node))
    if (losesData) lost.push(name)
    else degraded.push(name)
  }

  return { lost: [...lost, ...snapshotsLostWith(state, lost, node)], degraded }
}

/** Whether no other replica has the newest data. */
export function isLastCopy(state: StateView, volume: Volume, replica: Replica): boolean {
  if (isLastRestoreSource(state, volume, replica.node)) return true
  if (isMovingOffline(volume)) return !isJoining(volume, replica)
  return replica.sizeBytes > 0 && !hasPeerWithAllWrites(state, volume, replica)
}

/** Whether a rollback or restore has no other replica to create the volume from. */
function isLastRestoreSource(state: StateView, volume: Volume, node: string): boolean {
  const isRestoring = !!volume.status.rollback || awaitsFirstSync(state, volume)
  return isRestoring && !hasCopyLeft(state, volume, withoutNode(volume, node))
}

/**
 * The snapshots whose last copy is on the node or pool, as "snapshot/NAME". Snapshots of
 * `lostVolumes` are left out.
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
    const local = copies.find((copy) => copy.node === node && (pool ?? copy.pool) === copy.pool)
    const hasOther = copies.some((copy) => copy !== local && copy.phase === 'Ready')
    return local?.method !== undefined && !hasOther ? `snapshot/${name}` : []
  })
}

/**
 * Starts removing a lost node; FAILED_PRECONDITION if that loses data without `acceptDataLoss`.
 */
export function decideLoseNode(state: StateView, command: CommandOf<'LoseNode'>): Decision {
  const { acceptDataLoss, node: name, stamp } = command
  const node = findNode(state, name)
  const draft = createDraft(state, stamp)
  const losses = nodeLossImpact(state, name)
  if (node.meta.deletionRequestedAt !== undefined) return draft.decision({ name, losses })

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

  // The node's VMs restart elsewhere at once, and would run twice if the node were still alive.
  refuseStillReplicating(state, name)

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
    for (const id of lost) refuseProtected('volume', state.volumes.get(id))
  }

  refuseVmsLosingDisks(state, name)
  notifyNodeDeleted(draft, `node/${name}`, name)
  draft.put('node', name, { ...node, meta: { ...node.meta, deletionRequestedAt: stamp.now } })

  const message = [
    'permanently lost',
    ...(degraded.length > 0 ? [`lost one replica: ${listNames(degraded)}`] : []),
    ...(lost.length > 0 ? [`data lost: ${listNames(lost)}`] : []),
  ].join('; ')

  draft.event(lost.length > 0 ? 'Warning' : 'Normal', 'NodeLost', `node/${name}`, message)
  return draft.decision({ name, losses })
}

/** A VM cannot run without its disks, so an administrator must decide what happens to it. */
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

  if (removeNextBatch(draft, name)) {
    for (const id of state.nodeIndex.poolsOn(name)) draft.remove('pool', id)
    deleteInventory(draft, name)
    draft.remove('node', name)
    draft.remove('machine', name)
    draft.event(
      'Normal',
      'NodeDeleted',
      `node/${name}`,
      'removed from the cluster state with its contents',
    )
  } else if (draft.decision({ name }).writes.length > 0) {
    // The lost node no longer reads its desired state, but a generation must still identify exactly
    // one desired state.
    draft.touchNode(name)
  }

  return draft.decision({ name })
}

/** Removes a batch of the node's VMs, snapshots or replicas. Returns true if the node had none. */
function removeNextBatch(draft: Draft, name: string): boolean {
  const { state } = draft
  const { vmsOn, snapshotsOn, volumesOn } = state.nodeIndex
  const nextBatch = (names: ReadonlySet<string>) => [...names].sort().slice(0, RESOURCES_PER_STEP)

  // One VM at a time: each placement must see the capacity that the previous one took.
  const [vm] = nextBatch(vmsOn(name))
  if (vm !== undefined) {
    displaceVm(draft, state.virtualMachines.get(vm)!, name)
    return false
  }

  const snapshots = nextBatch(snapshotsOn(name))
  for (const id of snapshots) removeLostSnapshotCopy(draft, state.snapshots.get(id)!, name)
  if (snapshots.length > 0) return false

  const canRemoveReplica = (volume: string) =>
    hasReplicaElsewhere(state, volume, name) || state.nodeIndex.vmsOf(volume).size === 0

  const volumes = nextBatch(new Set([...volumesOn(name)].filter(canRemoveReplica)))
  for (const id of volumes) removeLostReplica(draft, state.volumes.get(id)!, name)
  return volumesOn(name).size === 0
}

function hasReplicaElsewhere(state: StateView, name: string, node: string): boolean {
  const volume = state.volumes.get(name)!
  const copies = isMovingOffline(volume) ? countedReplicas(volume) : dataReplicas(volume)
  return copies.some((copy) => copy.node !== node)
}

/** Places the VM elsewhere, or leaves it unplaced if there is no capacity. Any migration ends. */
function displaceVm(draft: Draft, before: VirtualMachine, lostNode: string): void {
  const { state, stamp } = draft
  const { name } = before.meta
  const { node, standbyNode } = before.status
  notifyNodeDeleted(draft, `vm/${name}`, lostNode)

  const vm = draft.get('virtualMachine', name)!
  if (node !== lostNode) {
    const failoverNode = standbyNode === lostNode ? '' : standbyNode
    const status = { ...vm.status, standbyNode: failoverNode }
    return draft.put('virtualMachine', name, { ...vm, status })
  }

  if (!needsPlacement(vm.spec) || vm.meta.deletionRequestedAt !== undefined) {
    return draft.put('virtualMachine', name, withoutPlacement(state, vm, stamp.now))
  }

  const placement = placeExistingVm(
    state,
    vm,
    { excludedNodes: [lostNode], isFailover: true },
    false,
  )

  const newPlacement = placement.node === '' ? NO_PLACEMENT : placement
  draft.put('virtualMachine', name, withPlacement(state, vm, newPlacement, stamp.now))

  if (placement.node === '') {
    return draft.event('Warning', 'VirtualMachineDisplaced', `vm/${name}`, placement.report.summary)
  }

  const message = `from ${lostNode}, which is lost, to ${placement.node}`
  draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, message)
}

/** Copies on other nodes remain usable. A consistency group in progress is aborted. */
export function removeLostSnapshotCopy(draft: Draft, before: Snapshot, node: string): void {
  const { name } = before.meta
  notifyNodeDeleted(
    draft,
    `snapshot/${isConsistencyGroupOpen(before) ? before.status.moment?.snapshots[0] : name}`,
    node,
  )

  const current = draft.get('snapshot', name)!
  const isRestoring = restoreInProgress(draft.state, current) !== undefined
  const { meta, spec, status } = isRestoring
    ? current
    : withAdoptedCopies(current, draft.get('volume', current.spec.volume))

  const replicas = status.replicas.filter((replica) => replica.node !== node)
  const next = { meta, spec, status: { ...status, replicas } }

  // A restore can skip its first sync only while all of its replicas have the snapshot.
  for (const copy of current.status.replicas) {
    if (isRestoring || copy.transferOperation) draft.touchNode(copy.node)
  }

  const remaining = meta.deletionRequestedAt === undefined ? snapshotCopies(next) : replicas
  if (remaining.length > 0) return putSnapshot(draft, next)

  failOperations(draft, `snapshot/${name}`, `${node} is lost`)
  if (replicas.length > 0) markSnapshotDeleting(draft, next)
  else draft.remove('snapshot', name)

  draft.event('Warning', 'SnapshotLost', `snapshot/${name}`, `it was on ${node} only`)
}

/**
 * Removes a volume's replica on a lost node. If that was the last data replica, the volume's
 * snapshots on other nodes are deleted first, and then the volume.
 */
function removeLostReplica(draft: Draft, before: Volume, node: string): void {
  const volume = notifyVolumeOperations(draft, before, node)
  // The partial copy of the rolled-back move must not count, so the next transaction checks again.
  if (isMovingOffline(before)) return

  const next = withoutNode(volume, node)
  if (!hasCopyLeft(draft.state, volume, next)) {
    if (!dropAllSnapshots(draft, volume)) loseVolume(draft, next, node)
    return
  }

  for (const other of next.status.replicas) draft.touchNode(other.node)
  draft.event('Warning', 'ReplicaLost', `volume/${volume.meta.name}`, `with ${node}`)
  if (isClearingForRollback(volume)) return putVolume(draft, recreateIfEmptied(draft, next))

  putReportedVolume(draft, next, next.status.replicas)
}

/** The volume after its operations have reacted to the permanent loss of its replica on a node. */
export function notifyVolumeOperations(draft: Draft, volume: Volume, node: string): Volume {
  notifyNodeDeleted(draft, volumeSubject(volume), node)
  return draft.get('volume', volume.meta.name)!
}

/**
 * Whether `next`, the volume without the lost replica, still has a data replica. During a rollback
 * or deletion all replicas are being removed, and they still count.
 */
export function hasCopyLeft(state: StateView, volume: Volume, next: Volume): boolean {
  const isRemovingAllReplicas =
    isClearingForRollback(volume) || volume.meta.deletionRequestedAt !== undefined

  const remaining = isRemovingAllReplicas
    ? next.status.replicas.filter((replica) => isDiskful(replica) && !replica.staleContentUid)
    : dataReplicas(next)
  if (!awaitsFirstSync(state, volume)) return remaining.length > 0

  // Replicas without the snapshot start empty, and must not become the source of the volume's data.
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
export function withoutNode(volume: Volume, node: string): Volume {
  const { discardingNode, replicas } = volume.status
  // In a split brain, a node's changes can be discarded only in favor of another replica.
  const hasSurvivor = dataReplicas(volume).some(
    (replica) => replica.node !== node && replica.node !== discardingNode,
  )

  return withStatus(withoutAttachment(volume, node), {
    replicas: replicas.filter((replica) => replica.node !== node),
    discardingNode: discardingNode === node || !hasSurvivor ? undefined : discardingNode,
  })
}

function loseVolume(draft: Draft, volume: Volume, node: string): void {
  const subject = `volume/${volume.meta.name}`
  // Diskless nodes still have to release the volume.
  if (volume.status.replicas.length > 0) return markDeleting(draft, volume)

  failOperations(draft, subject, `${node} is lost, and the volume with it`)
  draft.remove('volume', volume.meta.name)
  draft.event('Warning', 'VolumeLost', subject, `it was on ${node} only`)
}
