/** Plans a drain by running the real move logic on a scratch copy of the cluster state. */

import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, isDiskful, type Move, type Volume } from '@keelson/shared/model'
import { buildClusterModel, fleetView, simulateSteps } from '../../../placement/index.ts'
import {
  type ClusterState,
  createDraft,
  createTrialState,
  type Draft,
  dataBytesOf,
  poolId,
  replicaNodes,
  type StateView,
  snapshotDataBytes,
  type Write,
} from '../../../state/index.ts'
import type { DrainPlan, Stamp } from '../../common/command.ts'
import { findNode, findPool } from '../../common/lookup.ts'
import { pendingExpendableSnapshots } from '../../storage/replica/busy.ts'
import { followsItsDisks } from '../../storage/replica/offline-move.ts'
import { snapshotsOn } from '../../storage/replica/snapshot-copies.ts'
import { withStatus } from '../../storage/replica/status.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { volumeSubject, withoutAttachment } from '../../storage/replica/volume-record.ts'
import { followingVolumes, needsDiskMoves, planDiskMoves } from '../../vms/vm/local-disks.ts'
import { asMigrated } from '../../vms/vm/migration.ts'
import { type DrainTarget, summarizeBlockers, workloadsOn } from '../rebalance/drain-target.ts'
import { moveSubjectName } from '../rebalance/next-moves.ts'
import { MAXIMUM_MOVES } from '../rebalance/rebalance.ts'
import { beginMove } from '../rebalance/step.ts'

/** Why unreplicated volumes cannot go offline, by "volume/NAME", as their node reports. */
export type BusyVolumes = Readonly<Record<string, string>>

/**
 * Plans a destination for each workload on the node or pool, and lists the workloads that cannot
 * move. Each move is decided on the state that the earlier moves leave, assuming that no new
 * workloads arrive.
 *
 * With `isEvicted`, the plan assumes that the node's pods are gone and all its volumes are
 * detached. `busy` names the volumes that the node reports as unable to move, with the reasons.
 */
export function planDrain(
  state: StateView,
  stamp: Stamp,
  source: DrainTarget,
  isEvicted = false,
  busy: BusyVolumes = {},
): DrainPlan {
  return simulateDrain(createDrainTrial(state, source, isEvicted), stamp, source, busy)
}

/**
 * Creates a scratch copy of the state for simulating a drain, in which the node or pool is
 * cordoned. With `isEvicted`, all volumes are also detached from the node, as they will be once its
 * pods are evicted. Throws FAILED_PRECONDITION if the node is not online.
 */
export function createDrainTrial(
  state: StateView,
  source: DrainTarget,
  isEvicted: boolean,
): ClusterState {
  const { node } = source
  if (state.nodes.get(node)?.status.phase !== 'Online') {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${node}" is not online, so it cannot be drained`,
      {
        details: [`if it is permanently lost: keelson node delete ${node} --lost`],
      },
    )
  }

  const trial = createTrialState(state)

  // One write per volume, which detaches it from the node and makes its replica there Secondary.
  const releases = isEvicted
    ? [...state.nodeIndex.volumesOn(node)].map(volumeReleaseOn(state, node))
    : []

  trial.apply([cordonWrite(state, source), ...releases], state.revision)
  return trial
}

/**
 * Why an approved plan can no longer run as the user saw it; undefined if it can. Workloads that
 * the plan lists as blocked stay on the node, even if they could move by now. With `isEvicted`, the
 * check assumes that the node's pods are gone and its volumes are detached.
 */
