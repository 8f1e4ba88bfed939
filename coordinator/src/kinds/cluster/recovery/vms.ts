/** Records where each VM is found after a cluster restore, and decides when it may start again. */
import {
  awaitedNodes,
  createDraft,
  type Draft,
  nodeOfUnmanaged,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isActiveOnNode, needsPlacement } from '../../vms/vm/phase.ts'
import { withDerivedStatus, withoutPlacement } from '../../vms/vm/place.ts'
import { statusForRunPolicy } from '../../vms/vm/power.ts'
import { relocateVmRecord, withFoundAddresses } from './adopt.ts'
import type { FoundVm } from './found.ts'
import { recordOnNode } from './nodes.ts'
import { addUnmanaged } from './unmanaged.ts'

/** Records a VM that a node reports after a restore. */
export function decideRecoverVm(
  state: StateView,
  { found, node, stamp }: CommandOf<'RecoverVm'>,
): Decision {
  const draft = createDraft(state, stamp)
  recoverVm(draft, node, found)
  return draft.decision({ name: found.name })
}

/**
 * Reconciles a VM that a node reports after a cluster restore with the VM's restored record. If the
 * two cannot be matched, the guest is left running and recorded as unmanaged. `found.claim` says
 * whether the VM is running on the node, only assigned to it, or migrating or stopping (InTransit).
 */
export function recoverVm(draft: Draft, node: string, found: FoundVm): void {
  const { claim: guestState, name, uid } = found
  const vm = draft.get('virtualMachine', name)
  if (vm?.meta.uid !== uid) return addUnmanaged(draft, node, found, 'it is not in the backup')
  if (vm.status.node === node) return putFoundVm(draft, vm, found)

  // The record does not have the VM on this node. Move the record here if no node has confirmed
  // running the VM yet, or if the VM runs here and the record has no node at all.
  const isLocationUnconfirmed = vm.recovery !== undefined
  const isPlaced = vm.status.node !== ''
  const mayRelocate = isLocationUnconfirmed || (!isPlaced && guestState === 'Running')
  if (mayRelocate && guestState !== 'InTransit') {
    return relocateOrLeaveUnmanaged(draft, vm, node, found)
  }

  // The destination of a recorded migration is expected to have the VM too.
  if (vm.status.targetNode === node) return

  if (guestState === 'Running') {
    return addUnmanaged(draft, node, found, `it is also on ${vm.status.node}`)
  }

  // The node only has a leftover of the VM, as after a cancelled migration, so order its removal.
  // If a migrating guest still arrives, the node reports it, and it is recovered then.
  recordOnNode(draft, { kind: 'machine', name, node, uid, isLeaving: true })
}

/**
 * Moves a restored VM record to the node on which its guest was found. If the recorded volumes are
 * not usable there, marks the VM as Missing and records the guest as unmanaged instead.
 */
function relocateOrLeaveUnmanaged(draft: Draft, vm: VmRecord, node: string, found: FoundVm): void {
  const moved = relocateVmRecord(draft, vm, node, found)
  if (moved) return putFoundVm(draft, moved, found)

  draft.put('virtualMachine', found.name, { ...vm, recovery: 'Missing' })
  addUnmanaged(draft, node, found, 'the backup has its volumes on other nodes')
}

/**
 * Stores a restored VM record, updated with the addresses, start count and power state that its
 * node reports. If the guest has other devices than the record, `foundGuest` is set to prevent
 * hotplug.
 */
