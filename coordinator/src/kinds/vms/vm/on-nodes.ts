/** Sends libvirt VMs to the agents of their nodes, and records the agents' status reports. */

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
import { shouldGuestRun, vmSpec } from './desired-item.ts'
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
import { isOnNode, needsPlacement } from './phase.ts'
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
        ...vmSpec(state, vm, node),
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
  observed,
  removed(draft, { name, node }) {
    const vm = draft.get('virtualMachine', name)
    for (const { volume } of vm?.status.disks ?? []) {
      const users = [...draft.state.nodeIndex.vmsOf(volume)]
      const isStillUsed = users.some(
        (other) =>
          other !== name &&
          draft.get('hostItem', assignmentRecordId(node, { kind: 'machine', name: other })),
      )
      if (!isStillUsed) releaseVolume(draft, volume, node, 'VmLeft')
    }

    if (!vm || (vm.status.node !== node && vm.status.node !== '')) return

    recordEngineReport(draft, name, undefined)
  },
}

function nodesOf(state: StateView, name: string): readonly string[] {
  const vm = state.virtualMachines.get(name)
  if (!vm || vm.meta.deletionRequestedAt !== undefined) return []

  const { node } = vm.status
  if (node === '' || !isRunByAgent(state, vm)) return []

  const target = liveMigrationTarget(state, vm)
  if (target) return [node, target]
  return isWithheld(state, vm) || hasStoppedForOperation(state, vm) ? [] : [node]
}

/** The node reports Stopping again while it removes the domain, which must not bring it back. */
function hasStoppedForOperation(state: StateView, vm: VmRecord): boolean {
  if (needsPlacement(vm.spec) || !interruptedPower(vm)) return false

  const id = assignmentRecordId(vm.status.node, { kind: 'machine', name: vm.meta.name })
  return !isOnNode(vm) || state.table('hostItem').get(id)?.isLeaving === true
}

function observed(draft: Draft, assignment: AssignmentRecord, report: Report<'machine'>): void {
  const { name, node } = assignment
  const { addresses = [], gaveUp, generation, relayReason, startedAt, state } = report.status
  recordFailoverRevision(draft, assignment, report.status.failoverRevision)
  if (report.status.diskCopy) recordCopyStatus(draft, node, report.status.diskCopy)

  // The report of a failed migration can be repeated after the next one has begun.
  if (relayReason !== undefined && gaveUp === undefined) recordRelay(draft, name, relayReason)

  const since = startedAt === undefined ? {} : { startedAt }
  const arrived = migrationArrivalNode(draft, assignment, report)
  if (arrived !== undefined) {
    return recordEngineReport(draft, name, {
      name: LIBVIRT,
      phase: 'Running',
      node: arrived,
      message: '',
      addresses: [],
      ...since,
    })
  }

  const target = draft.get('virtualMachine', name)?.status.targetNode
  recordMigrationFailure(draft, assignment, report)
  if (target) recordCpuRefusal(draft, name, target, report.message)

  // A node that comes back can report a VM that runs elsewhere by now.
  if (draft.get('virtualMachine', name)?.status.node !== node) return

  // The source's report of the finished migration has overtaken this one.
  if (state === 'Arriving') return

  recordLayout(draft, name, report.status)
  recordGuestCpu(draft, name, report)

  const phase = state ?? (report.phase === 'Failed' ? 'Failed' : 'Starting')
  recordEngineReport(draft, name, {
    name: LIBVIRT,
    phase,
    node: phase === 'Stopped' || phase === 'Failed' ? '' : node,
    message: report.message,
    addresses,
    ...since,
    ...(generation !== undefined && { observedGeneration: generation }),
  })
}

/** Volumes that a node has to be given before a VM can run there. */
export function volumesToAttach(
  state: StateView,
  { isLeaving, kind, name, node }: AssignmentRecord,
): readonly string[] {
  const vm = kind === 'machine' && !isLeaving ? state.virtualMachines.get(name) : undefined
  if (!vm || vm.status.node !== node || !shouldGuestRun(vm)) return []
  return unattachedVolumes(state, vm)
}
