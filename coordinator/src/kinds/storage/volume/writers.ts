/** Finds the VMs that write to a volume. */
import type { VirtualMachine, VirtualMachineDisk } from '@keelson/shared/model'
import { rescueDisks, type StateView } from '../../../state/index.ts'

/** Name of the volume behind a disk. */
export function volumeOf({ source }: VirtualMachineDisk): string {
  return source.type === 'Volume' ? source.volume : source.newVolume.name
}

/** A VM that writes to the volume, and is neither on `node` nor migrating there. */
export function writerElsewhere(
  state: StateView,
  volume: string,
  node: string,
): VirtualMachine | undefined {
  return [...state.nodeIndex.vmsOf(volume)]
    .sort()
    .map((name) => state.virtualMachines.get(name)!)
    .find(
      ({ spec, status }) =>
        status.node !== '' &&
        status.node !== node &&
        status.targetNode !== node &&
        [...spec.disks, ...rescueDisks(status)].some(
          (disk) => volumeOf(disk) === volume && !disk.readOnly,
        ),
    )
}
