/**
 * The operation that completes a clone. Each volume is copied by an operation of its own, and then
 * moved if the clone was placed on other nodes. If that fails, the clone stays with its source if
 * it fits there, and is deleted otherwise.
 */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Operation,
  plural,
  subjectName,
  type Volume,
  wasCompleted,
  wasProvisioned,
} from '@keelson/shared/model'
import {
  type Claim,
  type NodeLoss,
  type OperationType,
  type Reaction,
  recordProgress,
  type StepResult,
  type Wait,
  waitsOfChild,
} from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  dataReplicas,
  isReplicated,
  type Relocation,
  reservedSpaceOf,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { includeDecision, stateWithVm } from '../../common/compose.ts'
import { moveReplica } from '../../storage/replica/move-start.ts'
import type { MoveRequest } from '../../storage/replica/move-target.ts'
import { volumeSubject } from '../../storage/replica/volume-record.ts'
import { replicaWaits } from '../../storage/replica/waits.ts'
import { isCloneComplete } from '../../storage/volume/clone.ts'
import { finishVmDeletion } from '../vm/delete.ts'
import { needsPlacement } from '../vm/phase.ts'
import { tryPlaceVmOnNode, withDerivedStatus, withPlacement } from '../vm/place.ts'
import { newVolumesOf } from '../vm/volumes.ts'
import { hasDataReplicaOn } from './clone-placement.ts'

/** The state machine of a clone. */
export const vmClone: OperationType<VmRecord, 'Copying'> = {
  kind: 'VirtualMachineClone',
  find: (draft, operation) => draft.get('virtualMachine', subjectName(operation)),
  put: (draft, vm) => draft.put('virtualMachine', vm.meta.name, vm),
  stageOf: () => 'Copying',
  stages: { Copying: { Succeeded: finish, Copying: fallBack, Failed: fail, Cancelled: cancel } },
  claims,
  waitingFor,
  onNodeLost: { Copying: onNodeLost },
  advance: startNextMove,
  percentOf(vm, state) {
    const percents = volumesOf(state, vm).map((volume) => {
      if (volume.status.move) return childOperationOf(state, volume)?.progressPercent ?? 0
      return isCloneComplete(volume) && possibleMoves(vm, volume).length === 0 ? 100 : 0
    })

    return Math.floor(percents.reduce((sum, percent) => sum + percent / percents.length, 0))
  },
  whyNotCancellable: ({ meta, spec }) =>
    spec.deletionProtection
      ? `cancelling would delete VM "${meta.name}"; turn off its deletion protection first`
      : `VM "${meta.name}" may already be running; delete it instead`,
}

/** The volumes that were copied for the clone. Excludes volumes that it shares with its source. */
function volumesOf(state: StateView, { spec }: VmRecord): Volume[] {
  return newVolumesOf(spec).flatMap(({ name }) => state.volumes.get(name) ?? [])
}

/** The running copy or move of a volume. */
function childOperationOf(state: StateView, volume: Volume): Operation | undefined {
  const subject = volumeSubject(volume)
  return (
    state.runningOperation('VolumeClone', subject) ??
    state.runningOperation('SnapshotRestore', subject) ??
    state.runningOperation('VolumeMove', subject)
  )
}

/**
 * The candidate moves that bring a cloned volume closer to its planned nodes: each replica on an
 * unplanned node, paired with each planned node that has no replica yet. Placement rules may refuse
 * some of these moves.
 */
function possibleMoves({ relocation }: VmRecord, volume: Volume): Omit<MoveRequest, 'stamp'>[] {
  const { name } = volume.meta
  const planned = relocation?.replicas.filter((replica) => replica.volume === name) ?? []
  const missing = planned.filter(({ node }) => !hasDataReplicaOn(volume, node))

  return dataReplicas(volume)
    .filter(({ node }) => planned.every((replica) => replica.node !== node))
    .flatMap(({ node: fromNode }) =>
      missing.map(({ node, pool }) => ({ volume: name, fromNode, toNode: node, toPool: pool })),
    )
}

/**
 * The clone's volumes that are being copied or moved, or have yet to move to their planned nodes.
 */
function unfinishedVolumes(state: StateView, vm: VmRecord): Volume[] {
  return volumesOf(state, vm).filter(
    (volume) => childOperationOf(state, volume) || possibleMoves(vm, volume).length > 0,
  )
}

/**
 * The objects that a running clone locks against conflicting requests. The new VM is always locked.
 * If its disks have to move to other nodes, the VM and its volumes are also locked for that move.
 */
function claims(vm: VmRecord, state: StateView): readonly Claim[] {
  const description = 'it is still being cloned'
  const vmClaim: Claim = { subject: `vm/${vm.meta.name}`, activity: 'cloning', description }
  const relocatingSubjects = vm.relocation
    ? [vmClaim.subject, ...volumesOf(state, vm).map(volumeSubject)]
    : []

  return [
    vmClaim,
    ...relocatingSubjects.map(
      (subject): Claim => ({ subject, activity: 'relocating', description }),
    ),
  ]
}