export function whyDrainPlanStale(
  state: StateView,
  stamp: Stamp,
  source: DrainTarget,
  plan: DrainPlan,
  isEvicted = false,
): string | undefined {
  const trial = createDrainTrial(state, source, isEvicted)

  // First, the plan must cover every workload that is on the node now.
  const workloads = workloadsOn(trial, source)
  const unplanned = workloadsMissingFromPlan(trial, source, plan, workloads)
  if (unplanned.length > 0) {
    const omitReason = () => undefined
    return `the plan does not include ${summarizeBlockers(unplanned, omitReason)}`
  }

  // Second, replay the moves on the scratch state. Each must still work exactly as planned.
  for (const move of plan.moves) {
    const { copiedBytes: plannedBytes, subject, toNode } = move
    if (!workloads.includes(subject)) return `${subject} is no longer on the node`

    const currentBytes = dataBytesOn(trial, subject, source.node)
    if (move.kind === 'Replica' && currentBytes !== plannedBytes) {
      return `${subject} has ${formatSize(currentBytes)} to copy, not ${formatSize(plannedBytes)}`
    }

    const moveOrRefusal = tryMove(trial, stamp, source, move, { isDestinationFixed: true })
    if (typeof moveOrRefusal === 'string') {
      return `${subject} cannot move to ${toNode}: ${moveOrRefusal}`
    }

    const isVmMove = moveOrRefusal.kind !== 'Replica'
    if (isVmMove) releaseVolumesOfMovedVm(trial, moveOrRefusal)
  }

  return undefined
}

/**
 * The `workloads` ("vm/NAME" or "volume/NAME") that a drain plan does not cover. A plan covers its
 * moves, its blockers, local disks that move with a VM, and stopped VMs that follow their disks.
 */
function workloadsMissingFromPlan(
  trial: StateView,
  source: DrainTarget,
  { blockers, moves }: DrainPlan,
  workloads: readonly string[],
): readonly string[] {
  const plannedSubjects = new Set([...moves, ...blockers].map(({ subject }) => subject))
  const vmMoves = moves.filter(({ kind }) => kind !== 'Replica')
  const disksMovedWithVms = vmMoves.flatMap((move) => {
    const vm = trial.virtualMachines.get(moveSubjectName(move))
    const withLocalDisks = vm && needsDiskMoves(trial, vm)
    return (vm ? followingVolumes(trial, vm, { withLocalDisks }) : [])
      .filter((volume) => !replicaNodes(volume).includes(move.toNode))
      .map(volumeSubject)
  })

  return workloads.filter(
    (subject) =>
      !plannedSubjects.has(subject) &&
      !disksMovedWithVms.includes(subject) &&
      !leavesWithDisks(trial, subject, source),
  )
}

/** Returns a function that builds the write which detaches and demotes a volume on the node. */
function volumeReleaseOn(state: StateView, node: string): (name: string) => Write {
  return (name) => {
    const volume = withoutAttachment(state.volumes.get(name)!, node)
    const replicas = volume.status.replicas.map((replica) =>
      replica.node === node && replica.replication
        ? { ...replica, replication: { ...replica.replication, role: 'Secondary' } }
        : replica,
    )

    // Simulate a confirmed detach: the node's entry in `writers` would keep the volume in use
    // there. The safety rule lists the other attached or primary nodes again when it next runs.
    return { kind: 'volume', id: name, value: withStatus(volume, { replicas, writers: undefined }) }
  }
}

/**
 * Plans a drain by moving each workload in turn on `trial`, a scratch state in which the node or
 * pool is already cordoned. Modifies `trial`. Returns the moves, and the workloads that cannot move
 * (`blockers`), which include the volumes in `busy`.
 */
