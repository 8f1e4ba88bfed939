/**
 * Migrates or fails over a VM to another node. Without a running guest, only the record changes, at
 * once. Otherwise `status.targetNode` instructs the engine, and an operation runs with capacity
 * reserved on both nodes until the guest arrives.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { PlacementReport, VirtualMachine, Volume } from '@keelson/shared/model'
import {
  endOperation,
  requireNoConflict,
  runningOperation,
  startOperation,
} from '../../../operations/index.ts'
import { demandOfVm, type VmPlacement, vmWarnings } from '../../../placement/index.ts'
import {
  commonNodes,
  createDraft,
  type Draft,
  dataReplicas,
  replicaNodes,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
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
import { mayLeaveFailedDiskLive } from './failed-disks.ts'
import { failoverDelayMs } from './failover-delay.ts'
import {
  type DiskMove,
  type DiskMoveOptions,
  describeSnapshotsLeftBy,
  followingVolumes,
  localVolumesOf,
  planDiskMoves,
  whyDisksCannotFollow,
  withoutDisks,
} from './local-disks.ts'
import { canRestartOnQuorateNode, nodesWithoutQuorum, volumesWithoutQuorum } from './lost-quorum.ts'
import {
  incompatibleMigrationTargets,
  type MigrationObstacle,
  whyNotLiveMigratable,
} from './migratability.ts'
import { needsPlacement, runsOnAssignedNode } from './phase.ts'
import {
  placeExistingVm,
  refuseVm,
  tryPlaceVmOnNode,
  withDerivedStatus,
  withPlacement,
} from './place.ts'
import { asOnHolderWithoutQuorum, whyNoQuorumFailover } from './quorum-failover.ts'
import { reservationWithGuest } from './reservation.ts'
import { nodesForStrandedVm } from './stranded.ts'

/**
 * Migrates or fails over a VM. A repeated request returns the running migration.
 * An automatic failover is requested after a node has been without DRBD quorum for the whole
 * failover delay.
 */
export function decideMoveVirtualMachine(
  state: StateView,
  command: CommandOf<'MoveVirtualMachine'>,
): Decision {
  const { isOutvoted: isAutomaticFailover, name, stamp, toNode } = command
  const vm = findVm(state, name)
  const { node, targetNode } = vm.status
  const allowsAnyTarget = toNode === ''
  if (!allowsAnyTarget) findNode(state, toNode)

  const draft = createDraft(state, stamp)

  // If the VM is only waiting to start because a former node may still run it, and that node has
  // lost quorum, mark that node as fenced. The VM can then start without moving.
  const vmOnFormerNode = isAutomaticFailover && asOnHolderWithoutQuorum(state, vm)
  if (vmOnFormerNode) {
    recordQuorumLoss(draft, vmOnFormerNode)
    return draft.decision({ name })
  }

  const migration = runningOperation(draft, 'VirtualMachineMove', `vm/${name}`)

  // Without quorum the guest cannot flush its writes, so its running migration cannot finish. End
  // the migration now; the next failover request then restarts the VM elsewhere.
  if (migration && isAutomaticFailover && canRestartOnQuorateNode(state, vm)) {
    const staying = endMigration(draft, vm, 'Failed', `${node} has no quorum`)
    draft.put('virtualMachine', name, withDerivedStatus(state, staying, stamp.now))
    return draft.decision({ name })
  }

  if (migration && (allowsAnyTarget || toNode === targetNode)) {
    return draft.decision({ name, operation: migration.meta.name })
  }

  const isAlreadyOnTarget = node !== '' && node === toNode
  if (!migration && isAlreadyOnTarget) return draft.decision({ name })

  // A dry run lists the snapshots that would be left behind, instead of being refused over them.
  const leaveSnapshots = command.leaveSnapshots || command.dryRun
  return draft.decision({ name, ...migrateVm(draft, { ...command, leaveSnapshots }) })
}

