/** Storage operations that a change of the VM would disturb. */
import {
  isBeingEmptied,
  isMomentOpen,
  type VirtualMachine,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { occupied } from '../common/refuse.ts'
import { isReplicated } from '../volume/attach.ts'
import { volumeOf } from '../volume/writers.ts'

/** FAILED_PRECONDITION while the VM is being rolled back. */
export function refuseDuringRollback({ meta, status: { rollback } }: VirtualMachine): void {
  if (!rollback) return
  occupied(
    `VM "${meta.name}" is being rolled back to snapshot "${rollback.snapshot}"`,
    `wait for operation ${rollback.operation}`,
  )
}

/** FAILED_PRECONDITION while a rollback has yet to remove the old data of a disk. */
export function refuseStartDuringRollback(
  state: StateView,
  name: string,
  { disks }: VirtualMachineSpec,
): void {
  const volume = disks
    .flatMap((disk) => state.volumes.get(volumeOf(disk)) ?? [])
    .find(isBeingEmptied)
  if (!volume) return
  occupied(
    `cannot start VM "${name}": volume "${volume.meta.name}" is rolling back`,
    `wait for operation ${volume.status.rollback!.operation}`,
  )
}

/**
 * FAILED_PRECONDITION if starting the VM would write between the snapshots of its disks. Replicated
 * volumes need no check, because they are not attached during a snapshot.
 */
export function refuseStartDuringSnapshot(state: StateView, vm: VirtualMachine): void {
  for (const disk of vm.status.disks) {
    const volume = state.volumes.get(disk.volume)
    if (!volume || isReplicated(volume)) continue
    const snapshots = [...state.hosts.snapshotsOf(disk.volume)]
    if (snapshots.some((name) => isMomentOpen(state.snapshots.get(name)!)))
      occupied(
        `cannot start VM "${vm.meta.name}": a snapshot of its disks is being taken`,
        'wait for the snapshot, or cancel its operation',
      )
  }
}