export function simulateDrain(
  trial: ClusterState,
  stamp: Stamp,
  source: DrainTarget,
  busy: BusyVolumes = {},
): DrainPlan {
  const { node } = source
  const proposedMoves = proposeMoves(trial, source)

  const moves: Move[] = []
  const blockers: { subject: string; reason: string }[] = []

  /** By volume subject, the number of the VM move that must finish before the volume moves. */
  const vmMoveByVolume = new Map<string, number>()
  for (const subject of workloadsOn(trial, source)) {
    const movesWithAnotherWorkload =
      hasLeftWithVm(trial, subject, node) || leavesWithDisks(trial, subject, source)
    if (movesWithAnotherWorkload) continue

    if (moves.length === MAXIMUM_MOVES) {
      blockers.push({
        subject,
        reason: `a drain is limited to ${MAXIMUM_MOVES} moves; drain again for the rest`,
      })
      continue
    }

    const move =
      proposedMoves.get(subject) ??
      moveWithoutTarget(subject, node, dataBytesOn(trial, subject, node))

    const vmMoveNumber = vmMoveByVolume.get(subject)

    // `after` lists the numbers of the moves that must finish before this move starts.
    const after = vmMoveNumber === undefined ? [] : [vmMoveNumber]
    const busyReason = busy[subject]
    const moveOrRefusal = busyReason ?? tryMove(trial, stamp, source, { ...move, after })
    if (typeof moveOrRefusal === 'string') {
      blockers.push({ subject, reason: moveOrRefusal })
      continue
    }

    const number = moves.length + 1
    moves.push({ ...moveOrRefusal, number })

    // A VM's volumes are free to move once the VM has left, so their moves will depend on this one.
    const isVmMove = moveOrRefusal.kind !== 'Replica'
    if (isVmMove) {
      for (const name of releaseVolumesOfMovedVm(trial, moveOrRefusal)) {
        vmMoveByVolume.set(`volume/${name}`, number)
      }
    }
  }

  const bytesToCopy = moves.reduce((sum, move) => sum + move.copiedBytes, 0)
  return { moves, blockers, copiedBytes: bytesToCopy }
}

/**
 * Asks the scheduler to place all workloads of a drained node together, and returns its moves by
 * workload. Empty for a pool drain or maintenance mode, whose workloads are placed one by one.
 */
function proposeMoves(
  trial: ClusterState,
  { node, pool, vmsOnly }: DrainTarget,
): ReadonlyMap<string, Move> {
  const isFullNodeDrain = pool === undefined && !vmsOnly
  const steps = isFullNodeDrain ? [{ type: 'DrainNode', node } as const] : []
  const [simulation] = simulateSteps(buildClusterModel(fleetView(trial)), steps)
  return new Map(simulation?.moves.map((move) => [move.subject, move]))
}

/**
 * Whether the subject is a stopped VM that needs no move of its own, because it is reassigned to
 * another node when the first of its unreplicated disks moves there. Never true in maintenance mode
 * (`vmsOnly`), where no disks move.
 */
function leavesWithDisks(trial: StateView, subject: string, { vmsOnly }: DrainTarget): boolean {
  const vm = subject.startsWith('vm/') && trial.virtualMachines.get(moveSubjectName({ subject }))
  return !!vm && !vmsOnly && followsItsDisks(trial, vm)
}

/**
 * Whether the subject is a volume that has neither a replica nor a snapshot left on the node.
 * During drain planning, this means that an earlier VM move has taken the volume along.
 */
function hasLeftWithVm(trial: StateView, subject: string, node: string): boolean {
  const volume = subject.startsWith('volume/') && trial.volumes.get(moveSubjectName({ subject }))
  if (!volume || volume.status.replicas.some((replica) => replica.node === node)) return false
  return snapshotsOn(trial, volume, node).length === 0
}

/**
 * In the scratch state of a simulated drain, detaches a moved VM's volumes from its old node,
 * unless another VM there uses them. Returns their names. That includes a volume that is not
 * attached yet, because its replica must stay for as long as the VM does.
 */
function releaseVolumesOfMovedVm(trial: ClusterState, move: Move): readonly string[] {
  const disks = trial.virtualMachines.get(moveSubjectName(move))?.status.disks ?? []
  const released = disks.flatMap(({ volume }) => {
    const otherVms = [...trial.nodeIndex.vmsOf(volume)].filter(
      (name) => trial.virtualMachines.get(name)?.status.node === move.fromNode,
    )

    return trial.volumes.has(volume) && otherVms.length === 0 ? volume : []
  })

  const attached = released.filter((name) => isUsedOn(trial.volumes.get(name)!, move.fromNode))
  trial.apply(attached.map(volumeReleaseOn(trial, move.fromNode)), trial.revision)
  return released
}

