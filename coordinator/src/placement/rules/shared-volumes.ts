/**
 * Keeps VMs that share a replicated volume on one node. DRBD opens a device only where it is
 * Primary, even for reading, and a volume is Primary on one node at a time.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { FleetView, Rule } from '../view/index.ts'

/**
 * The VMs other than `vm` that use a DRBD volume; empty for a volume without DRBD. VMs on offline
 * nodes are omitted, because they would otherwise tie `vm` to a failed node and block its failover.
 */
function vmsSharing(state: StateView, vm: string, volume: string): VirtualMachine[] {
  const replicas = state.volumes.get(volume)?.status.replicas ?? []
  const usesDrbd = replicas.some(({ drbdMinor }) => drbdMinor !== undefined)
  if (!usesDrbd) return []
  return [...state.nodeIndex.vmsOf(volume)]
    .filter((name) => name !== vm)
    .sort()
    .map((name) => state.virtualMachines.get(name)!)
    .filter(({ status }) => state.nodes.get(status.node)?.status.phase === 'Online')
}

/**
 * Returns a function that explains why `vm` cannot use a shared DRBD volume on a given node. The
 * volume is Primary on one node at a time, so all its VMs must run on the same node. Returns
 * undefined if no other VM shares the volume.
 */
export function sharedVolumeCheck(
  state: StateView,
  vm: string,
  volume: string,
): ((node: string) => string | undefined) | undefined {
  const otherVms = vmsSharing(state, vm, volume)
  const [firstOtherVm] = otherVms
  if (!firstOtherVm) return undefined

  const migrating = otherVms.find(({ status }) => status.targetNode !== '')
  if (migrating) return () => `volume "${volume}" is shared with a VM that is migrating`

  // If the VMs are on several nodes already, the node that has the volume attached wins.
  const vmNodes = [...otherVms, state.virtualMachines.get(vm)].map((record) => record?.status.node)
  const { attachments } = state.volumes.get(volume)!.status
  const attachedNode = attachments?.find(({ node }) => vmNodes.includes(node))?.node
  const requiredNode = attachedNode ?? firstOtherVm.status.node

  const reason = `VMs that share volume "${volume}" must all run on ${requiredNode}; remove the disk or use a clone of the volume`
  return (node) => (node === requiredNode ? undefined : reason)
}

/** Wraps `sharedVolumeCheck` as a placement rule. */
export function sharedVolumeRule(
  { fleet, state }: FleetView,
  vm: string,
  volume: string,
): Rule | undefined {
  const check = sharedVolumeCheck(state, vm, volume)
  return check && { name: 'shared-volume', check: (node) => check(fleet.nodes[node]!.name) ?? null }
}

/** Whether a VM shares a replicated volume with another VM, and so cannot fail over on its own. */
export function sharesVolume(state: StateView, vm: string): boolean {
  const disks = state.virtualMachines.get(vm)?.status.disks ?? []
  return disks.some(({ volume }) => vmsSharing(state, vm, volume).length > 0)
}
