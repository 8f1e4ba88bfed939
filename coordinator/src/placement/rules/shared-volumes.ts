/**
 * Keeps VMs that share a replicated volume on one node. DRBD opens a device only where it is
 * Primary, even for reading, and a volume is Primary on one node at a time.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { FleetView, Rule } from '../view/index.ts'

/** The other VMs that use a replicated volume. Those on offline nodes must not block a failover. */
function vmsSharing(state: StateView, vm: string, volume: string): VirtualMachine[] {
  const replicas = state.volumes.get(volume)?.status.replicas ?? []
  if (replicas.every(({ drbdMinor }) => drbdMinor === undefined)) return []
  return [...state.nodeIndex.vmsOf(volume)]
    .filter((name) => name !== vm)
    .sort()
    .map((name) => state.virtualMachines.get(name)!)
    .filter(({ status }) => state.nodes.get(status.node)?.status.phase === 'Online')
}

/** Gives the reason why a VM cannot use the volume on a node. Undefined if no other VM uses it. */
export function sharedVolumeCheck(
  state: StateView,
  vm: string,
  volume: string,
): ((node: string) => string | undefined) | undefined {
  const others = vmsSharing(state, vm, volume)
  const [first] = others
  if (!first) return undefined

  const migrating = others.find(({ status }) => status.targetNode !== '')
  if (migrating) return () => `volume "${volume}" is shared with a VM that is migrating`

  // If the VMs are on several nodes already, the node that has the volume attached wins.
  const nodes = [...others, state.virtualMachines.get(vm)].map((one) => one?.status.node)
  const { attachments } = state.volumes.get(volume)!.status
  const required = attachments?.find(({ node }) => nodes.includes(node))?.node ?? first.status.node
  const reason = `VMs that share volume "${volume}" must all run on ${required}; remove the disk or use a clone of the volume`
  return (node) => (node === required ? undefined : reason)
}

/** The same check as a placement rule. */
export function sharedVolumeRule(
  { fleet, state }: FleetView,
  vm: string,
  volume: string,
): Rule | undefined {
  const check = sharedVolumeCheck(state, vm, volume)
  return check && { name: 'shared-volume', check: (row) => check(fleet.nodes[row]!.name) ?? null }
}

/** Whether an existing VM is tied to another one, so that no node can be reserved for it alone. */
export function sharesVolume(state: StateView, vm: string): boolean {
  const disks = state.virtualMachines.get(vm)?.status.disks ?? []
  return disks.some(({ volume }) => vmsSharing(state, vm, volume).length > 0)
}