type MigrationRequest = Omit<CommandOf<'MoveVirtualMachine'>, 'type'> &
  Pick<DiskMoveOptions, 'vacatesNode'>

/**
 * Migrates or fails over a VM within a larger decision. Any refusal precedes the first write.
 * An automatic failover is requested after the VM's node has been without quorum or usable data for
 * the whole failover delay.
 */
export function migrateVm(draft: Draft, request: MigrationRequest): StartedMigration {
  const { allowRestart = false, name, toNode } = request
  const { state } = draft
  const vm = findVm(state, name)
  const { node } = vm.status

  const isAutomaticFailover = request.isOutvoted === true

  // An unreachable node is fenced if it has provably lost quorum, or is confirmed to be off.
  const isFencedByQuorum = isAutomaticFailover && !whyNoQuorumFailover(state, vm)
  const isFenced = isFencedByQuorum || currentOffConfirmation(state.nodes.get(node)) !== undefined

  requireNoConflict(state, `vm/${name}`, 'migrate', 'cannot be moved')
  requireMovable(vm, toNode, isFenced)
  refuseIfTiedToDisks(state, vm, request)

  // The node is online but has lost quorum, so only a restart can move the VM.
  if (canRestartOnQuorateNode(state, vm)) {
    if (!allowRestart && !isAutomaticFailover) {
      refuseLiveMigration(name, `: it has no quorum on ${node}`)
    }

    const excludedNodes = nodesWithoutQuorum(state, vm)
    return restartElsewhere(draft, vm, request, excludedNodes, 'quorum')
  }

  // The VM cannot start or stay on its node, because only other nodes have usable replicas.
  const usableNodes = nodesForStrandedVm(state, vm)
  if (isAutomaticFailover && usableNodes.length > 0) {
    const live = mayLeaveFailedDiskLive(state, vm) && tryLiveMigration(draft, vm, usableNodes)
    if (live) return live

    const unusableNodes = state.nodes
      .sortedIds()
      .filter((candidate) => !usableNodes.includes(candidate))

    return restartElsewhere(draft, vm, request, unusableNodes, 'usable replica')
  }

  // A failover that is no longer needed must not turn into a live migration.
  if (isAutomaticFailover && !isFenced) refuseVm(name, `does not need to fail over from ${node}`)

  return moveToBestNode(draft, vm, request, { isFencedByQuorum, isFenced })
}

/** Starts a live migration to the first of the nodes that can take the VM, if there is one. */
function tryLiveMigration(
  draft: Draft,
  vm: VirtualMachine,
  nodes: readonly string[],
): StartedMigration | undefined {
  const unfit = incompatibleMigrationTargets(draft.state, vm)
  const limits = { excludedNodes: [vm.status.node, ...unfit.keys()], isFailover: true }
  const placement = placeExistingVm(draft.state, vm, limits, /* explain */ false)
  return nodes.includes(placement.node) ? startMigration(draft, vm, placement) : undefined
}

/**
 * Refuses to migrate a VM that is kept stopped, as by a suspension, and has unreplicated disks.
 * Such a VM changes nodes when its disks do, so the error lists the commands that move them.
 */
function refuseIfTiedToDisks(
  state: StateView,
  vm: VirtualMachine,
  request: MigrationRequest,
): void {
  if (!followsItsDisks(state, vm)) return

  const { name, toNode } = request
  const { node } = vm.status
  const fixes = localVolumesOf(state, vm).map(
    ({ meta }) =>
      `fix: keelson volume replica migrate ${meta.name} --node ${node}${toNode && ` --to ${toNode}`}`,
  )

  refuseVm(name, 'is held, and moves only with its unreplicated disks', ...fixes)
}

/**
 * Chooses a target and moves the VM there. A running guest gets a migration operation, which must
 * be live unless the request allows a restart. Any other VM is reassigned at once.
 *
 * `isFenced` means that the VM's node can no longer run the guest: it is confirmed to be powered
 * off, or has been without quorum for the whole failover delay (`isFencedByQuorum`).
 */
