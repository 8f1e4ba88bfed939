/**
 * Tracks guests that are found after a cluster restore but missing from the restored state:
 * reserves their addresses, and deletes them on request.
 */
import {
  createDraft,
  type Draft,
  type NodeRecord,
  nodeOfUnmanaged,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'
import type { FoundVm } from './found.ts'
import { recordOnNode } from './nodes.ts'

/**
 * Records a guest that was found on a node after a cluster restore, but does not match the restored
 * records. Such an unmanaged guest keeps running, and its IP addresses are reserved.
 */
export function addUnmanaged(draft: Draft, nodeName: string, vm: FoundVm, why: string): void {
  const node = draft.get('node', nodeName)!
  const ports = vm.ports.map(({ addresses, network }) => ({ addresses, network }))
  const unmanagedVms = [...unmanagedVmsExcept(node, vm.uid), { uid: vm.uid, name: vm.name, ports }]
  draft.put('node', nodeName, { ...node, unmanagedVms })

  const message = `VM ${vm.name || vm.uid} is left running: ${why}`
  draft.event('Warning', 'VirtualMachineUnmanaged', `node/${nodeName}`, message)
}

/** Forgets an unmanaged guest once its node has removed it, which frees its reserved addresses. */
export function removeUnmanaged(draft: Draft, nodeName: string, uid: string): void {
  const node = draft.get('node', nodeName)
  if (node?.unmanagedVms?.some((vm) => vm.uid === uid)) {
    draft.put('node', nodeName, { ...node, unmanagedVms: unmanagedVmsExcept(node, uid) })
  }
}

function unmanagedVmsExcept({ unmanagedVms = [] }: NodeRecord, uid: string): typeof unmanagedVms {
  return unmanagedVms.filter((vm) => vm.uid !== uid)
}

/** Orders the node to shut an unmanaged guest down and undefine it. The guest's volumes stay. */
export function decideDeleteUnmanagedVm(
  state: StateView,
  { stamp, uid }: CommandOf<'DeleteUnmanagedVm'>,
): Decision {
  const node = requireFound(nodeOfUnmanaged(state.nodes, uid), 'unmanaged VM', uid).meta.name
  const draft = createDraft(state, stamp)

  // An assignment record with `isLeaving` tells the node to remove the VM.
  recordOnNode(draft, { kind: 'machine', name: uid, node, uid, isLeaving: true })
  draft.event('Normal', 'VirtualMachineDeleting', `node/${node}`, `unmanaged VM ${uid}`)
  return draft.decision({ name: uid })
}
