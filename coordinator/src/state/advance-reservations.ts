/**
 * What a VM's operation has reserved for its later steps. Placement counts it as taken, so that no
 * other request can make the operation fail halfway.
 */
import type { ReservedCompute, ReservedSpace, VmRecord } from './vm-record.ts'

const NO_SPACE: readonly ReservedSpace[] = []

/** The node that waits for the VM: the target of its migration, clone or restore. */
export function incomingCompute(vm: VmRecord): ReservedCompute | undefined {
  const { targetNode: node, targetReserved: reserved } = vm.status
  if (node !== '') return reserved && { node, reserved }

  return vm.spec.runPolicy === 'Halted' ? vm.pendingStart : vm.relocation
}

/** The pool space of the VM's disks that wait for their turn to move. */
export function reservedSpaceOf({ diskMoves, relocation }: VmRecord): readonly ReservedSpace[] {
  return (diskMoves ?? relocation)?.reservedSpace ?? NO_SPACE
}