function moveToBestNode(
  draft: Draft,
  vm: VirtualMachine,
  request: MigrationRequest,
  {
    isFencedByQuorum,
    isFenced,
  }: { readonly isFencedByQuorum: boolean; readonly isFenced: boolean },
): StartedMigration {
  const { allowRestart = false, dryRun = false, name, toNode } = request
  const { state } = draft

  const isRunning = runsOnAssignedNode(vm) && !isFenced
  if (isRunning) refuseFailedPool(state, vm)

  if (isRunning && request.withLocalDisks && localVolumesOf(state, vm).length > 0) {
    return migrateWithDisks(draft, vm, request)
  }

  const obstacle = isRunning ? whyNotLiveMigratable(state, vm) : undefined
  if (obstacle && !allowRestart) refuseNotMigratable(state, vm, name, obstacle)

  // `unfit` has the nodes that cannot receive the guest live. They are chosen only as a last
  // resort.
  const unfit = isRunning && !obstacle ? incompatibleMigrationTargets(state, vm) : NO_NODES
  const best = placeElsewhere(state, vm, { dryRun, isFailover: isFenced, toNode, unfit })
  const placement = (best.node === '' && placeOnOtherReplica(state, vm, toNode, unfit)) || best

  // A running guest must not leave for a node on which it could not attach its volumes.
  const lacksReplica = (volume: Volume): boolean => !replicaNodes(volume).includes(placement.node)
  if (isRunning && followingVolumes(state, vm).some(lacksReplica)) {
    const problem = allowRestart ? undefined : unfit.get(toNode)
    if (problem !== undefined) refuseLiveMigration(name, ` to ${toNode}: ${problem}`)

    const canFollow = !request.movesNoReplicas && !whyDisksCannotFollow(state, vm)
    if (canFollow) return migrateWithDisks(draft, vm, { ...request, withLocalDisks: false })
    if (placement.node !== '') refuseVm(name, `has a volume without a replica on ${placement.node}`)
  }

  if (placement.node === '') throw notPlaceable(placement.report)

  const problem = unfit.get(placement.node)
  if (problem !== undefined && !allowRestart) {
    refuseLiveMigration(name, ` to ${placement.node}: ${problem}`)
  }

  if (isRunning) return startMigration(draft, vm, placement)

  if (isFencedByQuorum) recordQuorumLoss(draft, vm)
  return reassignNode(draft, vm, placement, request)
}

/**
 * Places a VM on another node with all its replicas, whatever that leaves it to fail over to. Under
 * an N+1 guarantee, a VM with two replicas could otherwise never leave a node for maintenance.
 */
function placeOnOtherReplica(
  state: StateView,
  vm: VirtualMachine,
  toNode: string,
  unfit: ReadonlyMap<string, string>,
): VmPlacement | undefined {
  const { spec, status } = vm
  const volumes = followingVolumes(state, vm)
  const readyNodesOf = (volume: Volume): string[] =>
    dataReplicas(volume).flatMap(({ node, phase }) => (phase === 'Ready' ? node : []))

  for (const node of commonNodes(volumes, readyNodesOf)) {
    const isAllowed = spec.rules.nodes.length === 0 || spec.rules.nodes.includes(node)
    if (node === status.node || unfit.has(node) || !isAllowed) continue
    if (toNode !== '' && node !== toNode) continue

    const placement = tryPlaceVmOnNode(state, withoutDisks(vm, volumes), node)
    if (placement) return { ...placement, standbyNode: '' }
  }

  return undefined
}

