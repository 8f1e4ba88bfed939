/**
 * Migrates or fails over a VM to another node. Without a running guest, only the record changes, at
 * once. Otherwise `status.targetNode` instructs the engine, and an operation runs with capacity
 * reserved on both nodes until the guest arrives.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { PlacementReport, VirtualMachine } from '@keelson/shared/model'
import {
  endOperation,
  requireNoConflict,
  runningOperation,
  startOperation,
} from '../../../operations/index.ts'
import { demandOfVm, type VmPlacement, vmWarnings } from '../../../placement/index.ts'
import { createDraft, type Draft, type StateView, type VmRecord } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  currentOffConfirmation,
  findNode,
  findVm,
  refuseStillDeleting,
} from '../../common/lookup.ts'
import { notPlaceable } from '../../common/refuse.ts'
import { recordPlacementWarnings } from '../../common/warn.ts'
import { isInFailedPool } from '../../storage/replica/failed-pools.ts'
import { followsItsDisks } from '../../storage/replica/offline-move.ts'
import { detachFrom } from '../../storage/volume/attach.ts'
import { failoverDelayMs } from './failover-delay.ts'
import {
  type DiskMove,
  describeSnapshotsLeftBy,
  localVolumesOf,
  planDiskMoves,
  whyDisksCannotFollow,
  withoutLocalDisks,
} from './local-disks.ts'
import { canRestartOnQuorateNode, nodesWithoutQuorum, volumesWithoutQuorum } from './lost-quorum.ts'
import { incompatibleMigrationTargets, whyNotLiveMigratable } from './migratability.ts'
import { needsPlacement, runsOnAssignedNode } from './phase.ts'
import { placeExistingVm, refuseVm, withDerivedStatus, withPlacement } from './place.ts'
import { asOnHolderWithoutQuorum, whyNoQuorumFailover } from './quorum-failover.ts'
import { reservationWithGuest } from './reservation.ts'
import { nodesForStrandedVm } from './stranded.ts'

/** Migrates or fails over a VM. A repeated request returns the running migration. */
export function decideMoveVirtualMachine(
  state: StateView,
  command: CommandOf<'MoveVirtualMachine'>,
): Decision {
  const { name, stamp, toNode } = command
  const vm = findVm(state, name)
  const { node, targetNode } = vm.status
  if (toNode !== '') findNode(state, toNode)

  const draft = createDraft(state, stamp)

  // The VM only waits for a node without quorum to release it, so it does not have to move.
  const vmOnHolder = command.isOutvoted && asOnHolderWithoutQuorum(state, vm)
  if (vmOnHolder) {
    recordQuorumLoss(draft, vmOnHolder)
    return draft.decision({ name })
  }

  const migration = runningOperation(draft, 'VirtualMachineMove', `vm/${name}`)

  // A guest that cannot flush its writes cannot migrate. The next attempt fails it over.
  if (migration && command.isOutvoted && canRestartOnQuorateNode(state, vm)) {
    const staying = endMigration(draft, vm, 'Failed', `${node} has no quorum`)
    draft.put('virtualMachine', name, withDerivedStatus(state, staying, stamp.now))
    return draft.decision({ name })
  }

  if (migration && (toNode === '' || toNode === targetNode)) {
    return draft.decision({ name, operation: migration.meta.name })
  }

  if (!migration && node !== '' && node === toNode) return draft.decision({ name })

  // A dry run names the snapshots instead of asking for consent.
  const leaveSnapshots = command.leaveSnapshots || command.dryRun
  return draft.decision({ name, ...migrateVm(draft, { ...command, leaveSnapshots }) })
}

type MigrationRequest = Omit<CommandOf<'MoveVirtualMachine'>, 'type'>

