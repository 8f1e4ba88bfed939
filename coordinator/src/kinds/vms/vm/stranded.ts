/**
 * Detects VMs that cannot start because their node has no usable replica, while another node has
 * one. A replica can move away or fall behind between a VM's placement and its attachment, or
 * lose its pool.
 */

import type { Replica, VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'
import { isInFailedPool } from '../../storage/replica/failed-pools.ts'
import { showsAttachRefusal, unattachedVolumes } from './attach-refusal.ts'
import { failedDisksOf } from './failed-disks.ts'

/**
 * The nodes to which a stranded VM could move. A VM is stranded if its node is online, but cannot
 * attach or open some of its volumes, or has lost their disks under the guest. Each returned node
 * has a usable replica of all those volumes.
 * Empty if the VM is not stranded.
 */
export function nodesForStrandedVm(state: StateView, vm: VirtualMachine): readonly string[] {
  if (!isOnline(state, vm.status.node)) return []

  const refused = showsAttachRefusal(vm) ? unattachedVolumes(state, vm) : []
  const failed = failedDisksOf(state, vm).map(({ meta }) => meta.name)
  const blockedVolumes = [...refused, ...failed, ...volumesInFailedPools(state, vm)]

  // As for an attachment, a current replica need not be Ready: on DRBD 8.4, it may await its peer.
  const usableNodesPerVolume = blockedVolumes.map((name) =>
    replicasWithAllWrites(state, state.volumes.get(name)!).flatMap(({ node, phase }) =>
      phase === 'Failed' ? [] : node,
    ),
  )

  // Intersect the lists of all blocked volumes.
  const [first = [], ...others] = usableNodesPerVolume
  const nodes = first.filter((node) => others.every((usable) => usable.includes(node)))

  // If the VM's own node has usable replicas, the refusal has a cause that no move would fix.
  return nodes.includes(vm.status.node) ? [] : nodes
}

/**
 * The volumes that a starting VM cannot open, because their replica on its node is in a failed
 * pool. A replica that is already DRBD primary does not count, since it can do its I/O through its
 * peers.
 */
function volumesInFailedPools(state: StateView, { status }: VirtualMachine): readonly string[] {
  if (status.phase !== 'Starting') return []

  const isUnopenable = (replica: Replica): boolean =>
    replica.node === status.node &&
    isInFailedPool(state, replica) &&
    replica.replication?.role !== 'Primary'

  return status.disks
    .map(({ volume }) => volume)
    .filter((name) => state.volumes.get(name)?.status.replicas.some(isUnopenable))
}
