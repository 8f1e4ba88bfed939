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
import { isOnNode, needsPlacement } from '../../vms/vm/phase.ts'
import { withDerivedStatus, withoutPlacement } from '../../vms/vm/place.ts'
import { withPower } from '../../vms/vm/power.ts'
import { moveRecord, withFoundAddresses } from './adopt.ts'
import type { FoundVm } from './found.ts'
import { recordOnNode } from './nodes.ts'
import { addUnmanaged } from './unmanaged.ts'

/** Records a VM that a node has. */
export function decideRecoverVm(
  state: StateView,
  { found, node, stamp }: CommandOf<'RecoverVm'>,
): Decision {
  const draft = createDraft(state, stamp)
  recoverVm(draft, node, found)
  return draft.decision({ name: found.name })
}

/** The same, within another decision. */
export function recoverVm(draft: Draft, node: string, found: FoundVm): void {
  const { claim, name, uid } = found
  const vm = draft.get('virtualMachine', name)
  if (vm?.meta.uid !== uid) return addUnmanaged(draft, node, found, 'it is not in the backup')
  if (vm.status.node === node) return putFound(draft, vm, found)

  const isOpen = vm.recovery !== undefined || (vm.status.node === '' && claim === 'Running')
  if (isOpen && claim !== 'InTransit') {
    const moved = moveRecord(draft, vm, node, found)
    if (moved) return putFound(draft, moved, found)

    draft.put('virtualMachine', name, { ...vm, recovery: 'Missing' })
    return addUnmanaged(draft, node, found, 'the backup has its volumes on other nodes')
  }

  if (vm.status.targetNode === node) return

  if (claim === 'Running') {
    return addUnmanaged(draft, node, found, `it is also on ${vm.status.node}`)
  }

  // As after a cancelled migration: a guest that arrives all the same is reported, and then found.
  recordOnNode(draft, { kind: 'machine', name, node, uid, isLeaving: true })
}

function putFound(draft: Draft, before: VmRecord, found: FoundVm): void {
  const { claim, starts } = found
  const { recovery, ...vm } = withFoundAddresses(draft.state, before, found)
  const isRunning = claim === 'Running'
  const status = {
    ...vm.status,
    ...(starts > (vm.status.starts ?? 0) && { starts }),
    ...(isRunning && vm.spec.runPolicy === 'Manual' && { poweredOn: true }),
  }

  const held = claim === 'InTransit' ? 'Missing' : 'Unconfirmed'
  draft.put('virtualMachine', vm.meta.name, {
    ...vm,
    status,
    ...(found.hasOtherDevices && { foundGuest: {} }),
    ...(recovery && !isRunning && { recovery: held }),
  })
}

/** Notes that a node no longer has a VM that the records have there. */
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
 * Lets a VM start again. One that no node has is stopped instead: it was stopped or deleted after
 * the backup, or runs on a node that the backup does not know.
 */
export function decideReleaseVm(
  state: StateView,
  { name, stamp }: CommandOf<'ReleaseVm'>,
): Decision {
  const draft = createDraft(state, stamp)
  const held = draft.get('virtualMachine', name)
  if (!held?.recovery || awaitedNodes(state.nodes).length > 0) return draft.decision({ name })

  const { recovery, ...released } = held
  const elsewhere = nodeOfUnmanaged(state.nodes, held.meta.uid)?.meta.name
  const mayStart = recovery === 'Unconfirmed' && !elsewhere
  if (!mayStart && needsPlacement(held.spec)) halt(draft, elsewhere ? held : released, elsewhere)
  else if (!elsewhere) draft.put('virtualMachine', name, released)
  return draft.decision({ name })
}

function halt(draft: Draft, vm: VmRecord, elsewhere: string | undefined): void {
  const { stamp, state } = draft
  const { engine, targetNode } = vm.status
  // Its node has yet to confirm that the guest is not there.
  if (engine?.phase === 'Running' || engine?.phase === 'Migrating' || targetNode !== '') return

  const spec = { ...vm.spec, runPolicy: 'Halted' as const }
  const meta = { ...vm.meta, generation: vm.meta.generation + 1 }
  const halted = { ...vm, meta, spec, status: withPower(vm, spec) }
  const settle = isOnNode(vm) ? withDerivedStatus : withoutPlacement
  draft.put('virtualMachine', meta.name, settle(state, halted, stamp.now))

  const message = elsewhere
    ? `not started: it runs unmanaged on ${elsewhere}`
    : `no node has it after the restore; if it runs nowhere else: keelson vm start ${meta.name}`

  draft.event('Warning', 'VirtualMachineMissing', `vm/${meta.name}`, message)
}
