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
import { canRestartBesideQuorum, nodesWithoutQuorum, volumesWithoutQuorum } from './lost-quorum.ts'
import { incompatibleMigrationTargets, whyNotLiveMigratable } from './migratability.ts'
import { needsPlacement, runsOnAssignedNode } from './phase.ts'
import { placeExistingVm, refuseVm, withDerivedStatus, withPlacement } from './place.ts'
import { asOnOutvotedHolder, whyNoQuorumFailover } from './quorum-failover.ts'
import { reservationWithGuest } from './reservation.ts'
import { nodesForStrandedVm } from './stranded.ts'

/** Moves a VM, or has its engine do it; the one under way if it goes there already. */
export function decideMoveVirtualMachine(
  state: StateView,
  command: CommandOf<'MoveVirtualMachine'>,
): Decision {
  const { name, stamp, toNode } = command
  const vm = findVm(state, name)
  const { node, targetNode } = vm.status
  if (toNode !== '') findNode(state, toNode)

  const draft = createDraft(state, stamp)

  const held = command.isOutvoted && asOnOutvotedHolder(state, vm)
  if (held) {
    noteOutvoted(draft, held)
    return draft.decision({ name })
  }

  const running = runningOperation(draft, 'VirtualMachineMove', `vm/${name}`)

  // A guest that cannot flush its writes cannot migrate. The next attempt fails it over.
  if (running && command.isOutvoted && canRestartBesideQuorum(state, vm)) {
    const staying = endMigration(draft, vm, 'Failed', `${node} has no quorum`)
    draft.put('virtualMachine', name, withDerivedStatus(state, staying, stamp.now))
    return draft.decision({ name })
  }

  if (running && (toNode === '' || toNode === targetNode)) {
    return draft.decision({ name, operation: running.meta.name })
  }

  if (!running && node !== '' && node === toNode) return draft.decision({ name })

  // A dry run names the snapshots instead of asking for consent.
  const leaveSnapshots = command.leaveSnapshots || command.dryRun
  return draft.decision({ name, ...migrateVm(draft, { ...command, leaveSnapshots }) })
}

type Asked = Omit<CommandOf<'MoveVirtualMachine'>, 'type'>

