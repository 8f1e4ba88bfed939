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

/** Leaves the guest alone, and reserves its addresses. */
export function addUnmanaged(draft: Draft, name: string, vm: FoundVm, why: string): void {
  const node = draft.get('node', name)!
  const ports = vm.ports.map(({ addresses, network }) => ({ addresses, network }))
  const unmanagedVms = [...othersOn(node, vm.uid), { uid: vm.uid, name: vm.name, ports }]
  draft.put('node', name, { ...node, unmanagedVms })

  const message = `VM ${vm.name || vm.uid} is left running: ${why}`
  draft.event('Warning', 'VirtualMachineUnmanaged', `node/${name}`, message)
}

/** Frees the addresses of a guest that its node has removed. */
export function removeUnmanaged(draft: Draft, name: string, uid: string): void {
  const node = draft.get('node', name)
  if (node?.unmanagedVms?.some((vm) => vm.uid === uid)) {
    draft.put('node', name, { ...node, unmanagedVms: othersOn(node, uid) })
  }
}

function othersOn({ unmanagedVms = [] }: NodeRecord, uid: string): typeof unmanagedVms {
  return unmanagedVms.filter((vm) => vm.uid !== uid)
}

/** Has the node shut the guest down and undefine it. Its volumes stay. */
export function decideDeleteUnmanagedVm(
  state: StateView,
  { stamp, uid }: CommandOf<'DeleteUnmanagedVm'>,
): Decision {
  const node = requireFound(nodeOfUnmanaged(state.nodes, uid), 'unmanaged VM', uid).meta.name
  const draft = createDraft(state, stamp)
  recordOnNode(draft, { kind: 'machine', name: uid, node, uid, isLeaving: true })
  draft.event('Normal', 'VirtualMachineDeleting', `node/${node}`, `unmanaged VM ${uid}`)
  return draft.decision({ name: uid })
}