/** Lists what each unfinished volume waits for: its running copy or move, or else its next move. */
function waitingFor(state: StateView, vm: VmRecord): readonly Wait[] {
  return unfinishedVolumes(state, vm).flatMap((volume) => {
    const child = childOperationOf(state, volume)
    if (child) return waitsOfChild(child)
    return [...replicaWaits(state, volume), { reason: `volume "${volume.meta.name}" to move` }]
  })
}

/**
 * Starts to move one replica of the clone to its planned node, using the first candidate move that
 * is accepted. Each call starts at most one move, so that the next call sees the pool space that
 * this move has taken.
 */
function startNextMove(draft: Draft, vm: VmRecord, { meta }: Operation): void {
  const { stamp, state } = draft

  // `relocation` is the plan of where the clone's disks go, with the moves started so far.
  const { relocation } = vm
  const isIdle = (candidate: Volume): boolean => !childOperationOf(state, candidate)
  const volume = unfinishedVolumes(state, vm).find(isIdle)
  if (!relocation || !volume) return

  const updateRelocation = (change: Partial<Relocation>): void =>
    vmClone.put(draft, { ...vm, relocation: { ...relocation, ...change } })

  const refusals: KeelsonError[] = []
  for (const move of possibleMoves(vm, volume)) {
    // Release the pool space that the clone reserved for this replica, so that the move can use it.
    const reservedSpace = reservedSpaceOf(vm).filter(
      (reservation) => reservation.volume !== move.volume || reservation.node !== move.toNode,
    )

    const released: VmRecord = { ...vm, relocation: { ...relocation, reservedSpace } }

    try {
      // Start the move in a separate draft, whose writes are kept only if the move is accepted.
      const attempt = createDraft(stateWithVm(state, released), stamp)
      const { operation } = moveReplica(attempt, { ...move, stamp })
      includeDecision(draft, () => attempt.decision({ name: move.volume }))
      recordProgress(draft, meta.name, { message: `moving the disks to ${relocation.node}` })
      return updateRelocation({ reservedSpace, moves: [...relocation.moves, operation] })
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error

      refusals.push(error)
    }
  }

  // Every candidate was refused. A failed precondition may clear, so the next pass tries again. Any
  // other refusal fails the relocation.
  const temporaryRefusal = refusals.find(({ code }) => code === 'FAILED_PRECONDITION')
  if (temporaryRefusal) recordProgress(draft, meta.name, { message: temporaryRefusal.message })
  else updateRelocation({ failure: refusals[0]!.message })
}

/** The clone without its plan for moving disks, and with its phase and conditions recomputed. */
function withoutRelocation({ stamp, state }: Draft, { relocation: _, ...vm }: VmRecord): VmRecord {
  return withDerivedStatus(state, vm, stamp.now)
}

/**
 * Completes the clone once all its volumes are copied and moved. If the disks had to move and the
 * VM should run, it is now placed on its planned node. Returns undefined if a volume is unfinished,
 * or the VM no longer fits on that node.
 */
function finish(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  const { stamp, state } = draft
  if (unfinishedVolumes(state, vm).length > 0) return undefined

  const message = `copied ${plural(volumesOf(state, vm).length, 'disk')}`
  const { relocation: diskMovePlan } = vm
  if (!diskMovePlan) return [vm, message]

  const arrived = withoutRelocation(draft, vm)
  if (!needsPlacement(vm.spec)) return [arrived, message]

  const placement = tryPlaceVmOnNode(state, arrived, diskMovePlan.node)
  if (!placement) return undefined

  draft.event('Normal', 'VirtualMachinePlaced', `vm/${vm.meta.name}`, `placed on ${placement.node}`)
  return [withPlacement(state, arrived, placement, stamp.now), message]
}

/**
 * If the clone's disks could not move to their planned nodes, switches to the fallback plan, which
 * keeps them in the pools of the source. Returns undefined if no move has failed, or there is no
 * fallback.
 */
function fallBack(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  const fallback = vm.relocation?.fallback
  const failure = moveFailure(draft.state, vm)
  if (!fallback || !failure) return undefined

  const message = `${failure}, so it stays on ${fallback.node}`
  draft.event('Warning', 'CloneNotMoved', `vm/${vm.meta.name}`, message)
  return [{ ...vm, relocation: fallback }]
}

/**
 * The step that fails a clone operation. Returns the VM and the failure message, or undefined if
 * the operation can continue.
 */