/** The same within a larger decision; a refusal comes before the first write. */
export function migrateVm(draft: Draft, asked: Asked): StartedMigration {
  const { allowRestart = false, dryRun = false, name, stamp, toNode } = asked
  const { state } = draft
  const vm = findVm(state, name)
  const { node } = vm.status
  const isOutvoted = asked.isOutvoted === true && !whyNoQuorumFailover(state, vm)
  const isEnded = isOutvoted || currentOffConfirmation(state.nodes.get(node)) !== undefined
  requireNoConflict(state, `vm/${name}`, 'migrate', 'cannot be moved')
  refuseToMove(vm, toNode, isEnded)

  if (followsItsDisks(state, vm)) {
    const fixes = localVolumesOf(state, vm).map(
      ({ meta }) =>
        `fix: keelson volume replica migrate ${meta.name} --node ${node}${toNode && ` --to ${toNode}`}`,
    )

    refuseVm(name, 'is held, and moves only with its unreplicated disks', ...fixes)
  }

  if (canRestartBesideQuorum(state, vm)) {
    if (!allowRestart && !asked.isOutvoted) refuseLive(name, `: it has no quorum on ${node}`)
    return restartElsewhere(draft, vm, asked, nodesWithoutQuorum(state, vm), 'quorum')
  }

  const usable = nodesForStrandedVm(state, vm)
  if (asked.isOutvoted && usable.length > 0) {
    const others = state.nodes.sortedIds().filter((one) => !usable.includes(one))
    return restartElsewhere(draft, vm, asked, others, 'usable replica')
  }

  // A failover that is no longer needed must not turn into a live migration.
  if (asked.isOutvoted && !isEnded) refuseVm(name, `does not need to fail over from ${node}`)

  const isRun = runsOnAssignedNode(vm) && !isEnded
  if (isRun) refuseFailedPool(state, vm)

  if (isRun && asked.withLocalDisks && localVolumesOf(state, vm).length > 0) {
    return migrateWithDisks(draft, vm, asked)
  }

  const obstacle = isRun ? whyNotLiveMigratable(state, vm) : undefined
  if (obstacle?.reason === 'Volumes' && !allowRestart && !whyDisksCannotFollow(state, vm)) {
    refuseVm(
      name,
      `is running and cannot be migrated live: ${obstacle.message}`,
      `to take its disks along: keelson vm migrate ${name} --with-local-disks`,
    )
  }

  if (obstacle && !allowRestart) refuseLive(name, `: ${obstacle.message}`)

  const unfit = isRun && !obstacle ? incompatibleMigrationTargets(state, vm) : NONE
  const placement = placeElsewhere(state, vm, { dryRun, isFailover: isEnded, toNode, unfit })
  if (placement.node === '') throw notPlaceable(placement.report)

  const problem = unfit.get(placement.node)
  if (problem !== undefined && !allowRestart) refuseLive(name, ` to ${placement.node}: ${problem}`)

  const way = `from ${node} to ${placement.node}`
  if (!isRun) {
    if (isOutvoted) noteOutvoted(draft, vm)
    if (runsOnAssignedNode(vm)) draft.event('Warning', 'VirtualMachineFailover', `vm/${name}`, way)

    draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))

    if (node === '') {
      draft.event('Normal', 'VirtualMachinePlaced', `vm/${name}`, `placed on ${placement.node}`)
    } else {
      draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, way)
    }

    return { report: recordVmPlacementWarnings(draft, vm, placement) }
  }

  return startMigration(draft, vm, placement)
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
  asked: Asked,
  excludedNodes: readonly string[],
  missing: string,
): StartedMigration {
  const { dryRun = false, name, toNode } = asked
  const { stamp, state } = draft
  const { node } = vm.status

  const limits = { excludedNodes, isFailover: true, ...(toNode !== '' && { nodes: [toNode] }) }
  const placement = placeExistingVm(state, vm, limits, dryRun)
  if (placement.node === '') throw notPlaceable(placement.report)

  // QEMU cannot exit while its writes are suspended. The demotion fails them, unacknowledged.
  for (const { meta } of volumesWithoutQuorum(state, vm)) detachFrom(draft, meta.name, node)

  const way = `from ${node} to ${placement.node}`
  draft.put('virtualMachine', name, withPlacement(state, vm, placement, stamp.now))
  draft.event(
    'Warning',
    'VirtualMachineFailover',
    `vm/${name}`,
    `${way}: ${node} has no ${missing}`,
  )
  draft.event('Normal', 'VirtualMachineMoved', `vm/${name}`, way)
  return { report: recordVmPlacementWarnings(draft, vm, placement) }
}

/** Targets whose pools are tried before a migration with disks is refused. */
const TARGET_ATTEMPTS = 16

