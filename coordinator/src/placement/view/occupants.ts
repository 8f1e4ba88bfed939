/** Lists what takes capacity on a node, including the reservations of running operations. */
import {
  incomingCompute,
  type ReservedSpace,
  reservedSpaceOf,
  type StateView,
} from '../../state/index.ts'

/** The VMs that have CPU and memory reserved on the node: those on it, and incoming VMs. */
export function vmsReservedOn({ nodeIndex, virtualMachines }: StateView, node: string): string[] {
  const present = nodeIndex.vmsOn(node)

  // An expected VM may have reserved only pool space on the node, which does not count here.
  const incoming = [...nodeIndex.vmsExpectedOn(node)].filter(
    (name) => !present.has(name) && incomingCompute(virtualMachines.get(name)!)?.node === node,
  )

  return [...present, ...incoming]
}

/** The pool space that the operations of these VMs have reserved. */
export function spaceReservedBy(state: StateView, vms: Iterable<string>): readonly ReservedSpace[] {
  return [...vms].flatMap((name) => reservedSpaceOf(state.virtualMachines.get(name)!))
}
