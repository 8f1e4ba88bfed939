/**
 * Coordinates libvirt live migration: the source node sends the guest and the target receives it.
 * Neither restarts the VM meanwhile. Afterwards no node starts it until all others have released it
 * or are confirmed off.
 */

import type { VirtualMachine } from '@keelson/shared/model'
import type { ItemSpec } from '@keelson/shared/node-items'
import {
  createGrouping,
  type Draft,
  isReplicated,
  type StateView,
  tunnelAddressOf,
} from '../../../state/index.ts'
import { type AssignmentRecord, assignmentRecordId } from '../../common/assignment.ts'
import { currentOffConfirmation, isOnline } from '../../common/lookup.ts'
import type { Report } from '../../common/on-nodes.ts'
import { mayHoldVm } from '../../common/possible-guests.ts'
import { liveMigrationTarget } from './migratability.ts'
import { endMigration } from './migration.ts'

/**
 * The fields of the VM's desired state on `node` that give the node its role in a migration or
 * failover: it receives the guest (Arrives), sends it (Leaves), or waits for another node (Waits).
 * Undefined if the node has no such role.
 */
export function migrationOverrides(
  state: StateView,
  vm: VirtualMachine,
  node: string,
): Partial<ItemSpec<'machine'>> | undefined {
  const { name } = vm.meta
  const { node: source, startedAt } = vm.status
  const target = liveMigrationTarget(state, vm)

  const endpointOf = (nodeName: string) => {
    const record = state.nodes.get(nodeName)
    return { node: nodeName, uid: record?.meta.uid ?? '', address: tunnelAddressOf(record) }
  }

  // No live migration is running, but the VM must not start while another node may still run it.
  if (target === undefined) {
    const holder = holderOf(state, { name, node })
    return holder === undefined ? undefined : { move: { role: 'Waits', peer: { node: holder } } }
  }

  if (node === target) {
    const { address } = endpointOf(target)
    const until = dualPrimaryExpiry(state, vm, target)
    return {
      isRunning: false,
      move: { role: 'Arrives', peer: endpointOf(source), address, startedAt, until },
    }
  }

  // This node is the source. It sends the guest only once the target is recorded as possibly
  // running the VM. Otherwise an interrupted migration could end with a guest on both nodes.
  if (holderOf(state, { name, node }) !== target) {
    return { isRunning: true, move: { role: 'Waits', peer: { node: target } } }
  }

  const migrationId = state.runningOperation('VirtualMachineMove', `vm/${name}`)?.meta.name ?? ''
  return { isRunning: true, move: { role: 'Leaves', peer: endpointOf(target), id: migrationId } }
}

/**
 * The earliest time at which one of the VM's dual-primary attachments on the migration target
 * `node` expires, unless it is extended. Undefined if there is no such attachment.
 */
function dualPrimaryExpiry(
  { volumes }: StateView,
  { status }: VirtualMachine,
  node: string,
): number | undefined {
  const expiryTimes = status.disks.flatMap(({ volume }) => {
    const attachments = volumes.get(volume)?.status.attachments ?? []
    return attachments.find((attachment) => attachment.node === node)?.expiresAt ?? []
  })

  return expiryTimes.length === 0 ? undefined : Math.min(...expiryTimes)
}

/**
 * Another node that may still run the VM `name`, so that `node` must not start it yet. Undefined if
 * `node` has no node to wait for.
 */
function holderOf(
  state: StateView,
  { name, node }: Pick<AssignmentRecord, 'name' | 'node'>,
): string | undefined {
  const id = assignmentRecordId(node, { kind: 'machine', name })
  const assignment = state.table('hostItem').get(id)
  if (assignment?.heldBy === undefined) return undefined

  const { heldBy: recordedNode } = assignment
  if (mayHoldVm(state, name, recordedNode)) return recordedNode

  // The recorded node has removed the VM or is fenced, but a third node may still have the VM.
  return findHolder(state, assignment)
}

/** The first node, other than the assignment's own node, that may still run the VM. */
function findHolder(state: StateView, { name, node }: AssignmentRecord): string | undefined {
  return state.nodes.sortedIds().find((other) => other !== node && mayHoldVm(state, name, other))
}

/**
 * For the VM's desired state on `node`: the time and delay of its latest automatic failover
 * ("takeover") away from another node that does not know of it yet, and may start the VM again.
 */
export function takeoverOf(
  state: StateView,
  name: string,
  node: string,
): ItemSpec<'machine'>['takeover'] {
  // A failover is recorded in the old node's assignment, which is deleted when that node confirms
  // the VM's removal. A node that is confirmed to be powered off cannot start the VM either.
  const unconfirmedFailovers = takeoversByVm(state.table('hostItem'), name).filter(
    (assignment) =>
      assignment.node !== node && !currentOffConfirmation(state.nodes.get(assignment.node)),
  )

  const newestFirst = unconfirmedFailovers
    .map(({ takeover }) => takeover!)
    .sort((a, b) => b.at - a.at)

  return newestFirst[0]
}