/** Migrates or fails over a VM within a larger decision. Any refusal precedes the first write. */
export function migrateVm(draft: Draft, request: MigrationRequest): StartedMigration {
  const { allowRestart = false, dryRun = false, name, toNode } = request
  const { state } = draft
  const vm = findVm(state, name)
  const { node } = vm.status

  const hasLostQuorum = request.isOutvoted === true && !whyNoQuorumFailover(state, vm)
  const isFenced = hasLostQuorum || currentOffConfirmation(state.nodes.get(node)) !== undefined

  requireNoConflict(state, `vm/${name}`, 'migrate', 'cannot be moved')
  requireMovable(vm, toNode, isFenced)

  if (followsItsDisks(state, vm)) {
    const fixes = localVolumesOf(state, vm).map(
      ({ meta }) =>
        `fix: keelson volume replica migrate ${meta.name} --node ${node}${toNode && ` --to ${toNode}`}`,
    )

    refuseVm(name, 'is held, and moves only with its unreplicated disks', ...fixes)
  }

  if (canRestartOnQuorateNode(state, vm)) {
    if (!allowRestart && !request.isOutvoted) {
      refuseLiveMigration(name, `: it has no quorum on ${node}`)
    }

    return restartElsewhere(draft, vm, request, nodesWithoutQuorum(state, vm), 'quorum')
  }

  const usableNodes = nodesForStrandedVm(state, vm)
  if (request.isOutvoted && usableNodes.length > 0) {
    const unusableNodes = state.nodes
      .sortedIds()
      .filter((candidate) => !usableNodes.includes(candidate))

    return restartElsewhere(draft, vm, request, unusableNodes, 'usable replica')
  }

  // A failover that is no longer needed must not turn into a live migration.
  if (request.isOutvoted && !isFenced) refuseVm(name, `does not need to fail over from ${node}`)

  const isRunning = runsOnAssignedNode(vm) && !isFenced
  if (isRunning) refuseFailedPool(state, vm)

  if (isRunning && request.withLocalDisks && localVolumesOf(state, vm).length > 0) {
    return migrateWithDisks(draft, vm, request)
  }

  const obstacle = isRunning ? whyNotLiveMigratable(state, vm) : undefined
  if (obstacle?.reason === 'Volumes' && !allowRestart && !whyDisksCannotFollow(state, vm)) {
    refuseVm(
      name,
      `is running and cannot be migrated live: ${obstacle.message}`,
      `to take its disks along: keelson vm migrate ${name} --with-local-disks`,
    )
  }

  if (obstacle && !allowRestart) refuseLiveMigration(name, `: ${obstacle.message}`)

  const unfit = isRunning && !obstacle ? incompatibleMigrationTargets(state, vm) : NO_NODES
  const placement = placeElsewhere(state, vm, { dryRun, isFailover: isFenced, toNode, unfit })
  if (placement.node === '') throw notPlaceable(placement.report)

  const problem = unfit.get(placement.node)
  if (problem !== undefined && !allowRestart) {
    refuseLiveMigration(name, ` to ${placement.node}: ${problem}`)
  }

  if (isRunning) return startMigration(draft, vm, placement)

  if (hasLostQuorum) recordQuorumLoss(draft, vm)
  return reassignNode(draft, vm, placement, request)
}

/** Moves a VM whose guest is stopped or fenced. Only the record changes, without an operation. */
function reassignNode(
  draft: Draft,
  vm: VirtualMachine,
  placement: VmPlacement,
  { name, stamp }: MigrationRequest,
): StartedMigration {
  const { node } = vm.status
  const route = `from ${node} to ${placement.node}`
  if (runsOnAssignedNode(vm)) draft.event('Warning', 'VirtualMachineFailover', `vm/${name}`, route)

  draft.put('virtualMachine', name, withPlacement(draft.state, vm, placement, stamp.now))

  if (node === '') {
    draft.event('Normal', 'VirtualMachinePlaced', `vm/${name}`, `placed on ${placement.node}`)
  } else {
    draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, route)
  }

  return { report: recordVmPlacementWarnings(draft, vm, placement) }
}

interface StartedMigration {
  readonly operation?: string
  readonly report: PlacementReport
  /** The snapshots that cannot follow the VM's disks, and the copies that are not thin. */
  readonly notes?: readonly string[]
}

/** Moves a VM off an online node where it cannot write. That node kills it, then releases it. */
function restartElsewhere(
  draft: Draft,
  vm: VirtualMachine,
  request: MigrationRequest,
  excludedNodes: readonly string[],
  missing: string,
): StartedMigration {
  const { dryRun = false, name, toNode } = request
  const { stamp, state } = draft
  const { node } = vm.status

  const limits = { excludedNodes, isFailover: true, ...(toNode !== '' && { nodes: [toNode] }) }
  const placement = placeExistingVm(state, vm, limits, dryRun)
  if (placement.node === '') throw notPlaceable(placement.report)

  // QEMU cannot exit while its writes are suspended. The demotion fails them, unacknowledged.
  for (const { meta } of volumesWithoutQuorum(state, vm)) detachFrom(draft, meta.name, node)

  const route = `from ${node} to ${placement.node}`
  draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))
  draft.event(
    'Warning',
    'VirtualMachineFailover',
    `vm/${name}`,
    `${route}: ${node} has no ${missing}`,
  )
  draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, route)
  return { report: recordVmPlacementWarnings(draft, vm, placement) }
}

/** How many targets are checked for pool space before a migration with disks is refused. */
const MAX_TARGET_ATTEMPTS = 16

