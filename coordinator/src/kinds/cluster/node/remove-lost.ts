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
import { hasNewestData } from '../../storage/replica/newer-data.ts'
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

/** What is lost if the node never returns. Fencing has already given up its unreported writes. */
export function nodeLossImpact(
  state: StateView,
  node: string,
  { isFenced = false } = {},
): NodeLossImpact {
  const lost: string[] = []
  const degraded: string[] = []
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    // They are had again from where they came.
    if (isImageCopy(name)) continue

    const volume = state.volumes.get(name)!
    const own = volume.status.replicas.find((replica) => replica.node === node)!
    if (!isDiskful(own) || (own.phase === 'Deleting' && !endsRestore(state, volume, node))) continue

    if (isLastCopy(state, volume, own) || (!isFenced && mayHaveWrittenAlone(state, volume, node))) {
      lost.push(name)
    } else {
      degraded.push(name)
    }
  }

  return { lost: [...lost, ...snapshotsLostWith(state, lost, node)], degraded }
}

/** Whether no other replica has the newest data. */
export function isLastCopy(state: StateView, volume: Volume, replica: Replica): boolean {
  if (endsRestore(state, volume, replica.node)) return true
  if (isMovingOffline(volume)) return !isJoining(volume, replica)
  return replica.sizeBytes > 0 && !hasNewestData(state, volume, replica)
}

/** Whether a rollback or restore has no other replica to create the volume from. */
function endsRestore(state: StateView, volume: Volume, node: string): boolean {
  const isRestoring = !!volume.status.rollback || awaitsFirstSync(state, volume)
  return isRestoring && !hasCopyLeft(state, volume, withoutNode(volume, node))
}

/** "snapshot/NAME" for each one whose last copy is on a node or pool, unless its volume is lost. */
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
    const own = copies.find((copy) => copy.node === node && (pool ?? copy.pool) === copy.pool)
    const hasOther = copies.some((copy) => copy !== own && copy.phase === 'Ready')
    return own?.method !== undefined && !hasOther ? `snapshot/${name}` : []
  })
}

