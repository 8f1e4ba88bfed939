/** Declares that tenants may snapshot, roll back and clone only their own VMs. */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to VM snapshots. Snapshots and clones belong to the owner of their VM. */
export const tenancy: Tenancy = {
  noun: 'VM snapshot',
  methods: {
    CreateVmSnapshot: 'change',
    RollbackVirtualMachine: 'change',
    CloneVirtualMachine: 'change',
  },
  fields: {
    CreateVmSnapshotRequest: { virtualMachine: 'own' },
    ListVmSnapshotsRequest: { virtualMachine: 'see' },
    RollbackVirtualMachineRequest: { name: 'own', backup: 'own', snapshot: 'own' },
    CloneVirtualMachineRequest: {
      virtualMachine: 'own',
      snapshot: 'own',
      name: 'new',
    },
  },
}