/** Takes the best node for the VM that also has space for its local disks. */
function migrateWithDisks(
  draft: Draft,
  vm: VirtualMachine,
  request: MigrationRequest,
): StartedMigration {
  const {
    diskBandwidthBytesPerSecond: bandwidthBytesPerSecond = 0,
    dryRun = false,
    toNode,
  } = request

  const { stamp, state } = draft
  const vmWithoutDisks = withoutLocalDisks(state, vm)
  const reason =
    whyNotLiveMigratable(state, vmWithoutDisks)?.message ?? whyDisksCannotFollow(state, vm)
  if (reason !== undefined) refuseVm(vm.meta.name, `cannot be migrated live: ${reason}`)

  const unfit = new Map(incompatibleMigrationTargets(state, vm))
  for (let attempt = 1; ; attempt++) {
    const placement = placeElsewhere(state, vmWithoutDisks, { dryRun, toNode, unfit })
    if (placement.node === '') throw notPlaceable(placement.report)

    const problem = unfit.get(placement.node)
    if (problem !== undefined) {
      refuseVm(request.name, `cannot be migrated live to ${placement.node}: ${problem}`)
    }

    let moves: readonly DiskMove[]
    try {
      moves = planDiskMoves(state, stamp, vm, placement.node)
    } catch (error) {
      if (!(error instanceof KeelsonError) || toNode !== '' || attempt === MAX_TARGET_ATTEMPTS) {
        throw error
      }

      unfit.set(placement.node, error.message)
      continue
    }

    const notes = describeSnapshotsLeftBy(state, moves)
    if (notes.length > 0 && !request.leaveSnapshots) {
      refuseVm(
        request.name,
        `has snapshots that cannot move with its disks (${notes.join('; ')})`,
        `fix: keelson vm migrate ${request.name} --with-local-disks --leave-snapshots`,
      )
    }

    const reservedSpace = moves.flatMap((move) => move.reservedSpace)
    const withDisks = { ...vm, diskMoves: { bandwidthBytesPerSecond, reservedSpace } }
    const warnings = moves.flatMap(({ warning }) => warning ?? [])
    return { ...startMigration(draft, withDisks, placement), notes: [...notes, ...warnings] }
  }
}

function startMigration(draft: Draft, vm: VmRecord, placement: VmPlacement): StartedMigration {
  const { stamp, state } = draft
  const { name } = vm.meta
  const route = `from ${vm.status.node} to ${placement.node}`
  draft.put('virtualMachine', name, withTarget(state, vm, placement, stamp.now))
  draft.event('Normal', 'VirtualMachineMigrating', `vm/${name}`, route)

  const operation = startOperation(draft, 'VirtualMachineMove', `vm/${name}`, `migrating ${route}`)
  return { operation, report: recordVmPlacementWarnings(draft, vm, placement) }
}

/** Records that the VM's node lost quorum, so that the next node does not wait for its release. */
function recordQuorumLoss(draft: Draft, vm: VirtualMachine): void {
  const { name } = vm.meta
  const { node } = vm.status
  const id = assignmentRecordId(node, { kind: 'machine', name })
  const assignment = draft.get('hostItem', id)
  const takeover = { at: draft.stamp.now, delayMs: failoverDelayMs(draft.state, vm) }
  if (assignment) draft.put('hostItem', id, { ...assignment, isOutvoted: true, takeover })

  const message = `${node} is unreachable and has had no quorum for the VM's volumes for ${takeover.delayMs / 1_000} s`
  draft.event('Warning', 'VirtualMachineOutvoted', `vm/${name}`, message)
}

const NO_NODES: ReadonlyMap<string, string> = new Map()

/** A node without its pool cannot share the volume with the target, so the migration would hang. */
function refuseFailedPool(state: StateView, vm: VirtualMachine): void {
  const { meta, status } = vm
  const failed = status.disks
    .flatMap(({ volume }) => state.volumes.get(volume)?.status.replicas ?? [])
    .find((replica) => replica.node === status.node && isInFailedPool(state, replica))
  if (!failed || status.phase !== 'Running' || whyNotLiveMigratable(state, vm)) return

  refuseVm(
    meta.name,
    `cannot be migrated live: pool ${failed.node}/${failed.pool} has failed`,
    `to restart it on a node with a healthy replica: keelson vm stop ${meta.name}, then keelson vm start ${meta.name}`,
  )
}

function refuseLiveMigration(name: string, reason: string): never {
  return refuseVm(
    name,
    `is running and cannot be migrated live${reason}`,
    `to restart it on the target node: keelson vm migrate ${name} --allow-restart`,
  )
}