/** Refuses a live migration, and suggests --with-local-disks if local volumes are the obstacle. */
function refuseNotMigratable(
  state: StateView,
  vm: VirtualMachine,
  name: string,
  obstacle: MigrationObstacle,
): void {
  if (obstacle.reason === 'Volumes' && !whyDisksCannotFollow(state, vm)) {
    refuseVm(
      name,
      `is running and cannot be migrated live: ${obstacle.message}`,
      `to take its disks along: keelson vm migrate ${name} --with-local-disks`,
    )
  }

  refuseLiveMigration(name, `: ${obstacle.message}`)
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

  // A guest that is still recorded as running can only be on a fenced node, so this is a failover.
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
  /** The replicas that move, the snapshots that cannot, and the copies that are not thin. */
  readonly notes?: readonly string[]
}

/**
 * Fails a VM over from an online node on which it cannot write. The new node starts the VM only
 * after the old node has killed and removed the guest. `missing` names what the old node lacks,
 * such as "quorum", for the event.
 */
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

  // QEMU cannot exit while DRBD suspends its writes. Detaching demotes the volume, which makes
  // those writes fail. They were never acknowledged to the guest, so no confirmed data is lost.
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

/** Starts a migration that first brings the VM's disks or replicas to the target. */
function migrateWithDisks(
  draft: Draft,
  vm: VirtualMachine,
  request: MigrationRequest,
): StartedMigration {
  const { diskBandwidthBytesPerSecond: bandwidthBytesPerSecond = 0 } = request
  const { state } = draft
  const vmWithoutDisks = withoutDisks(vm, followingVolumes(state, vm, request))
  const allowsRestart = request.allowRestart === true && !request.withLocalDisks
  const obstacle = allowsRestart ? undefined : whyNotLiveMigratable(state, vmWithoutDisks)
  const reason = obstacle?.message ?? whyDisksCannotFollow(state, vm)
  if (reason !== undefined) refuseVm(vm.meta.name, `cannot be migrated live: ${reason}`)

  const { moves, placement } = findTargetWithDisks(draft, vm, vmWithoutDisks, {
    ...request,
    allowRestart: allowsRestart,
  })
  if (moves.length === 0) return startMigration(draft, vm, placement)

  const leftSnapshots = describeSnapshotsLeftBy(state, moves)
  if (leftSnapshots.length > 0 && !request.leaveSnapshots) {
    refuseVm(
      request.name,
      `has snapshots that cannot move with its disks (${leftSnapshots.join('; ')})`,
      `fix: keelson vm migrate ${request.name} --with-local-disks --leave-snapshots`,
    )
  }

  const reservedSpace = moves.flatMap((move) => move.reservedSpace)
  const sources = moves.map(({ fromNode, id }) => ({ volume: id, node: fromNode }))
  const diskMoves = { bandwidthBytesPerSecond, reservedSpace, sources, allowsRestart }
  const notes = moves.flatMap(({ fromNode, id, isReplicaMove, warning }) =>
    isReplicaMove
      ? `the replica of volume "${id}" on ${fromNode} moves to ${placement.node} first`
      : (warning ?? []),
  )

  const started = startMigration(draft, { ...vm, diskMoves }, placement)
  return { ...started, notes: [...leftSnapshots, ...notes] }
}

/**
 * Chooses a target node for the VM alone, and plans the moves of its local disks there. If the
 * disks cannot move there, the next best node is tried, unless the request names the target.
 */
function findTargetWithDisks(
  { stamp, state }: Draft,
  vm: VirtualMachine,
  vmWithoutDisks: VirtualMachine,
  request: MigrationRequest,
): { readonly moves: readonly DiskMove[]; readonly placement: VmPlacement } {
  const { dryRun = false, toNode } = request

  // The nodes to avoid, each with its reason. Every failed attempt adds one node.
  const unfit = new Map(request.allowRestart ? NO_NODES : incompatibleMigrationTargets(state, vm))
  for (let attempt = 1; ; attempt++) {
    const placement = placeElsewhere(state, vmWithoutDisks, { dryRun, toNode, unfit })
    if (placement.node === '') throw notPlaceable(placement.report)

    // Placement falls back to an unfit node if it finds no other.
    const problem = unfit.get(placement.node)
    if (problem !== undefined) {
      refuseVm(request.name, `cannot be migrated live to ${placement.node}: ${problem}`)
    }

    try {
      return { moves: planDiskMoves(state, stamp, vm, placement.node, request), placement }
    } catch (error) {
      const isLastAttempt = toNode !== '' || attempt === MAX_TARGET_ATTEMPTS
      if (!(error instanceof KeelsonError) || isLastAttempt) throw error

      unfit.set(placement.node, error.message)
    }
  }
}

