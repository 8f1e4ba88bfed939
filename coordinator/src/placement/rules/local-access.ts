/** Keeps a VM on the nodes that have replicas of its volumes with local access. */
import type { VirtualMachine, VirtualMachineDemand, Volume } from '@keelson/shared/model'
import {
  commonNodes,
  isDisklessWriter,
  replicaNodes,
  type StateView,
  volumesWithLocalAccess,
} from '../../state/index.ts'
import { demandOfVm, demandOfVolume, type FleetView, type Rule } from '../view/index.ts'

/** A rule for each existing volume of which the VM's node needs a replica. */
export function localAccessRules(
  { fleet, state }: FleetView,
  vm: string,
  demand: VirtualMachineDemand,
): Rule[] {
  // The scheduler checks that itself, which lets it plan replica moves along with the VM's.
  if (demand.volumeLocality === 'Required') return []

  const volumes = volumesWithLocalAccess(state, demand.volumes)
  const record = state.virtualMachines.get(vm)
  const ownNode = record?.status.node

  // Only the VM's own list counts. A caller's narrower one is no reason to copy data.
  const following = volumesThatFollow(state, volumes, (record?.spec ?? demand).rules.nodes)

  return volumes.map((volume) => {
    const nodes = replicaNodes(volume)
    const isAdded = record?.status.disks.every((disk) => disk.volume !== volume.meta.name)
    const reason = `volume "${volume.meta.name}" is only on ${nodes.join(', ')}, and allows only local access`
    return {
      name: 'volume-reach',
      check(row) {
        const node = fleet.nodes[row]!.name
        if (nodes.includes(node)) return null
        if (node === ownNode && isDisklessWriter(volume, node)) return null

        // A hotplugged volume comes to the VM, which stays.
        const follows = following.includes(volume) || (node === ownNode && isAdded)
        return follows && mayMoveTo(state, volume, node) ? null : reason
      },
    }
  })
}

/**
 * If no node that the VM may use has all volumes, the VM goes to the largest one that it can, and
 * healing brings replicas of the others there.
 */
function volumesThatFollow(
  state: StateView,
  volumes: readonly Volume[],
  allowedNodes: readonly string[],
): readonly Volume[] {
  const onlineNodesOf = (volume: Volume): string[] =>
    replicaNodes(volume).filter((node) => state.nodes.get(node)?.status.phase === 'Online')

  const usableNodesOf = (volume: Volume): string[] =>
    onlineNodesOf(volume).filter((node) => allowedNodes.length === 0 || allowedNodes.includes(node))

  if (commonNodes(volumes, usableNodesOf).length > 0) return []
  if (volumes.some((volume) => onlineNodesOf(volume).length === 0)) return []

  const largest = volumes
    .toSorted((a, b) => b.spec.sizeBytes - a.spec.sizeBytes)
    .find((volume) => usableNodesOf(volume).length > 0)

  return volumes.filter((volume) => volume !== largest)
}

function mayMoveTo(state: StateView, volume: Volume, node: string): boolean {
  const { excludedNodes, nodes, pinned } = demandOfVolume(volume).rules
  if (pinned || state.nodeIndex.poolsOn(node).size === 0) return false
  return !excludedNodes.includes(node) && (nodes.length === 0 || nodes.includes(node))
}

/**
 * A VM's demand for plans that also move replicas. If all its volumes have local access, it
 * requires locality, which unlike a mask of nodes follows the replicas.
 */
export function movableDemandOf(state: StateView, vm: VirtualMachine): VirtualMachineDemand {
  const demand = demandOfVm(vm)
  const localCount = volumesWithLocalAccess(state, demand.volumes).length
  const isAllLocal = localCount > 0 && localCount === demand.volumes.length
  return isAllLocal ? { ...demand, volumeLocality: 'Required' } : demand
}