/**
 * Starts forgetting a node; FAILED_PRECONDITION if that loses data and the loss was not accepted.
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

  // Its VMs start elsewhere at once, and nothing would stop their first guests.
  refuseStillReplicating(state, name)

  const { degraded, lost } = losses
  if (lost.length > 0 && !acceptDataLoss && command.dryRun !== true) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `only node "${name}" has the newest data of ${someOf(lost)}`,
      {
        reason: 'breaks-redundancy',
        details: ['bring the node back', 'or discard that data with --accept-data-loss'],
      },
    )
  }

  if (acceptDataLoss) {
    for (const id of lost) refuseProtected('volume', state.volumes.get(id))
  }

  refuseVms(state, name)
  notifyNodeDeleted(draft, `node/${name}`, name)
  draft.put('node', name, { ...node, meta: { ...node.meta, deletionRequestedAt: stamp.now } })

  const message = [
    'permanently lost',
    ...(degraded.length > 0 ? [`lost one replica: ${someOf(degraded)}`] : []),
    ...(lost.length > 0 ? [`data lost: ${someOf(lost)}`] : []),
  ].join('; ')

  draft.event(lost.length > 0 ? 'Warning' : 'Normal', 'NodeLost', `node/${name}`, message)
  return draft.decision({ name, losses })
}

/** A VM cannot run without its disks, so an administrator must decide what happens to it. */
function refuseVms(state: StateView, node: string): void {
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    const isAlone = !keepsCopy(state, name, node)
    const [vm] = isAlone ? [...state.nodeIndex.vmsOf(name)].sort() : []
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

function someOf(names: readonly string[]): string {
  const more = names.length > 10 ? ` and ${names.length - 10} more` : ''
  return `${names.slice(0, 10).join(', ')}${more}`
}

/** Resources removed per transaction; one volume affects up to a dozen nodes. */
const THINGS_PER_STEP = 6

/** Takes some of what stands on a lost node away, and in the end the node. */
export function decideForgetNode(
  state: StateView,
  { node: name, stamp }: CommandOf<'ForgetNode'>,
): Decision {
  const draft = createDraft(state, stamp)
  const node = state.nodes.get(name)
  if (node?.meta.deletionRequestedAt === undefined) return draft.decision({ name })

  if (forgetSome(draft, name)) {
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
    // Its desired state is no longer read, but a generation must identify exactly one desired
    // state.
    draft.touchNode(name)
  }

  return draft.decision({ name })
}

/** Removes some of the node's resources; true if it had none. */
function forgetSome(draft: Draft, name: string): boolean {
  const { state } = draft
  const { vmsOn, snapshotsOn, volumesOn } = state.nodeIndex
  const some = (names: ReadonlySet<string>) => [...names].sort().slice(0, THINGS_PER_STEP)

  // One VM at a time: each placement must see the capacity that the previous one took.
  const [vm] = some(vmsOn(name))
  if (vm !== undefined) {
    displace(draft, state.virtualMachines.get(vm)!, name)
    return false
  }

  const snapshots = some(snapshotsOn(name))
  for (const id of snapshots) removeLostSnapshotCopy(draft, state.snapshots.get(id)!, name)
  if (snapshots.length > 0) return false

  const isFree = (volume: string) =>
    keepsCopy(state, volume, name) || state.nodeIndex.vmsOf(volume).size === 0

  const volumes = some(new Set([...volumesOn(name)].filter(isFree)))
  for (const id of volumes) forgetReplica(draft, state.volumes.get(id)!, name)
  return volumesOn(name).size === 0
}

function keepsCopy(state: StateView, name: string, node: string): boolean {
  const volume = state.volumes.get(name)!
  const copies = isMovingOffline(volume) ? countedReplicas(volume) : dataReplicas(volume)
  return copies.some((copy) => copy.node !== node)
}

/** Places the VM elsewhere, or leaves it unplaced if there is no capacity. Any migration ends. */
function displace(draft: Draft, before: VirtualMachine, lost: string): void {
  const { state, stamp } = draft
  const { name } = before.meta
  const { node, standbyNode } = before.status
  notifyNodeDeleted(draft, `vm/${name}`, lost)

  const vm = draft.get('virtualMachine', name)!
  if (node !== lost) {
    const standby = standbyNode === lost ? '' : standbyNode
    const status = { ...vm.status, standbyNode: standby }
    return draft.put('virtualMachine', name, { ...vm, status })
  }

  if (!needsPlacement(vm.spec) || vm.meta.deletionRequestedAt !== undefined) {
    return draft.put('virtualMachine', name, withoutPlacement(state, vm, stamp.now))
  }

  const placement = placeExistingVm(state, vm, { excludedNodes: [lost], isFailover: true }, false)
  const place = placement.node === '' ? NO_PLACEMENT : placement
  draft.put('virtualMachine', name, withPlacement(state, vm, place, stamp.now))

  if (placement.node === '') {
    return draft.event('Warning', 'VirtualMachineDisplaced', `vm/${name}`, placement.report.summary)
  }

  const message = `from ${lost}, which is lost, to ${placement.node}`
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

  const left = meta.deletionRequestedAt === undefined ? snapshotCopies(next) : replicas
  if (left.length > 0) return putSnapshot(draft, next)

  failOperations(draft, `snapshot/${name}`, `${node} is lost`)
  if (replicas.length > 0) markSnapshotDeleting(draft, next)
  else draft.remove('snapshot', name)

  draft.event('Warning', 'SnapshotLost', `snapshot/${name}`, `it was on ${node} only`)
}

/**
 * The volume goes on with its other copies. Without any it goes too; what others have of its
 * snapshots first.
 */
function forgetReplica(draft: Draft, before: Volume, node: string): void {
  const volume = notifyVolumeOperations(draft, before, node)
  // The partial copy of the undone move must not count, so the next transaction looks again.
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
 * Whether the volume has a copy without what was lost. While it returns to a snapshot, or is
 * deleted, every copy is on its way out: that is not the loss of the last one.
 */
export function hasCopyLeft(state: StateView, volume: Volume, next: Volume): boolean {
  const isGoing = isClearingForRollback(volume) || volume.meta.deletionRequestedAt !== undefined
  const left = isGoing
    ? next.status.replicas.filter((one) => isDiskful(one) && !one.staleContentUid)
    : dataReplicas(next)
  if (!awaitsFirstSync(state, volume)) return left.length > 0

  // Replicas without the snapshot start empty, and must not become the volume.
  const snapshot = state.snapshots.get(sourceOf(volume))
  return left.some((replica) => snapshot !== undefined && hasSnapshotCopy(snapshot, replica))
}

/** Whether a rollback or restore has yet to copy the snapshot's data between the replicas. */
function awaitsFirstSync(state: StateView, volume: Volume): boolean {
  const { meta, status } = volume
  if (meta.deletionRequestedAt !== undefined) return false

  const restore = state.runningOperation('SnapshotRestore', `volume/${meta.name}`)
  return isClearingForRollback(volume) || (!status.initialized && !!(status.rollback ?? restore))
}

/** Asks every node to drop what it has of the volume's snapshots; whether there are any. */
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
  // Changes can be discarded only in favor of another replica.
  const hasWinner = dataReplicas(volume).some(
    (one) => one.node !== node && one.node !== discardingNode,
  )

  return withStatus(withoutAttachment(volume, node), {
    replicas: replicas.filter((replica) => replica.node !== node),
    discardingNode: discardingNode === node || !hasWinner ? undefined : discardingNode,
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