/** The write that cordons the node or pool, as a drain does. */
export function cordonWrite(state: StateView, { node: name, pool }: DrainTarget): Write {
  if (pool !== undefined) {
    const poolRecord = findPool(state, pool, name)
    const spec = { ...poolRecord.spec, cordoned: true }
    return { kind: 'pool', id: poolId(name, pool), value: { ...poolRecord, spec } }
  }

  const node = findNode(state, name)
  const spec = { ...node.spec, schedulable: false }
  return { kind: 'node', id: name, value: { ...node, spec } }
}

/**
 * Builds a placeholder move of a VM or volume off `fromNode`. Its destination is left empty for the
 * scheduler to choose, and its number in the plan is assigned by the caller.
 */
export function moveWithoutTarget(subject: string, fromNode: string, bytesToCopy: number): Move {
  return {
    number: 0,
    kind: subject.startsWith('vm/') ? 'Migrate' : 'Replica',
    subject,
    fromNode,
    fromPool: '',
    toNode: '',
    toPool: '',
    copiedBytes: bytesToCopy,
    gain: 0,
    reason: '',
    after: [],
  }
}

/** A volume's bytes on a node; 0 for a VM or a diskless client. */
function dataBytesOn(state: StateView, subject: string, node: string): number {
  const volume = subject.startsWith('vm/')
    ? undefined
    : state.volumes.get(moveSubjectName({ subject }))

  const localReplica = volume?.status.replicas.find((replica) => replica.node === node)
  return volume && localReplica && isDiskful(localReplica) ? volume.spec.sizeBytes : 0
}

/**
 * Simulates a move from start to finish on the scratch state `trial`. Returns the move with its
 * destination, or a string with the reason why it is refused. Unless `isDestinationFixed` is set, a
 * refused move is retried with a destination of the scheduler's choice.
 */
function tryMove(
  trial: ClusterState,
  stamp: Stamp,
  source: DrainTarget,
  move: Move,
  { isDestinationFixed = false } = {},
): DrainPlan['moves'][number] | string {
  const volume = move.kind === 'Replica' ? trial.volumes.get(moveSubjectName(move)) : undefined
  if (volume && isUsedOn(volume, move.fromNode)) {
    return `it is in use on ${move.fromNode}; detach it first`
  }

  // These only delay a real move, so they are no blockers.
  if (volume) dropPendingSnapshots(trial, volume)

  const draft = createDraft(trial, stamp)

  // A VM that is already migrating away keeps its destination, and the drain just waits for it.
  const vm = move.kind === 'Replica' ? undefined : trial.virtualMachines.get(moveSubjectName(move))
  if (vm?.status.targetNode && vm.status.node === move.fromNode) {
    trial.apply(completionWrites(draft, move), trial.revision)
    return { ...move, toNode: vm.status.targetNode }
  }

  // Start the move in the draft. An empty `toNode` lets the scheduler choose the destination.
  const isSchedulersChoice = move.toNode === ''
  const refusal = beginMove(draft, move, {
    // A refusal of the scheduler's choice is final, so it includes hints on how to free capacity.
    explain: isSchedulersChoice,
    isDrain: true,
    takesDisks: !source.vmsOnly,
  })
  if (refusal !== undefined) {
    if (isDestinationFixed || isSchedulersChoice) return refusal
    return tryMove(trial, stamp, source, { ...move, toNode: '', toPool: '' })
  }

  // If a VM takes disks or replicas along, their bytes count toward the VM's move.
  const toNode = destinationOf(draft, move)
  const hasDiskMoves = vm && draft.get('virtualMachine', vm.meta.name)?.diskMoves
  const vacatesNode = !source.vmsOnly
  const options = { vacatesNode, withLocalDisks: vm && vacatesNode && needsDiskMoves(trial, vm) }
  const diskWrites = hasDiskMoves ? planDiskMoves(trial, stamp, vm, toNode, options) : []
  const bytesToCopy = diskWrites.reduce(
    (sum, { value }) => sum + value.spec.sizeBytes,
    move.copiedBytes,
  )

  trial.apply([...completionWrites(draft, move), ...diskWrites], trial.revision)

  const warning = diskWrites.flatMap((disk) => disk.warning ?? []).join('; ')
  return { ...move, toNode, copiedBytes: bytesToCopy, ...(warning && { warning }) }
}