/** Takes the best node for the VM that also has space for its local disks. */
function migrateWithDisks(draft: Draft, vm: VirtualMachine, asked: Asked): StartedMigration {
  const { diskBandwidthBytesPerSecond: bandwidthBytesPerSecond = 0, dryRun = false, toNode } = asked
  const { stamp, state } = draft
  const unbound = withoutLocalDisks(state, vm)
  const why = whyNotLiveMigratable(state, unbound)?.message ?? whyDisksCannotFollow(state, vm)
  if (why !== undefined) refuseVm(vm.meta.name, `cannot be migrated live: ${why}`)

  const unfit = new Map(incompatibleMigrationTargets(state, vm))
  for (let attempt = 1; ; attempt++) {
    const placement = placeElsewhere(state, unbound, { dryRun, toNode, unfit })
    if (placement.node === '') throw notPlaceable(placement.report)

    const problem = unfit.get(placement.node)
    if (problem !== undefined) {
      refuseVm(asked.name, `cannot be migrated live to ${placement.node}: ${problem}`)
    }

    let moves: readonly DiskMove[]
    try {
      moves = planDiskMoves(state, stamp, vm, placement.node)
    } catch (error) {
      if (!(error instanceof KeelsonError) || toNode !== '' || attempt === TARGET_ATTEMPTS) {
        throw error
      }

      unfit.set(placement.node, error.message)
      continue
    }

    const notes = describeSnapshotsLeftBy(state, moves)
    if (notes.length > 0 && !asked.leaveSnapshots) {
      refuseVm(
        asked.name,
        `has snapshots that cannot move with its disks (${notes.join('; ')})`,
        `fix: keelson vm migrate ${asked.name} --with-local-disks --leave-snapshots`,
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
  const way = `from ${vm.status.node} to ${placement.node}`
  draft.put('virtualMachine', name, withTarget(state, vm, placement, stamp.now))
  draft.event('Normal', 'VirtualMachineMigrating', `vm/${name}`, way)

  const operation = startOperation(draft, 'VirtualMachineMove', `vm/${name}`, `migrating ${way}`)
  return { operation, report: recordVmPlacementWarnings(draft, vm, placement) }
}

/** The VM's next node does not wait for this one to release it. */
function noteOutvoted(draft: Draft, vm: VirtualMachine): void {
  const { name } = vm.meta
  const { node } = vm.status
  const id = assignmentRecordId(node, { kind: 'machine', name })
  const item = draft.get('hostItem', id)
  const takeover = { at: draft.stamp.now, delayMs: failoverDelayMs(draft.state, vm) }
  if (item) draft.put('hostItem', id, { ...item, isOutvoted: true, takeover })

  const message = `${node} is unreachable and has had no quorum for the VM's volumes for ${takeover.delayMs / 1_000} s`
  draft.event('Warning', 'VirtualMachineOutvoted', `vm/${name}`, message)
}

const NONE: ReadonlyMap<string, string> = new Map()

/** A node without its pool cannot share the volume with the target, so the migration would hang. */
function refuseFailedPool(state: StateView, vm: VirtualMachine): void {
  const { meta, status } = vm
  const failed = status.disks
    .flatMap(({ volume }) => state.volumes.get(volume)?.status.replicas ?? [])
    .find((one) => one.node === status.node && isInFailedPool(state, one))
  if (!failed || status.phase !== 'Running' || whyNotLiveMigratable(state, vm)) return

  refuseVm(
    meta.name,
    `cannot be migrated live: pool ${failed.node}/${failed.pool} has failed`,
    `to restart it beside a healthy replica: keelson vm stop ${meta.name}, then keelson vm start ${meta.name}`,
  )
}

function refuseLive(name: string, why: string): never {
  return refuseVm(
    name,
    `is running and cannot be migrated live${why}`,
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
  }: Required<Pick<Asked, 'dryRun' | 'toNode'>> & {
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

  const live = place(unfit.keys())
  if (unfit.size === 0 || (live.node !== '' && !unfit.has(live.node))) return live

  // One of the others may have been needed as its standby only.
  return place([])
}

/** Reports the guarantees that a placement weakens, along with its report. */
export function recordVmPlacementWarnings(
  draft: Draft,
  vm: VirtualMachine,
  placement: VmPlacement,
): PlacementReport {
  const { meta } = vm
  const warnings = vmWarnings(draft.state, meta, demandOfVm(vm), [], placement)
  return recordPlacementWarnings(draft, `vm/${meta.name}`, placement.report, warnings)
}

function refuseToMove(
  { meta, spec, status }: VirtualMachine,
  toNode: string,
  isEnded: boolean,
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

  if (status.phase === 'Unknown' && !isEnded) {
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
  { node: targetNode, reserved: gets, standbyNode: next }: VmPlacement,
  now: number,
): VirtualMachine {
  const reserved = reservationWithGuest(vm, gets)
  const { node, standbyNode: before } = vm.status
  const standbyNode = before !== targetNode ? before : next === node ? '' : next
  const target = { targetNode, ...(reserved && { targetReserved: reserved }) }
  return withDerivedStatus(state, { ...vm, status: { ...vm.status, ...target, standbyNode } }, now)
}

/** Releases the reservation on the target, and records how the migration ended. */
export function endMigration(
  draft: Draft,
  vm: VirtualMachine,
  end: 'Succeeded' | 'Failed',
  message: string,
): VirtualMachine {
  const operation = runningOperation(draft, 'VirtualMachineMove', `vm/${vm.meta.name}`)
  if (operation) endOperation(draft, operation, end, message)
  return withoutTarget(vm)
}

/** The VM without its migration. */
export function withoutTarget({ diskMoves: _moves, ...vm }: VmRecord): VirtualMachine {
  const { targetReserved: _, ...status } = vm.status
  return { ...vm, status: { ...status, targetNode: '' } }
}

/** A migrating VM with its reservation on the target; other VMs are unchanged. */
export function asMigrated(vm: VirtualMachine): VirtualMachine {
  const { targetNode, targetReserved, ...status } = vm.status
  if (targetNode === '' || !targetReserved) return vm

  const standbyNode = status.standbyNode === targetNode ? '' : status.standbyNode
  const there = { node: targetNode, targetNode: '', reserved: targetReserved, standbyNode }
  return { ...vm, status: { ...status, ...there } }
}
