/** Tells whether a node may still have a guest of a libvirt VM. */
import type { StateView } from '../../state/index.ts'
import { assignmentRecordId } from './assignment.ts'
import { currentOffConfirmation } from './lookup.ts'

/**
 * Whether a node may still run the VM: it was sent the VM, has not confirmed its removal, and is
 * not fenced. A node is fenced if it is confirmed to be powered off, or has been without quorum for
 * the whole failover delay (`isOutvoted`).
 */
export function mayHoldVm(state: StateView, name: string, node: string): boolean {
  const id = assignmentRecordId(node, { kind: 'machine', name })
  const assignment = state.table('hostItem').get(id)

  return (
    assignment !== undefined &&
    !assignment.isOutvoted &&
    currentOffConfirmation(state.nodes.get(node)) === undefined
  )
}
