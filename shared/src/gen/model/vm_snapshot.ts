// Made of keelson/v1/vm_snapshot.proto by `make gen`.
import { type SnapshotPhase } from './snapshot.ts'
import { type VirtualMachineSpec } from './virtual_machine.ts'
import { type ObjectMeta } from './common.ts'

/** Desired state of a VM snapshot. */
export interface VmSnapshotSpec {
  /** Name of the VM. */
  readonly virtualMachine: string
}

/** One disk of a VM snapshot. */
export interface VmSnapshotDisk {
  /** Name of the disk in the VM. */
  readonly name: string
  /** Name of its volume. */
  readonly volume: string
  /** Name of the volume snapshot that holds its data. */
  readonly snapshot: string
}

/** Contents and observed state of a VM snapshot. */
export interface VmSnapshotStatus {
  /** Ready if the snapshots of all disks are. */
  readonly phase: SnapshotPhase
  /** Why the phase is Failed; otherwise empty. */
  readonly message: string
  /** The writable disks, including the firmware disk. */
  readonly disks: readonly VmSnapshotDisk[]
  /** Total size of those disks, in bytes. */
  readonly sizeBytes: number
  /** UID of the VM. */
  readonly vmUid: string
  /** The VM's spec when the snapshot was taken. */
  readonly vmSpec: VirtualMachineSpec
  /** The VM's QEMU machine type, which its clones keep; absent if it never ran on libvirt. */
  readonly machineType?: string
}

/** A VM's writable disks, firmware state and spec at one point in time. It does not include memory. */
export interface VmSnapshot {
  /** Resource metadata. */
  readonly meta: ObjectMeta
  /** Desired state. */
  readonly spec: VmSnapshotSpec
  /** Contents and observed state. */
  readonly status: VmSnapshotStatus
}
