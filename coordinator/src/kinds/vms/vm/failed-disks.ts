/**
 * Finds running VMs whose own replica has failed. DRBD keeps such a VM going as a diskless writer,
 * so with local access it moves to a node with a healthy replica.
 */
import { isDiskful, type Replica, type VirtualMachine, type Volume } from '@keelson/shared/model'
import { createSelection, hasLocalAccess, type StateView } from '../../../state/index.ts'
import { replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'
import { isInFailedPool } from '../../storage/replica/failed-pools.ts'
import { findReplica } from '../../storage/replica/status.ts'
import { LIBVIRT } from './libvirt.ts'
import { hasLastMigrationFailed, whyNotLiveMigratable } from './migratability.ts'

function hasFailedUnderWriter(replica: Replica): boolean {
  const { disk = '', role } = replica.replication ?? {}
  return isDiskful(replica) && role === 'Primary' && /^(Diskless|Failed)$/.test(disk)
}

const volumesWithFailedWriter = createSelection(({ status }: Volume) =>
  status.replicas.some(hasFailedUnderWriter),
)

/** The VMs that may have a result in `failedDisksOf`. */
export function vmsWithFailedDisks(state: StateView): readonly VirtualMachine[] {
  const names = volumesWithFailedWriter(state.volumes).flatMap(({ meta }) => [
    ...state.nodeIndex.vmsOf(meta.name),
  ])

  return [...new Set(names)].flatMap((name) => state.virtualMachines.get(name) ?? [])
}

/** The volumes with local access whose replica has failed under the running libvirt VM. */
export function failedDisksOf(state: StateView, { status }: VirtualMachine): readonly Volume[] {
  if (status.phase !== 'Running' || status.engine?.name !== LIBVIRT) return []

  return status.disks
    .flatMap(({ volume }) => state.volumes.get(volume) ?? [])
    .filter((volume) => {
      const replica = findReplica(volume, status.node)
      return replica && hasFailedUnderWriter(replica) && hasLocalAccess(state, volume)
    })
}

/** Whether a live migration could take the VM off its failed disks. It gets one attempt. */
export function mayLeaveFailedDiskLive(state: StateView, vm: VirtualMachine): boolean {
  const volumes = failedDisksOf(state, vm)
  if (volumes.length === 0 || whyNotLiveMigratable(state, vm)) return false

  // Two primaries need two disks, and an agent does not reconfigure DRBD without the pool.
  const canShare = (volume: Volume): boolean =>
    replicasWithAllWrites(state, volume).length >= 2 &&
    !isInFailedPool(state, findReplica(volume, vm.status.node)!)

  return volumes.every(canShare) && !hasLastMigrationFailed(state, vm.meta.name)
}