function putFoundVm(draft: Draft, before: VmRecord, found: FoundVm): void {
  const { claim: guestState, starts } = found
  const { recovery, ...vm } = withFoundAddresses(draft.state, before, found)
  const isRunning = guestState === 'Running'
  const status = {
    ...vm.status,
    ...(starts > (vm.status.starts ?? 0) && { starts }),
    ...(isRunning && vm.spec.runPolicy === 'Manual' && { poweredOn: true }),
  }

  // The `recovery` mark prevents the VM from starting, and stays unless the guest is running.
  const keepsRecoveryMark = recovery && !isRunning

  // A guest that is migrating or stopping (InTransit) may be leaving, so it counts as Missing.
  const recoveryState = guestState === 'InTransit' ? 'Missing' : 'Unconfirmed'
  draft.put('virtualMachine', vm.meta.name, {
    ...vm,
    status,
    ...(found.hasOtherDevices && { foundGuest: {} }),
    ...(keepsRecoveryMark && { recovery: recoveryState }),
  })
}

/**
 * After a cluster restore, marks a VM as Missing because its recorded node does not report it. Does
 * nothing if the VM's recovery has ended, or its record has moved to another node.
 */
export function decideMarkVmMissing(
  state: StateView,
  { name, node, stamp }: CommandOf<'MarkVmMissing'>,
): Decision {
  const draft = createDraft(state, stamp)
  const vm = draft.get('virtualMachine', name)
  if (vm?.recovery && vm.status.node === node) {
    draft.put('virtualMachine', name, { ...vm, recovery: 'Missing' })
  }

  return draft.decision({ name })
}

/**
 * Ends a VM's recovery once all nodes have reported after a cluster restore, so that the VM may
 * start again. A VM that no node has is halted instead: it was stopped or deleted after the backup,
 * or runs on a node that the backup does not know.
 */
export function decideReleaseVm(
  state: StateView,
  { name, stamp }: CommandOf<'ReleaseVm'>,
): Decision {
  const draft = createDraft(state, stamp)
  const vmInRecovery = draft.get('virtualMachine', name)
  if (!vmInRecovery?.recovery || awaitedNodes(state.nodes).length > 0) {
    return draft.decision({ name })
  }

  // The `recovery` mark prevents the VM from starting.
  const { recovery, ...vmWithoutMark } = vmInRecovery
  const unmanagedOn = nodeOfUnmanaged(state.nodes, vmInRecovery.meta.uid)?.meta.name
  const isMeantToRun = needsPlacement(vmInRecovery.spec)
  const isMissing = recovery !== 'Unconfirmed'

  if (unmanagedOn) {
    // The guest runs outside the coordinator's control. Keep the mark, so that it cannot run twice.
    if (isMeantToRun) haltMissingVm(draft, vmInRecovery, unmanagedOn)
  } else if (isMissing && isMeantToRun) {
    haltMissingVm(draft, vmWithoutMark, unmanagedOn)
  } else {
    draft.put('virtualMachine', name, vmWithoutMark)
  }

  return draft.decision({ name })
}

/**
 * Sets the run policy to Halted for a VM that was not found on its node after a cluster restore,
 * and emits a warning. `unmanagedOn` is the node, if any, on which the guest runs outside the
 * coordinator's control.
 */
function haltMissingVm(draft: Draft, vm: VmRecord, unmanagedOn: string | undefined): void {
  const { stamp, state } = draft
  const { engine, targetNode } = vm.status

  // While the record still shows a running or migrating guest, wait for the node to correct it.
  if (engine?.phase === 'Running' || engine?.phase === 'Migrating' || targetNode !== '') return

  const spec = { ...vm.spec, runPolicy: 'Halted' as const }
  const meta = { ...vm.meta, generation: vm.meta.generation + 1 }
  const halted = { ...vm, meta, spec, status: statusForRunPolicy(vm, spec) }

  // The VM keeps its placement while it is still active on its node, and loses it otherwise.
  const updateStatus = isActiveOnNode(vm) ? withDerivedStatus : withoutPlacement
  draft.put('virtualMachine', meta.name, updateStatus(state, halted, stamp.now))

  const message = unmanagedOn
    ? `not started: it runs unmanaged on ${unmanagedOn}`
    : `no node has it after the restore; if it runs nowhere else: keelson vm start ${meta.name}`

  draft.event('Warning', 'VirtualMachineMissing', `vm/${meta.name}`, message)
}
