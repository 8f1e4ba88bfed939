/** Declares that tenants may snapshot, roll back and clone only their own VMs. */
import { ref, type Tenancy } from '../../common/tenancy.ts'

/** Tenant access to VM snapshots. Snapshots and clones belong to the owner of their VM. */
export const tenancy: Tenancy = {
  noun: 'VM snapshot',
  methods: {
    CreateVmSnapshot: 'change',
    RollbackVirtualMachine: 'change',
    CloneVirtualMachine: 'change',
  },
  fields: {
    CreateVmSnapshotRequest: { virtualMachine: ref('own', 'virtualMachine') },
    ListVmSnapshotsRequest: { virtualMachine: ref('see', 'virtualMachine') },
    RollbackVirtualMachineRequest: {
      requestId: 'plain',
      name: ref('own', 'virtualMachine'),
      snapshot: ref('own', 'vmSnapshot'),
    },
    CloneVirtualMachineRequest: {
      virtualMachine: ref('own', 'virtualMachine'),
      snapshot: ref('own', 'vmSnapshot'),
      name: ref('new', 'virtualMachine'),
    },
    RollbackVirtualMachineResponse: { detachedVolumes: ref('see', 'volume') },
    VmSnapshotSpec: { virtualMachine: ref('see', 'virtualMachine') },
    VmSnapshotDisk: { volume: ref('see', 'volume'), snapshot: ref('see', 'snapshot') },
    VirtualMachineRollback: { snapshot: ref('see', 'vmSnapshot') },
    SnapshotStatus: { vmSnapshot: ref('see', 'vmSnapshot') },
  },
}
