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
  nodeName: string,
  hasNoPod: (vm: VirtualMachine) => boolean,
): number | undefined {
  const node = state.nodes.get(nodeName)
  const vmNames = vmsReservedOn(state, nodeName).filter((vmName) =>
    hasNoPod(state.virtualMachines.get(vmName)!),
  )
  if (!node || vmNames.length === 0) return undefined

  const { facts, fleet } = fleetView(state)
  const nodeRow = fleet.nodeRow(nodeName)

  // A migrating VM has a second entry in the fleet, on its target node.
  const placements = vmNames
    .flatMap((vmName) => [vmName, migrationName(vmName)])
    .flatMap((vmName) => fleet.vms.get(vmName) ?? [])

  let usedBytes = 0
  const failoverBytesByDomain = new Map<number, number>()
  for (const placed of placements) {
    const bytes = placed.amounts.find(({ column }) => column === MEMORY)?.amount ?? 0
    const vmDomain = fleet.lossDomains[placed.node]!
    if (placed.node === nodeRow) usedBytes += bytes

    if (placed.failoverNode === nodeRow) {
      failoverBytesByDomain.set(vmDomain, (failoverBytesByDomain.get(vmDomain) ?? 0) + bytes)
    }
  }

  // Only one failure domain is lost at a time, so only the largest failover load is reserved.
  const takenBytes = usedBytes + Math.max(0, ...failoverBytesByDomain.values())
  if (takenBytes === 0) return undefined

  // `vmCapacity` would subtract the current pod usage, which must not lower the pods' own limit.
  const { podUse: _, ...statusWithoutPodUse } = node.status
  const capacity = vmCapacity({ ...node, status: statusWithoutPodUse }, facts(nodeRow))
  const totalBytes = capacity?.memory ?? 0
  return Math.max(0, totalBytes - takenBytes)
}