/** Reserves capacity on the chosen target node, and starts the VM's migration operation. */
function startMigration(draft: Draft, vm: VmRecord, placement: VmPlacement): StartedMigration {
  const { stamp, state } = draft
  const { name } = vm.meta
  const route = `from ${vm.status.node} to ${placement.node}`
  draft.put('virtualMachine', name, withTarget(state, vm, placement, stamp.now))
  draft.event('Normal', 'VirtualMachineMigrating', `vm/${name}`, route)

  const operation = startOperation(draft, 'VirtualMachineMove', `vm/${name}`, `migrating ${route}`)
  return { operation, report: recordVmPlacementWarnings(draft, vm, placement) }
}

/**
 * Marks the VM's unreachable node as fenced by loss of quorum (`isOutvoted`). The VM's next node
 * can then start it without waiting for the old node to confirm that the guest is gone.
 */
export function recordQuorumLoss(draft: Draft, vm: VirtualMachine): void {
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

/**
 * Refuses a live migration if one of the VM's replicas on the source node is in a failed pool. That
 * node could not share the volume with the target, so the migration would hang. A VM that cannot
 * migrate live anyway is not refused here.
 */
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

/**
 * Places the VM on another node than its current one: on `toNode`, or on any node if that is empty.
 * Prefers nodes that allow a live migration. If none fits, the result's `node` is empty.
 */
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

  const placeAvoiding = (excluded: Iterable<string>) => {
    const excludedNodes = [...(node === '' ? [] : [node]), ...excluded]
    const limits = { excludedNodes, isFailover, ...(toNode !== '' && { nodes: [toNode] }) }
    return placeExistingVm(state, vm, limits, dryRun)
  }

  const livePlacement = placeAvoiding(unfit.keys())
  const hasLiveTarget = livePlacement.node !== '' && !unfit.has(livePlacement.node)
  if (hasLiveTarget || unfit.size === 0) return livePlacement

  // Retry with the unfit nodes allowed. The first attempt may have failed only because one of them
  // is needed as the VM's failover node. The caller checks whether the chosen target is unfit.
  return placeAvoiding([])
}

/** Records a warning for each guarantee that the placement weakens, and returns its report. */
export function recordVmPlacementWarnings(
  draft: Draft,
  vm: VirtualMachine,
  placement: VmPlacement,
): PlacementReport {
  const { meta } = vm
  const noNewVolumes: string[] = []
  const warnings = vmWarnings(draft.state, meta, demandOfVm(vm), noNewVolumes, placement)
  return recordPlacementWarnings(draft, `vm/${meta.name}`, placement.report, warnings)
}

/**
 * Raises unless the VM's state and rules let it move to `toNode` ("" for any node). A VM on an
 * offline node may move only if that node is fenced, because the guest could otherwise run twice.
 */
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

  const isNodeOffline = status.phase === 'Unknown'
  if (isNodeOffline && !isFenced) {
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

  // The scheduler's choice is the replacement, or none ("") if it chose the migration's source.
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
  const isMigrating = targetNode !== ''
  if (!isMigrating || !targetReserved) return vm

  // A VM that moves to its failover node (`standbyNode`) is left without one.
  const standbyNode = status.standbyNode === targetNode ? '' : status.standbyNode
  return {
    ...vm,
    status: { ...status, node: targetNode, targetNode: '', reserved: targetReserved, standbyNode },
  }
}
