/** Sends libvirt VMs to the agents of their nodes, and records the agents' status reports. */

import type { VirtualMachinePhase } from '@keelson/shared/model'
import type { ItemPart } from '@keelson/shared/node-items'
import {
  type Draft,
  interruptedPower,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import type { Report, TrackedOnNodes } from '../../common/on-nodes.ts'
import { isWithheld } from '../../common/vm-holds.ts'
import { diskCopyOrderOf, recordCopyStatus } from '../../storage/migration/on-nodes.ts'
import { releaseVolume } from '../../storage/volume/deferred-detach.ts'
import { isRunByAgent } from './agent-engine.ts'
import { unattachedVolumes } from './attach-refusal.ts'
import { desiredVmSpec, shouldGuestRun } from './desired-item.ts'
import { recordFailoverRevision } from './failover-delay.ts'
import { recordCpuRefusal, recordGuestCpu } from './guest-cpu.ts'
import { recordLayout } from './layout.ts'
import { LIBVIRT } from './libvirt.ts'
import {
  migrationArrivalNode,
  migrationOverrides,
  recordMigrationFailure,
  recordPreviousHolder,
  takeoverOf,
  vmsAwaitingRelease,
} from './live-migration.ts'
import { liveMigrationTarget } from './migratability.ts'
import { recordRelay } from './migration-relay.ts'
import { isActiveOnNode, needsPlacement } from './phase.ts'
import { recordEngineReport } from './report.ts'
import { removalStopSeconds } from './stop-grace.ts'
import { withheldVms } from './suspension.ts'

/** A VM is on its node, and on the target too during a live migration. */
export const onNodes: TrackedOnNodes<'machine'> = {
  item: 'machine',
  table: 'virtualMachine',
  dependsOn: ['class', 'cluster'],
  nodesOf,
  waiting: (state) => [...vmsAwaitingRelease(state), ...withheldVms(state)],
  desired(state, name, node) {
    // The assignment can be outdated, if the VM has only just moved.
    if (!nodesOf(state, name).includes(node)) return undefined

    const vm = state.virtualMachines.get(name)!
    return {
      uid: vm.meta.uid,
      spec: {
        ...desiredVmSpec(state, vm, node),
        ...migrationOverrides(state, vm, node),
        takeover: takeoverOf(state, name, node),
        diskCopy: diskCopyOrderOf(state, name, node),
      },
    }
  },
  removal(state, name, removalId): ItemPart<'machine', 'removal'> {
    const vm = state.virtualMachines.get(name)
    const order = removalId === undefined ? {} : { removalId }
    if (!vm) return { ...order, isDeleted: true }

    const maxStopSeconds = removalStopSeconds(vm)
    return {
      ...order,
      ...(vm.meta.deletionRequestedAt !== undefined && { isDeleted: true }),
      ...(maxStopSeconds !== undefined && { maxStopSeconds }),
    }
  },
  assigned(draft, assignment) {
    const { name, node } = assignment
    const vm = draft.get('virtualMachine', name)
    if (vm && !vm.status.engine) {
      // The node may have the VM from now on, so a deletion has to wait for it.
      const phase = shouldGuestRun(vm) ? 'Starting' : 'Stopped'
      recordEngineReport(draft, name, { name: LIBVIRT, phase, node, message: '', addresses: [] })
    }

    recordPreviousHolder(draft, assignment)
  },
  observed: recordAgentReport,
  removed(draft, { name, node }) {
    // The node has removed the VM. Detach its volumes there, unless another VM there uses them.
    const vm = draft.get('virtualMachine', name)
    for (const { volume } of vm?.status.disks ?? []) {
      const vmNames = [...draft.state.nodeIndex.vmsOf(volume)]
      const isStillUsed = vmNames.some(
        (other) =>
          other !== name &&
          draft.get('hostItem', assignmentRecordId(node, { kind: 'machine', name: other })),
      )
      if (!isStillUsed) releaseVolume(draft, volume, node, 'VmLeft')
    }

    // Clear the engine's report, unless the VM has moved on and the report is from its new node.
    if (!vm || (vm.status.node !== node && vm.status.node !== '')) return

    recordEngineReport(draft, name, undefined)
  },
}

/**
 * The nodes whose desired state should contain the VM: its own node, and the target during a live
 * migration. Empty if no agent runs the VM, or if it must leave its node for a deletion, an
 * operation on its disks, or a hold such as a tenant suspension.
 */
function nodesOf(state: StateView, name: string): readonly string[] {
  const vm = state.virtualMachines.get(name)
  if (!vm || vm.meta.deletionRequestedAt !== undefined) return []

  const { node } = vm.status
  if (node === '' || !isRunByAgent(state, vm)) return []

  const target = liveMigrationTarget(state, vm)
  if (target) return [node, target]
  return isWithheld(state, vm) || hasStoppedForOperation(state, vm) ? [] : [node]
}

/**
 * Whether an operation has halted the VM and its guest has stopped. The node reports Stopping again
 * while it removes the domain, which must not put the VM back into its desired state.
 */
function hasStoppedForOperation(state: StateView, vm: VmRecord): boolean {
  if (needsPlacement(vm.spec) || !interruptedPower(vm)) return false

  const id = assignmentRecordId(vm.status.node, { kind: 'machine', name: vm.meta.name })
  return !isActiveOnNode(vm) || state.table('hostItem').get(id)?.isLeaving === true
}

/**
 * Processes an agent's status report for a VM. Migration results can come from the source or the
 * target. The phase, device layout and guest CPU are accepted only from the VM's current node.
 */
function recordAgentReport(
  draft: Draft,
  assignment: AssignmentRecord,
  report: Report<'machine'>,
): void {
  const { name, node } = assignment
  const { gaveUp: failedMigrationId, relayReason, startedAt, state: guestState } = report.status

  recordFailoverRevision(draft, assignment, report.status.failoverRevision)
  if (report.status.diskCopy) recordCopyStatus(draft, node, report.status.diskCopy)

  // `relayReason` says why migration traffic goes through the agents instead of directly. Ignore it
  // for a failed migration, or a repeated report could attribute it to the next migration.
  if (relayReason !== undefined && failedMigrationId === undefined) {
    recordRelay(draft, name, relayReason)
  }

  // If a live migration has completed, record the guest as running on its new node.
  const arrivalNode = migrationArrivalNode(draft, assignment, report)
  if (arrivalNode !== undefined) {
    return recordEngineReport(draft, name, {
      name: LIBVIRT,
      phase: 'Running',
      node: arrivalNode,
      message: '',
      addresses: [],
      ...(startedAt !== undefined && { startedAt }),
    })
  }

  // Read the target first, because recording a failure clears it.
  const target = draft.get('virtualMachine', name)?.status.targetNode
  recordMigrationFailure(draft, assignment, report)
  if (target) recordCpuRefusal(draft, name, target, report.message)

  // A node that comes back can report a VM that runs elsewhere by now.
  if (draft.get('virtualMachine', name)?.status.node !== node) return

  // The target's report is outdated: the source has already reported the finished migration.
  if (guestState === 'Arriving') return

  recordGuestStatus(draft, assignment, report, guestState ?? phaseWithoutGuestState(report))
}

/** The VM's phase if its agent reports no state for the guest. */
function phaseWithoutGuestState(report: Report<'machine'>): VirtualMachinePhase {
  return report.phase === 'Failed' ? 'Failed' : 'Starting'
}

/** Records the device layout, CPU, phase and addresses that the VM's current node reports. */
function recordGuestStatus(
  draft: Draft,
  { name, node }: AssignmentRecord,
  report: Report<'machine'>,
  phase: VirtualMachinePhase,
): void {
  const { addresses = [], generation, startedAt } = report.status
  recordLayout(draft, name, report.status)
  recordGuestCpu(draft, name, report)

  const hasGuestEnded = phase === 'Stopped' || phase === 'Failed'
  recordEngineReport(draft, name, {
    name: LIBVIRT,
    phase,
    node: hasGuestEnded ? '' : node,
    message: report.message,
    addresses,
    ...(startedAt !== undefined && { startedAt }),
    ...(generation !== undefined && { observedGeneration: generation }),
  })
}

/** The volumes that must be attached on the assignment's node for the VM to run there. */
export function volumesToAttach(
  state: StateView,
  { isLeaving, kind, name, node }: AssignmentRecord,
): readonly string[] {
  const vm = kind === 'machine' && !isLeaving ? state.virtualMachines.get(name) : undefined
  if (!vm || vm.status.node !== node) return []

  // The target of a live migration can share only a volume that is attached on the source.
  const needsVolumes = shouldGuestRun(vm) || liveMigrationTarget(state, vm) !== undefined
  return needsVolumes ? unattachedVolumes(state, vm) : []
}
