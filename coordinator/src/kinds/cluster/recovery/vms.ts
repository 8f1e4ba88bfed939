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

/** Reconciles a VM found on a node with its restored record, or records the VM as unmanaged. */
export function recoverVm(draft: Draft, node: string, found: FoundVm): void {
  const { claim, name, uid } = found
  const vm = draft.get('virtualMachine', name)
  if (vm?.meta.uid !== uid) return addUnmanaged(draft, node, found, 'it is not in the backup')
  if (vm.status.node === node) return putFoundVm(draft, vm, found)

  const mayRelocate = vm.recovery !== undefined || (vm.status.node === '' && claim === 'Running')
  if (mayRelocate && claim !== 'InTransit') {
    const moved = relocateVmRecord(draft, vm, node, found)
    if (moved) return putFoundVm(draft, moved, found)

    draft.put('virtualMachine', name, { ...vm, recovery: 'Missing' })
    return addUnmanaged(draft, node, found, 'the backup has its volumes on other nodes')
  }

  if (vm.status.targetNode === node) return

  if (claim === 'Running') {
    return addUnmanaged(draft, node, found, `it is also on ${vm.status.node}`)
  }

  // Removes the VM from the node, as after a cancelled migration. If a guest arrives anyway, the
  // node reports it, and it is recovered then.
  recordOnNode(draft, { kind: 'machine', name, node, uid, isLeaving: true })
}

function putFoundVm(draft: Draft, before: VmRecord, found: FoundVm): void {
  const { claim, starts } = found
  const { recovery, ...vm } = withFoundAddresses(draft.state, before, found)
  const isRunning = claim === 'Running'
  const status = {
    ...vm.status,
    ...(starts > (vm.status.starts ?? 0) && { starts }),
    ...(isRunning && vm.spec.runPolicy === 'Manual' && { poweredOn: true }),
  }

  const recoveryState = claim === 'InTransit' ? 'Missing' : 'Unconfirmed'
  draft.put('virtualMachine', vm.meta.name, {
    ...vm,
    status,
    ...(found.hasOtherDevices && { foundGuest: {} }),
    ...(recovery && !isRunning && { recovery: recoveryState }),
  })
}

/** Marks a VM as missing from the node on which the restored records place it. */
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
 * Lets a VM start again once all nodes have reported. A VM that no node has is halted instead: it
 * was stopped or deleted after the backup, or runs on a node that the backup does not know.
 */
export function decideReleaseVm(
  state: StateView,
  { name, stamp }: CommandOf<'ReleaseVm'>,
): Decision {
  const draft = createDraft(state, stamp)
  const held = draft.get('virtualMachine', name)
  if (!held?.recovery || awaitedNodes(state.nodes).length > 0) return draft.decision({ name })

  const { recovery, ...released } = held
  const unmanagedOn = nodeOfUnmanaged(state.nodes, held.meta.uid)?.meta.name
  const mayStart = recovery === 'Unconfirmed' && !unmanagedOn
  if (!mayStart && needsPlacement(held.spec)) {
    haltMissingVm(draft, unmanagedOn ? held : released, unmanagedOn)
  } else if (!unmanagedOn) {
    draft.put('virtualMachine', name, released)
  }

  return draft.decision({ name })
}

function haltMissingVm(draft: Draft, vm: VmRecord, unmanagedOn: string | undefined): void {
  const { stamp, state } = draft
  const { engine, targetNode } = vm.status
  // The VM's node has yet to confirm that the guest is not running there.
  if (engine?.phase === 'Running' || engine?.phase === 'Migrating' || targetNode !== '') return

  const spec = { ...vm.spec, runPolicy: 'Halted' as const }
  const meta = { ...vm.meta, generation: vm.meta.generation + 1 }
  const halted = { ...vm, meta, spec, status: statusForRunPolicy(vm, spec) }
  const updateStatus = isActiveOnNode(vm) ? withDerivedStatus : withoutPlacement
  draft.put('virtualMachine', meta.name, updateStatus(state, halted, stamp.now))

  const message = unmanagedOn
    ? `not started: it runs unmanaged on ${unmanagedOn}`
    : `no node has it after the restore; if it runs nowhere else: keelson vm start ${meta.name}`

  draft.event('Warning', 'VirtualMachineMissing', `vm/${meta.name}`, message)
}
