/** Records a VM's node and status, as its engine (libvirt or KubeVirt) reports them. */

import { type EngineReport, sameData, type VirtualMachine } from '@keelson/shared/model'
import { createDraft, type Draft, interruptedPower, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { findVm, isOnline } from '../../common/lookup.ts'
import { withGuestAddresses } from '../../networks/network/port-allocation.ts'
import { canFinishVmDeletion, finishVmDeletion } from './delete.ts'
import { refuseSecondEngine } from './engine-setting.ts'
import { endMigration } from './migration.ts'
import { applyMigrationReport } from './migration-report.ts'
import { isActiveOnNode, needsPlacement } from './phase.ts'
import { tryPlaceVmOnNode, withDerivedStatus, withoutPlacement, withPlacement } from './place.ts'
import { reservationFromSpec, withSpecReservation } from './reservation.ts'
import { withoutExpiredGrace } from './stop-grace.ts'
import { emitHaltedEvent } from './update.ts'

/** Records an engine's report; writes nothing if the report changes nothing. */
export function decideReportVirtualMachine(
  state: StateView,
  { name, report, stamp }: CommandOf<'ReportVirtualMachine'>,
): Decision {
  const draft = createDraft(state, stamp)
  // The engine repeats its report of a removal if the first response was lost.
  if (!report && !state.virtualMachines.has(name)) return draft.decision({ name })

  const vm = findVm(state, name)
  if (report) refuseSecondEngine(state, vm, report.name)

  recordEngineReport(draft, name, report)
  return draft.decision({ name })
}

/**
 * Stores what libvirt or KubeVirt reports about a VM, and adjusts the VM's node and reservation to
 * match. An undefined `report` means that the engine has removed the VM, which can complete its
 * deletion. Ignores unknown VMs.
 */
export function recordEngineReport(
  draft: Draft,
  name: string,
  report: EngineReport | undefined,
): void {
  const { state } = draft
  const before = draft.get('virtualMachine', name)
  if (!before) return

  const reported = withoutExpiredGrace(withReport(before, report))
  const after = reconcilePlacement(draft, reported, before.status.engine)

  if (canFinishVmDeletion(state, after)) {
    finishVmDeletion(draft, after)
  } else if (!sameData(after, before)) {
    draft.put('virtualMachine', name, after)
    emitStatusEvents(draft, before, after)
  }
}

/**
 * The VM with the engine's report, guest addresses and start time in its status. No report means
 * that the engine has removed the VM; the last start time is then kept.
 */
function withReport(vm: VirtualMachine, report: EngineReport | undefined): VirtualMachine {
  const { engine: _, startedAt: previousStart, ...status } = vm.status
  const startedAt = report?.startedAt ?? previousStart
  return {
    ...vm,
    status: {
      ...status,
      interfaces: withGuestAddresses(status.interfaces, report),
      ...(startedAt !== undefined && { startedAt }),
      ...(report && { engine: report }),
    },
  }
}

/**
 * Returns the VM with its node and reserved capacity adjusted to the engine's latest report, which
 * `reported` already contains. Also ends a migration that the report shows to be over.
 */
function reconcilePlacement(
  draft: Draft,
  reported: VirtualMachine,
  previousReport: EngineReport | undefined,
): VirtualMachine {
  const { stamp, state } = draft
  const { engine } = reported.status

  // Handle a halted or deleted VM whose guest has stopped.
  const isDeletedAndGone = !engine && reported.meta.deletionRequestedAt !== undefined
  const needsNode = needsPlacement(reported.spec) && !isDeletedAndGone
  if (!needsNode && !isActiveOnNode(reported)) return withGuestStopped(draft, reported)

  const vm = applyMigrationReport(draft, reported, previousReport)
  const { node } = vm.status

  // Empty unless the guest is running. An empty name never counts as an online node.
  const reportedNode = engine?.phase === 'Running' ? engine.node : ''

  // If the guest runs on another online node than the assigned one, the record follows the guest.
  if (reportedNode !== node && isOnline(state, reportedNode)) {
    return adoptReportedNode(state, vm, reportedNode, stamp.now)
  }

  // A resized VM reserves enough for its old size too, until the guest of that size has ended.
  const hasPreviousGuestEnded =
    !isActiveOnNode(vm) || engine?.startedAt !== previousReport?.startedAt

  return hasPreviousGuestEnded
    ? withSpecReservation(state, vm, stamp.now)
    : withDerivedStatus(state, vm, stamp.now)
}

/**
 * Updates a halted or deleted VM whose guest has stopped: fails any running migration, and releases
 * the VM's node. A VM that an operation such as a rollback has halted keeps its node.
 */
function withGuestStopped(draft: Draft, vm: VirtualMachine): VirtualMachine {
  const { stamp, state } = draft
  const isHaltedByOperation = interruptedPower(vm) !== undefined
  const stopped = endMigration(draft, vm, 'Failed', 'it has stopped')

  return isHaltedByOperation
    ? withDerivedStatus(state, stopped, stamp.now)
    : withoutPlacement(state, stopped, stamp.now)
}

/**
 * Assigns the VM to the node on which its engine reports it, although the scheduler did not choose
 * that node. The guest already runs there, so capacity is reserved even if the VM does not fit.
 */
function adoptReportedNode(
  state: StateView,
  vm: VirtualMachine,
  node: string,
  now: number,
): VirtualMachine {
  const placement = tryPlaceVmOnNode(state, vm, node)
  if (placement) return withPlacement(state, vm, placement, now)

  const reserved = reservationFromSpec(state, vm)
  return withPlacement(state, vm, { node, reserved, standbyNode: '' }, now)
}

/** Emits an event for each change that a report caused: a halt, move, crash, start or failure. */
function emitStatusEvents(draft: Draft, before: VirtualMachine, after: VirtualMachine): void {
  const subject = `vm/${after.meta.name}`
  const { engine, node, phase } = after.status
  const from = before.status.node
  const wasPlaced = from !== ''
  const isPlaced = node !== ''
  if (wasPlaced && !isPlaced) emitHaltedEvent(draft, subject, from)

  if (wasPlaced && isPlaced && node !== from) {
    draft.event('Normal', 'VirtualMachineMoved', subject, `from ${from} to ${node}`)
  }

  // A crash that leaves the VM Failed is reported below, as VirtualMachineFailed.
  if (phase !== 'Failed' && hasCrashed(after) && !hasCrashed(before)) {
    draft.event('Warning', 'VirtualMachineCrashed', subject, engine!.message)
  }

  if (phase === before.status.phase || !engine) return

  // The end of a migration does not count as a start.
  if (phase === 'Running' && before.status.phase !== 'Migrating') {
    draft.event('Normal', 'VirtualMachineRunning', subject, `on ${node}`)
  }

  if (phase === 'Failed') {
    draft.event('Warning', 'VirtualMachineFailed', subject, engine.message || 'the guest shut down')
  }
}

function hasCrashed({ status }: VirtualMachine): boolean {
  return status.engine?.message.startsWith('crashed') ?? false
}