const takeoversByVm = createGrouping(({ name, takeover }: AssignmentRecord) =>
  takeover ? name : '',
)

/**
 * When a VM is assigned to a node, records in `heldBy` which other node may also run the VM, so
 * that this node does not start a second guest.
 */
export function recordPreviousHolder(draft: Draft, { kind, name, node }: AssignmentRecord): void {
  const { state } = draft
  const vm = draft.get('virtualMachine', name)
  const id = assignmentRecordId(node, { kind, name })
  const assignment = draft.get('hostItem', id)
  if (!vm || !assignment) return

  // This node has the VM again, so drop the marks left by an earlier failover away from it.
  // `takeover` is only ever set together with `isOutvoted`, so one test covers both.
  const { heldBy: previousHolder, isOutvoted: wasOutvoted, takeover: _, ...unmarked } = assignment
  const target = liveMigrationTarget(state, vm)

  // The source of a live migration records the target, to which it is about to send the guest.
  const isMigrationSource = target !== undefined && target !== node
  const heldBy = isMigrationSource ? target : findHolder(state, assignment)
  if (heldBy !== previousHolder || wasOutvoted) {
    draft.put('hostItem', id, { ...unmarked, ...(heldBy && { heldBy }) })
  }
}

/**
 * The node on which the guest has arrived, if this report from `node` shows that a live migration
 * has completed; otherwise undefined. Either the source or the target can report the arrival.
 */
export function migrationArrivalNode(
  draft: Draft,
  { name, node }: AssignmentRecord,
  report: Report<'machine'>,
): string | undefined {
  const vm = draft.get('virtualMachine', name)
  const { movedTo, state: guestState } = report.status
  if (!vm) return undefined

  const { node: source, targetNode } = vm.status
  const isReportFromSource = source === node
  if (isReportFromSource) {
    // The source names the node that it sent the guest to. That node must still have the VM, and
    // must not be fenced.
    const hasArrived =
      movedTo !== undefined && movedTo !== node && mayHoldVm(draft.state, name, movedTo)

    return hasArrived ? movedTo : undefined
  }

  // A node that returns from an outage may report a stale guest. So a running guest counts only on
  // the current target, or on the node to which a source that is now offline may have sent it.
  const isCurrentTarget = targetNode === node
  const isTargetOfOfflineSource =
    holderOf(draft.state, { name, node: source }) === node && !isOnline(draft.state, source)

  return guestState === 'Running' && (isCurrentTarget || isTargetOfOfflineSource) ? node : undefined
}

/**
 * Fails the running migration if its source node has given up. The report is matched by operation
 * ID, because two migrations can fail with the same message.
 */
export function recordMigrationFailure(
  draft: Draft,
  { name, node }: AssignmentRecord,
  { message, status }: Report<'machine'>,
): void {
  const vm = draft.get('virtualMachine', name)
  const operation = draft.state.runningOperation('VirtualMachineMove', `vm/${name}`)
  const { gaveUp: failedMigrationId } = status
  if (vm?.status.node !== node || !operation || operation.meta.name !== failedMigrationId) return

  draft.put('virtualMachine', name, endMigration(draft, vm, 'Failed', message))
}

/** The VMs whose node is waiting for another node, which may still run them, to remove them. */
export function vmsAwaitingRelease(state: StateView): readonly string[] {
  const assignments = [...state.table('hostItem').values()]
  return assignments.flatMap(({ heldBy, name }) => (heldBy === undefined ? [] : name))
}

/** How long a dual-primary attachment lasts unless it is renewed. */
export const DUAL_PRIMARY_MS = 600_000

/**
 * If the assignment's node is the target of a VM's live migration, the volumes to attach there in
 * dual-primary mode. Such an attachment expires, so its volume is listed again for renewal when
 * half of its lifetime has passed.
 */
export function volumesNeedingDualPrimary(
  state: StateView,
  { isLeaving, kind, name, node }: AssignmentRecord,
  now: number,
): readonly string[] {
  const isAssignedVm = kind === 'machine' && !isLeaving
  const vm = isAssignedVm ? state.virtualMachines.get(name) : undefined
  if (!vm || liveMigrationTarget(state, vm) !== node) return []

  return vm.status.disks.flatMap(({ volume }) => {
    const record = state.volumes.get(volume)
    if (!record || !isReplicated(record)) return []

    const targetAttachment = record.status.attachments?.find(
      (attachment) => attachment.node === node,
    )
    if (!targetAttachment) return [volume]

    const expiresAt = targetAttachment.expiresAt ?? Number.POSITIVE_INFINITY
    const isFresh = expiresAt > now + DUAL_PRIMARY_MS / 2
    return isFresh ? [] : [volume]
  })
}