function fail(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  // All volumes are done, yet the `finish` step, which runs first, did not end the operation. So
  // the VM could not be placed.
  if (unfinishedVolumes(draft.state, vm).length === 0) {
    return [
      withoutRelocation(draft, vm),
      `the clone is complete, but no longer fits on ${vm.relocation?.node}; it is Pending until it can be placed`,
    ]
  }

  const failure = failureOf(draft.state, vm)
  if (failure === undefined) return undefined

  // A copy or move has failed. Abandoning may delete the clone, so its guest must never have run.
  return cannotHaveRun(draft.state, vm) ? abandon(draft, vm, failure) : undefined
}

/** Why the clone's volumes can no longer be copied or moved; undefined if nothing has failed. */
function failureOf(state: StateView, vm: VmRecord): string | undefined {
  const hasLostSnapshot = (volume: Volume): boolean => {
    const source = state.snapshots.get(volume.spec.sourceSnapshot)
    return isEmpty(volume) && (!source || source.status.phase === 'Deleting')
  }

  if (unfinishedVolumes(state, vm).some(hasLostSnapshot)) {
    return 'the snapshot for the clone failed or was lost'
  }

  return moveFailure(state, vm)
}

/**
 * Describes a disk move of the clone that failed or could not start; undefined if there is none.
 */
function moveFailure(state: StateView, vm: VmRecord): string | undefined {
  const failedMove = vm.relocation?.moves
    .flatMap((name) => state.operations.get(name) ?? [])
    .find(({ phase }) => phase === 'Failed' || phase === 'Cancelled')

  const cause = vm.relocation?.failure ?? failedMove?.message
  return cause && `its disks could not move to ${vm.relocation?.node} (${cause})`
}

/**
 * Whether the volume has no reported data: it is uninitialized, with no provisioned data replica.
 */
function isEmpty({ status }: Volume): boolean {
  return (
    !status.initialized &&
    status.replicas.every((replica) => replica.role !== 'Diskful' || !wasProvisioned(replica))
  )
}

/** Whether the clone's guest has certainly never run, so that deleting the clone loses no data. */
function cannotHaveRun(state: StateView, vm: VmRecord): boolean {
  if (vm.status.startedAt !== undefined) return false

  // A clone gets no node while it has a `relocation`, the plan to move its disks to other nodes.
  if (vm.relocation) return true

  // A guest cannot start while one of its disks is still empty.
  const emptyVolumes = unfinishedVolumes(state, vm).filter(isEmpty)
  const wasSentToEngine = vm.status.engine !== undefined
  if (!wasSentToEngine) return emptyVolumes.length > 0

  // The records may lag: a node can fill a disk and start the guest before it reports the copy.
  // Only a disk for which that is impossible proves that the guest has not run.
  return emptyVolumes.some((volume) => !mayBeUsedBeforeReport(state, volume))
}

/**
 * Whether a guest may use the volume before its copy is reported as complete. An unreplicated disk
 * needs no attachment, so its node starts the guest right after the copy.
 */
function mayBeUsedBeforeReport(state: StateView, volume: Volume): boolean {
  const source = state.snapshots.get(volume.spec.sourceSnapshot)
  return !isReplicated(volume) && wasCompleted(source)
}

/** Deletes a failed clone unless it is protected. Returns the VM and the operation's message. */
function abandon(draft: Draft, vm: VmRecord, cause: string): readonly [VmRecord, string] {
  if (vm.spec.deletionProtection) {
    return [withoutRelocation(draft, vm), `${cause}; the clone has deletion protection and is kept`]
  }

  finishVmDeletion(draft, vm)
  return [vm, `${cause}, so the clone was deleted`]
}

/**
 * Abandons the clone when it loses a node, if its disks were still to move and its guest has never
 * run. In all other cases the operation keeps waiting.
 */
function onNodeLost(draft: Draft, vm: VmRecord, loss: NodeLoss): Reaction<VmRecord> {
  // If the lost node is the target of a replica move, that move fails, which is handled separately.
  const isMoveTarget = volumesOf(draft.state, vm).some(
    ({ status }) => status.move?.toNode === loss.node,
  )

  const hasDisksToMove = vm.relocation !== undefined
  const shouldAbandon = hasDisksToMove && !isMoveTarget && cannotHaveRun(draft.state, vm)
  if (!shouldAbandon) return { action: 'wait' }

  const [record, message] = abandon(draft, vm, loss.message)
  return { action: 'fail', record, message }
}

/** Cancels by deleting the clone. Refuses (undefined) if the VM is protected or may have run. */
function cancel(draft: Draft, vm: VmRecord): StepResult<VmRecord> {
  if (vm.spec.deletionProtection || !cannotHaveRun(draft.state, vm)) return undefined

  finishVmDeletion(draft, vm)

  // A result accepts the cancellation. The record is unchanged, so the caller does not store the
  // deleted VM again.
  return [vm]
}