/** Removes a volume's pending scheduled or backup snapshots from a drain's scratch state. */
function dropPendingSnapshots(trial: ClusterState, volume: Volume): void {
  for (const id of pendingExpendableSnapshots(trial, volume.meta.name)) {
    trial.apply([{ kind: 'snapshot', id, value: undefined }], trial.revision)
  }
}

/**
 * Fast-forwards a move for drain planning. Given a draft in which the move has just begun, returns
 * the writes that put the VM, or the volume and its snapshots, in their state after the move.
 */
function completionWrites(draft: Draft, move: Move): readonly Write[] {
  const name = moveSubjectName(move)
  if (move.kind !== 'Replica') {
    // A VM move: put the VM on its target node, without its list of pending disk moves.
    const { diskMoves: _, ...vm } = draft.get('virtualMachine', name)!
    return [{ kind: 'virtualMachine', id: name, value: asMigrated(vm) }]
  }

  const volume = draft.get('volume', name)
  if (!volume) return []

  const movedVolume = volumeAfterMove(draft.state, volume, move.fromNode)
  const snapshotWrites = snapshotWritesAfterMove(draft.state, volume, move.fromNode)

  // Starting the move may have reassigned a stopped VM along with its disk. Keep that change.
  const vmWrites = draft.decision({}).writes.filter(({ kind }) => kind === 'virtualMachine')
  return [{ kind: 'volume', id: name, value: movedVolume }, ...snapshotWrites, ...vmWrites]
}

/**
 * The volume as it will be after its current replica move: the source replica is gone, and the new
 * replica is Ready. The new replica's expected size includes the snapshots that move with it.
 */
function volumeAfterMove(state: StateView, volume: Volume, fromNode: string): Volume {
  const { move: volumeMove, ...status } = volume.status
  const transferredSnapshots = snapshotsOn(state, volume, fromNode).filter(({ meta }) =>
    volumeMove?.transfer?.snapshotUids.includes(meta.uid),
  )

  const expectedBytes = transferredSnapshots.reduce(
    (sum, snapshot) => sum + snapshotDataBytes(snapshot),
    dataBytesOf(volume),
  )

  const replicas = status.replicas
    .filter(({ node }) => node !== volumeMove?.fromNode)
    .map((replica) =>
      replica.node === volumeMove?.toNode
        ? { ...replica, phase: 'Ready' as const, expectedBytes }
        : replica,
    )

  return { ...volume, status: { ...status, replicas } }
}

/**
 * The writes that update a volume's snapshots after its replica has moved off `fromNode`. A copy of
 * a snapshot on that node goes to the destination if the move transfers it, and is dropped if not.
 */
function snapshotWritesAfterMove(
  state: StateView,
  volume: Volume,
  fromNode: string,
): readonly Write[] {
  const { transfer, transferPool: pool = '' } = volume.status.move ?? {}
  return snapshotsOn(state, volume, fromNode).map((snapshot): Write => {
    const { meta, status } = snapshot
    const copies = status.replicas.flatMap((copy) => {
      if (copy.node !== fromNode) return copy
      return transfer?.snapshotUids.includes(meta.uid)
        ? { ...copy, node: transfer.target.node, pool }
        : []
    })

    return {
      kind: 'snapshot',
      id: meta.name,
      value: { ...snapshot, status: { ...status, replicas: copies } },
    }
  })
}

/** The destination node of a move that has begun in the draft. */
function destinationOf(draft: Draft, move: Move): string {
  const name = moveSubjectName(move)
  if (move.kind === 'Replica') return draft.get('volume', name)?.status.move?.toNode ?? ''

  const { node, targetNode } = draft.get('virtualMachine', name)!.status
  return targetNode || node
}
