/** Computes how much of a node's memory the Kubernetes scheduler may give to pods. */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { MEMORY } from './fleet/index.ts'
import { fleetView, migrationName, vmCapacity, vmsReservedOn } from './view/index.ts'

/**
 * The memory that Kubernetes may give to pods on the named node. Kubernetes cannot see VMs that run
 * without a pod, so their memory is subtracted: for running here, migrating here, or failing over
 * to this node. Undefined if such VMs take no memory here.
 */
export function podMemoryLimitBytes(
  state: StateView,
  name: string,
  hasNoPod: (vm: VirtualMachine) => boolean,
): number | undefined {
  const node = state.nodes.get(name)
  const vms = vmsReservedOn(state, name).filter((id) => hasNoPod(state.virtualMachines.get(id)!))
  if (!node || vms.length === 0) return undefined

  const { facts, fleet } = fleetView(state)
  const row = fleet.nodeRow(name)

  // A migrating VM has a second entry in the fleet, on its target node.
  const placements = vms
    .flatMap((id) => [id, migrationName(id)])
    .flatMap((id) => fleet.vms.get(id) ?? [])

  let usedBytes = 0
  const failoverBytes = new Map<number, number>()
  for (const placed of placements) {
    const bytes = placed.amounts.find(({ column }) => column === MEMORY)?.amount ?? 0
    const domain = fleet.lossDomains[placed.node]!
    if (placed.node === row) usedBytes += bytes

    if (placed.failoverNode === row) {
      failoverBytes.set(domain, (failoverBytes.get(domain) ?? 0) + bytes)
    }
  }

  // Only one failure domain is lost at a time, so only the largest failover load is reserved.
  const takenBytes = usedBytes + Math.max(0, ...failoverBytes.values())
  if (takenBytes === 0) return undefined

  // `vmCapacity` would subtract the current pod usage, which must not lower the pods' own limit.
  const { podUse: _, ...status } = node.status
  const totalBytes = vmCapacity({ ...node, status }, facts(row))?.memory ?? 0
  return Math.max(0, totalBytes - takenBytes)
}
