/**
 * Detects VMs that cannot start because their node has no usable replica, while another node has
 * one. A replica can move away or fall behind between a VM's placement and its attachment, or
 * lose its pool.
 */
import type { Replica, VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isInFailedPool } from '../../storage/replica/failed-pools.ts'
import { dataReplicas, isCurrent } from '../../storage/replica/preconditions.ts'
import { showsAttachRefusal, unattachedVolumes } from './attach-refusal.ts'

/** The nodes to which such a VM can go; none for any other VM. */
export function nodesForStrandedVm(state: StateView, vm: VirtualMachine): readonly string[] {
  if (!isOnline(state, vm.status.node)) return []

  const refused = showsAttachRefusal(vm) ? unattachedVolumes(state, vm) : []
  const [first = [], ...others] = [...refused, ...volumesInFailedPools(state, vm)].map((name) =>
    dataReplicas(state.volumes.get(name)!).flatMap((one) => (isUsable(state, one) ? one.node : [])),
  )

  const nodes = first.filter((node) => others.every((usable) => usable.includes(node)))

  // A refusal despite usable replicas would follow the VM to any node.
  return nodes.includes(vm.status.node) ? [] : nodes
}

/** The node cannot open these. A primary that loses its disk later goes on through its peers. */
function volumesInFailedPools(state: StateView, { status }: VirtualMachine): readonly string[] {
  if (status.phase !== 'Starting') return []

  const isUnopenable = (own: Replica): boolean =>
    own.node === status.node && isInFailedPool(state, own) && own.replication?.role !== 'Primary'

  return status.disks
    .map(({ volume }) => volume)
    .filter((name) => state.volumes.get(name)?.status.replicas.some(isUnopenable))
}

function isUsable(state: StateView, replica: Replica): boolean {
  const { node, phase, replication } = replica
  return (
    isOnline(state, node) &&
    phase === 'Ready' &&
    isCurrent(replica) &&
    replication?.quorum !== false
  )
}