/** A placement on another node, preferably one that allows live migration. */
function placeElsewhere(
  state: StateView,
  vm: VirtualMachine,
  {
    dryRun,
    isFailover = false,
    toNode,
    unfit,
  }: Required<Pick<MigrationRequest, 'dryRun' | 'toNode'>> & {
    readonly isFailover?: boolean
    /** Nodes that cannot accept the live migration, with the reason. */
    readonly unfit: ReadonlyMap<string, string>
  },
): VmPlacement {
  const { node } = vm.status

  const place = (excluded: Iterable<string>) => {
    const excludedNodes = [...(node === '' ? [] : [node]), ...excluded]
    const limits = { excludedNodes, isFailover, ...(toNode !== '' && { nodes: [toNode] }) }
    return placeExistingVm(state, vm, limits, dryRun)
  }

  const livePlacement = place(unfit.keys())
  if (unfit.size === 0 || (livePlacement.node !== '' && !unfit.has(livePlacement.node))) {
    return livePlacement
  }

  // Retry with all nodes: an excluded node may be needed only as the VM's failover node.
  return place([])
}

/** Records a warning for each guarantee that the placement weakens, and returns its report. */
export function recordVmPlacementWarnings(
  draft: Draft,
  vm: VirtualMachine,
  placement: VmPlacement,
): PlacementReport {
  const { meta } = vm
  const warnings = vmWarnings(draft.state, meta, demandOfVm(vm), [], placement)
  return recordPlacementWarnings(draft, `vm/${meta.name}`, placement.report, warnings)
}

function requireMovable(
  { meta, spec, status }: VirtualMachine,
  toNode: string,
  isFenced: boolean,
): void {
  const refuse = (problem: string, ...details: string[]) => refuseVm(meta.name, problem, ...details)
  const { node } = status
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('VM', meta.name)

  if (!needsPlacement(spec)) {
    refuse(
      node === ''
        ? 'is not running, so it has no node to migrate from'
        : `is being stopped on ${node}`,
    )
  }

  if (status.phase === 'Unknown' && !isFenced) {
    refuse(
      `is on ${node}, which is offline: it may still run there`,
      `if ${node} is powered off: keelson node confirm-off ${node}`,
    )
  }

  if (spec.rules.pinned) refuse('is pinned to its node and cannot be moved')
  if (spec.evictionPolicy === 'Block') refuse('cannot be moved: its eviction policy is Block')

  const { nodes } = spec.rules
  if (toNode !== '' && nodes.length > 0 && !nodes.includes(toNode)) {
    refuse(`is restricted to ${nodes.join(', ')} and cannot run on ${toNode}`)
  }
}

/**
 * The VM with a reservation on the target node. It keeps its failover node, unless that is the
 * target.
 */
function withTarget(
  state: StateView,
  vm: VirtualMachine,
  { node: targetNode, reserved: planned, standbyNode: plannedFailoverNode }: VmPlacement,
  now: number,
): VirtualMachine {
  const reserved = reservationWithGuest(vm, planned)
  const { node, standbyNode: currentFailoverNode } = vm.status

  const replacement = plannedFailoverNode === node ? '' : plannedFailoverNode
  const standbyNode = currentFailoverNode === targetNode ? replacement : currentFailoverNode

  const target = { targetNode, ...(reserved && { targetReserved: reserved }) }
  return withDerivedStatus(state, { ...vm, status: { ...vm.status, ...target, standbyNode } }, now)
}

/** Releases the reservation on the target, and records how the migration ended. */
export function endMigration(
  draft: Draft,
  vm: VirtualMachine,
  result: 'Succeeded' | 'Failed',
  message: string,
): VirtualMachine {
  const operation = runningOperation(draft, 'VirtualMachineMove', `vm/${vm.meta.name}`)
  if (operation) endOperation(draft, operation, result, message)
  return withoutTarget(vm)
}

/** The VM without its migration. */
export function withoutTarget({ diskMoves: _moves, ...vm }: VmRecord): VirtualMachine {
  const { targetReserved: _, ...status } = vm.status
  return { ...vm, status: { ...status, targetNode: '' } }
}

/** The VM as it will be once its migration has succeeded; unchanged if it is not migrating. */
export function asMigrated(vm: VirtualMachine): VirtualMachine {
  const { targetNode, targetReserved, ...status } = vm.status
  if (targetNode === '' || !targetReserved) return vm

  const standbyNode = status.standbyNode === targetNode ? '' : status.standbyNode
  return {
    ...vm,
    status: { ...status, node: targetNode, targetNode: '', reserved: targetReserved, standbyNode },
  }
}
