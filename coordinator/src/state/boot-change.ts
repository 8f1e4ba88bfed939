/** The stored state of a reinstall or rescue, and the disk that rescue mode adds to a VM. */
import type {
  CloudInit,
  RunPolicy,
  VirtualMachineDisk,
  VirtualMachineStatus,
} from '@keelson/shared/model'

/** A volume whose name may be reused while an operation runs. */
export interface VolumeIdentity {
  readonly name: string
  readonly uid: string
}

/** Whether a VM is meant to run. `poweredOn` applies to the run policy Manual. */
export interface PowerState {
  readonly runPolicy: RunPolicy
  readonly poweredOn: boolean
}

/** Replaces the boot disk. */
export interface Reinstall {
  readonly type: 'Reinstall'
  readonly image: string
  readonly volume: VolumeIdentity
  readonly oldVolume: VolumeIdentity
  readonly keepsOldVolume: boolean
  /** Absent keeps the VM's. */
  readonly cloudInit?: CloudInit
}

/** Boots from a temporary disk. */
export interface Rescue {
  readonly type: 'Rescue'
  readonly image: string
  readonly volume: VolumeIdentity
  readonly cloudInit: CloudInit
}

/** A change of a VM's boot disk that is in progress. */
export interface BootChange {
  readonly goal: Reinstall | Rescue | { readonly type: 'Unrescue' }
  readonly graceSeconds?: number
  /** When the operation halted the VM, and the VM's power state before that. */
  readonly halted?: { readonly at: number; readonly before: PowerState }
}

/** The power state of a VM before an operation halted it. It keeps its reservation meanwhile. */
export function interruptedPower(vm: {
  readonly bootChange?: BootChange
  readonly status: VirtualMachineStatus
}): PowerState | undefined {
  return vm.bootChange?.halted?.before ?? vm.status.rollback
}

/** Not a DNS label, so no disk of a spec can have this name. */
const RESCUE_DISK = 'keelson.rescue'

/** The rescue disk, if the VM has one. It is the last of `status.disks`, and not in the spec. */
export function rescueDisks({ rescue }: VirtualMachineStatus): readonly VirtualMachineDisk[] {
  if (!rescue) return []

  const source = { type: 'Volume', volume: rescue.volume } as const
  return [{ name: RESCUE_DISK, source, bus: 'Virtio', readOnly: false }]
}
