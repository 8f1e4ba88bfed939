/** Selects the VMs that must work without manual repair after a restore of the cluster state. */
import type { MemoryDisk } from '@keelson/coordinator/store'
import { contentUidOf, sameData, type VirtualMachine, type Volume } from '@keelson/shared/model'
import { readCommitted } from '../committed.ts'

/**
 * Whether a backup still knows where the VM's data is. The VM itself may have migrated, failed over
 * or stopped since.
 */
export function describesStorageOf(vm: string, backup: MemoryDisk, latest: MemoryDisk): boolean {
  return sameData(storageOf(vm, backup), storageOf(vm, latest))
}

function storageOf(vm: string, store: MemoryDisk): readonly unknown[] | undefined {
  return readCommitted<VirtualMachine>(store, `virtualMachine/${vm}`)?.status.disks.map((disk) => {
    const volume = readCommitted<Volume>(store, `volume/${disk.volume}`)
    const replicas = volume?.status.replicas.map(({ drbdNodeId, drbdPort, node, phase, role }) => [
      node,
      role,
      drbdNodeId,
      drbdPort,
      phase === 'Deleting',
    ])

    return [volume && contentUidOf(volume), replicas]
  })
}
